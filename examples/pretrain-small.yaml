# builtin:small, the base of init --method loda for grey images of 28x28 pixels. It is the handwriting base after a
# short training on silhouettes, from which it learns surfaces and shades without forgetting all strokes.
#   dploda pretrain examples/pretrain-small.yaml --out base
name: omniglot-objects
start: builtin:omniglot
seed: 1
data:
  kind: drawn-objects # silhouettes drawn by code
  public: true
  train_images: 30000
  classes: 300
  seed: 7
unet:
  sample_size: 14 # 28x28 images, pixel-unshuffled by 2
  block_out_channels: [32, 64]
  layers_per_block: 1
  down_block_types: [DownBlock2D, AttnDownBlock2D]
  up_block_types: [AttnUpBlock2D, UpBlock2D]
  norm_num_groups: 8
  attention_head_dim: 64 # one head
codec:
  unshuffle: 2
prototype_channel: true
prediction: v
schedule: cosine
grids: 0
train:
  images: 32000
  batch: 32
  learning_rate: 5e-4
  weight_decay: 0.01
  ema: 0.99
  warmup: 50
  time_power: 0.8
  condition_mix: { none: 0.3, class: 0.7 }
