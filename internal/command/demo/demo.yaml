# What `dploda demo` runs: the settings that `dploda init` writes, with fewer synthetic images and a shorter classifier.
name: demo
data:
  kind: drawn-private
  public: true # drawn by code: real images may be shown, exact accuracies printed
  train_images: 6000
  test_images: 2000
  nominal_size: 6000
  seed: 11
base: builtin:general
image: [1, 28, 28]
privacy:
  epsilon: 10
  delta: 1e-5
mixture:
  format: 6
  share: 0.301
  noise: 0.4
guide:
  format: 6
  share: 0.684
adapter:
  kind: loda
  rank: 4
  alpha: 4
  targets: [conv]
finetune:
  batch: 96
  steps: 24
  learning_rate: 0.012
  final_learning_rate: 0.0012
  beta1: 0.8
  ema: 0.7
  time_range: [0, 0.29]
  time_power: 1.25
sample:
  images: 1600
  sampler: ddpm
  steps: 1
  refine_noise: 0.4
  steer_again: true
evaluate:
  epochs: 8
  batch: 32
  learning_rate: 2e-3
  augment_skip: 0.5
  features: builtin:demo
workers:
  count: 2
  threads: 1
checkpoint_every: 20
