# The demo of releases 0.5.0 and 0.6.0. Their run folders go on with it.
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
  format: 4
  share: 0.45
  noise: 0.4
guide:
  format: 4
  share: 0.78
adapter:
  kind: loda
  rank: 4
  alpha: 4
  targets: [conv]
finetune:
  batch: 96
  steps: 24
  learning_rate: 0.013
  final_learning_rate: 0.0013
  beta1: 0.8
  ema: 0.7
  time_range: [0, 0.29]
  time_power: 1.25
sample:
  images: 1600
  sampler: ddpm
  steps: 1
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
