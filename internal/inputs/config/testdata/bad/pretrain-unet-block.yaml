data: {kind: drawn-public, public: true}
unet:
  sample_size: 14
  block_out_channels: [32]
  down_block_types: [CrossAttnDownBlock2D]
