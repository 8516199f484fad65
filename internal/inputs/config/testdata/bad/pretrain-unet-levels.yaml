data: {kind: drawn-public, public: true}
unet:
  sample_size: 14
  block_out_channels: [32, 64]
  down_block_types: [DownBlock2D]
