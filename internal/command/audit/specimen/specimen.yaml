# The small run from which `audit` starts.
name: demo
data:
  kind: drawn-private
  public: true # drawn by code: real images may be shown, exact accuracies printed
  train_images: 60000
  test_images: 2000
  nominal_size: 60000
  seed: 11
base: builtin:demo
privacy:
  epsilon: 10
  delta: 1e-5
adapter:
  kind: loda
  rank: 4
  alpha: 4
  nonlinearity: silu
  targets: [conv]
finetune:
  batch: 512
  steps: 72
  copies: 1
  clip: 1e-3
  optimizer: adam
  learning_rate: 0.03
  final_learning_rate: 0.003
  beta1: 0.9
  beta2: 0.99
  ema: 0.97
  time_range: [0.35, 0.95]
  label_drop: 0.1
sample:
  images: 5000
  sampler: dpm++
  steps: 6
  guidance: 0
evaluate:
  epochs: 5
  batch: 32
  learning_rate: 2e-3
  augment: true
  features: builtin:demo
workers:
  count: 2
  threads: 1
checkpoint_every: 25
