data: {kind: drawn-public, public: true}
unet:
  sample_size: [8, 12, 3]
