# The demo of releases 0.3.0 and 0.4.0. Their run folders go on with it.
name: demo
data:
  kind: drawn-private
  public: true # drawn by code: real images may be shown, exact accuracies printed
  train_images: 15000
  test_images: 2000
  nominal_size: 15000
  seed: 11
base: builtin:general
image: [1, 28, 28]
privacy:
  epsilon: 10
  delta: 1e-5
mixture:
  components: 6
  noise: 1.5
adapter:
  kind: loda
  rank: 4
  alpha: 4
  targets: [conv]
finetune:
  batch: 192
  steps: 40
  learning_rate: 0.03
  final_learning_rate: 0.003
  beta1: 0.8
  ema: 0.8
  time_range: [0, 0.5]
sample:
  images: 2000
  sampler: ddpm
  steps: 3
evaluate:
  epochs: 5
  batch: 32
  learning_rate: 2e-3
  features: builtin:demo
workers:
  count: 2
  threads: 1
checkpoint_every: 20
