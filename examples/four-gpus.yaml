# DP-LoDA with 5 million per-example gradients, for four GPUs, as a cluster's four workers or by `dploda run`, and 25,000 private images in ten classes:
#   dploda init pictures --nominal-size 25000 --epsilon 10 --gradients 5000000
# These settings extrapolate: only 30,000 gradients have been measured, and on no GPU (docs/planning.md).
#   dploda plan examples/four-gpus.yaml    # on one of the GPU machines, for the time
#   dploda submit examples/four-gpus.yaml --wait --out run/four-gpus
name: four-gpus
data:
  kind: folder
  folder: pictures
  class_names: [a, b, c, d, e, f, g, h, i, j]
  transform:
    channels: rgb
    resize: [32, 32]
    fill: true
  nominal_size: 25000
base: hf:google/ddpm-cifar10-32 # It is not public for CIFAR-10.
privacy:
  domain: pictures
  epsilon: 10
  delta: 1e-5
mixture:
  format: 6
  share: 0.134
  noise: 2.5 # The network starts from much noise, and so draws the layout.
guide:
  format: 6
  share: 0.265
score:
  held_out: 0.1
  epsilon: 0.5
adapter:
  kind: loda
  rank: 40
  alpha: 40
  targets: ["*.conv_shortcut", conv_out]
finetune:
  batch: 3552
  steps: 703
  copies: 2
  clip: 0.001
  learning_rate: 0.0056
  final_learning_rate: 0.00056
  beta1: 0.6
  ema: 0.986
  time_range: [0, 0.37]
sample:
  images: 2000
  sampler: ddpm
  steps: 2
  autoguidance: true
  guidance: 1.5
  tune: true
  refine_noise: 0.25
evaluate:
  augment_skip: 0.5
  label_smoothing: 1e-09
  epochs: 20
  batch: 32
  replicas: 8
  learning_rate: 0.002
workers:
  count: 4
  min: 4
