data: {kind: drawn-private, public: true, transform: {channels: rgb}}
