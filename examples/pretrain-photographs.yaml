# A base for small colour photographs that brings an encoder and 30,000 public images along
# (docs/other-methods.md).
#   dploda pretrain examples/pretrain-photographs.yaml --data DIR --out bases/photographs
# DIR holds CIFAR-100: the images one below another, their labels, and classes.txt.
# Runs that hand out only distilled and public images do not need the network: for them
# train.images: 6400 saves ten minutes.
name: cifar100
data:
  kind: strip
  public: true
  images: [train-1.png, train-2.png, train-3.png]
  labels: [train-1-labels-idx1-ubyte.gz, train-2-labels-idx1-ubyte.gz, train-3-labels-idx1-ubyte.gz]
knowledge:
  encoder: hf:timm/resnet18.a1_in1k
  side: 64
  stages: 2
  images: 30000
  source: CIFAR-100 (Krizhevsky, Nair, Hinton)
  licence: none stated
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
