# A base for your own public images, here CIFAR-100: the general base, trained further on them.
#   dploda pretrain examples/pretrain-cifar100.yaml --data DIR --out bases/cifar100
# DIR holds train-1.png, the images one below another, train-1-labels-idx1-ubyte.gz and classes.txt.
name: cifar100
data:
  kind: strip
  public: true
  images: [train-1.png]
  labels: [train-1-labels-idx1-ubyte.gz]
start: builtin:general
unet: # that of the start
  sample_size: 32
  block_out_channels: [24, 48, 64]
  layers_per_block: 1
  down_block_types: [DownBlock2D, DownBlock2D, DownBlock2D]
  up_block_types: [UpBlock2D, UpBlock2D, UpBlock2D]
  attention_head_dim: 64
train:
  images: 128000
  batch: 32
  optimizer: muon
  learning_rate: 2e-3
  weight_decay: 0.05
  time_power: 1.5
  warmup: 100
  ema: 0.998
