# builtin:general, the shipped base for colour and grey images of about 32 pixels. Its images are
# drawn by code, so it needs no data.
#   dploda pretrain examples/pretrain-general.yaml --out bases/general
name: drawn-scenes
data:
  kind: drawn-scenes
  public: true
  colour: true
  train_images: 160000
  classes: 1000
unet:
  sample_size: 32
  block_out_channels: [24, 48, 64]
  layers_per_block: 1
  down_block_types: [DownBlock2D, DownBlock2D, DownBlock2D]
  up_block_types: [UpBlock2D, UpBlock2D, UpBlock2D]
  attention_head_dim: 64 # one head, in the middle block
grids: 8
train:
  images: 768000
  batch: 32
  optimizer: muon
  learning_rate: 4e-3
  weight_decay: 0.05
  zero_init: true
  time_power: 1.5 # a run's mixture gives the layout, so low noise matters most
  warmup: 100
  ema: 0.999
  condition_mix: {none: 0.3, class: 0.7}
