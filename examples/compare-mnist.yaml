# dploda's default and the paper's claims, on MNIST. A generator takes a quarter of an hour of one core; --dry-run prints the time.
#   dploda compare examples/compare-mnist.yaml --data DIR
name: mnist
data:
  kind: idx
  public: true
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  nominal_size: 60000
base: builtin:omniglot
methods: [default, direct, loda, lora, full]
epsilons: [1, 10]
shares: [0.1, 1]
seeds: 1
training:
  batch: 1024
  copies: 2
  steps: 140
  full_steps: 90 # in the same time
  direct_steps: 700
  rank: 8
  class_rate: 0.32
  time_range: [0, 0.97]
  time_power: 0.6
  label_drop: 0
  beta1: 0.8
sample:
  images: 10000
  sampler: ddpm
  steps: 12
evaluate:
  epochs: 8
  batch: 32
  learning_rate: 2e-3
  replicas: 1
  augment_skip: 0
  label_smoothing: 0
