data: {kind: drawn-private, public: true, side: 128}
