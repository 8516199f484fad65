# Second step of a public base for RGB 32x32 images: CIFAR-100 under its hundred
# classes, from what pretrain-cifar100-broad.yaml made.
#   dploda pretrain examples/pretrain-cifar100.yaml --data DIR --out bases/cifar100
# Cost: 6 minutes on two cores that have nothing else to do.
name: cifar100
seed: 2
data:
  kind: strip
  public: true
  images: [train-1.png]
  labels: [train-1-labels-idx1-ubyte.gz]
start: bases/cifar100-broad
codec:
  unshuffle: 2 # the network sees 16x16 pixels of 12 channels: a quarter of the work
unet:
  sample_size: 16
  block_out_channels: [32, 64]
  layers_per_block: 1
  down_block_types: [DownBlock2D, AttnDownBlock2D]
  up_block_types: [AttnUpBlock2D, UpBlock2D]
  norm_num_groups: 8
  attention_head_dim: 64 # one head
prototype_channel: true
prediction: v
schedule: cosine
train:
  images: 200000
  batch: 128
  learning_rate: 1.5e-3
  weight_decay: 0.01
  ema: 0.999
  prototype_clusters: 8
  warmup: 200
