# DP-LoDA as published: a frozen class-conditional base, adapters on its convolutions, DP-SGD, and
# sampling from pure noise. No mixture or guide.
#   dploda run examples/mnist-plain.yaml --data DIR
name: mnist-plain
data:
  kind: idx
  public: true
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  nominal_size: 60000
base: builtin:omniglot
privacy:
  epsilon: 10
  delta: 1e-5
adapter:
  kind: loda
  rank: 8
  alpha: 8
  targets: [conv]
  class_multiplier: 16
finetune:
  batch: 1024
  copies: 2
  steps: 140
  learning_rate: 0.02
  final_learning_rate: 0.002
  ema: 0.9286
  beta1: 0.8
  time_range: [0, 0.97]
  time_power: 0.6 # the class is decided at high noise
  label_drop: 0
sample:
  images: 10000
  sampler: ddpm
  steps: 12
evaluate:
  epochs: 8
  batch: 32
  learning_rate: 2e-3
  baselines: false
