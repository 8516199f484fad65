name: x
data: {kind: idx, public: true, units: patients.csv}
