data: {kind: drawn-private, public: true, units: patients.csv}
