data: {kind: drawn-public, public: true}
unet:
  sample_size: 14
  block_out_channels: [32]
  down_block_types: [DownBlock2D]
  up_block_types: [UpBlock2D]
prototype_channel: true
train:
  condition_mix: {none: 0.5, class: 0.6}
