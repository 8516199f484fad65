data: {kind: drawn-private, public: true}
