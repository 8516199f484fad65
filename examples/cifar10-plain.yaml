# DP-LoDA as published, on a base that saw CIFAR-100 and not CIFAR-10. No mixture or guide.
#   dploda pretrain examples/pretrain-cifar100.yaml --data CIFAR100 --out bases/cifar100
#   dploda run examples/cifar10-plain.yaml --data DIR
name: cifar10-plain
data:
  kind: strip
  public: true
  class_names: [airplane, automobile, bird, cat, deer, dog, frog, horse, ship, truck]
  nominal_size: 50000
base: bases/cifar100
privacy:
  epsilon: 10
  delta: 1e-5
adapter:
  kind: loda
  rank: 8
  alpha: 8
  targets: [conv]
finetune:
  batch: 2048 # the noise of DP-SGD outweighs that of sampling, so a large batch beats more steps
  steps: 320
  learning_rate: 0.03
  final_learning_rate: 0.004
  ema: 0.94
  beta1: 0.8
  time_range: [0, 1]
  time_power: 0.6 # the class is decided at high noise
  label_drop: 0
sample:
  images: 50000
  sampler: dpm++
  steps: 10
evaluate:
  augment: false # it costs accuracy on these images
  epochs: 8
  batch: 32
  learning_rate: 2e-3
  baselines: false
