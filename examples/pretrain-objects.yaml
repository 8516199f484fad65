# A public base for small grey photographs of single objects on a dark ground.
#   dploda pretrain examples/pretrain-objects.yaml --out base
name: drawn-objects
seed: 1
data:
  kind: drawn-objects # silhouettes drawn by code
  public: true
  train_images: 60000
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
train:
  images: 320000
  batch: 128
  learning_rate: 1.5e-3
  weight_decay: 0.01
  ema: 0.999
  warmup: 200
  condition_mix: { none: 0.15, class: 0.25, both: 0.25, prototype: 0.35 }
