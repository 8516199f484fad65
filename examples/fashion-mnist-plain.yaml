# DP-LoDA as published: a frozen class-conditional base, adapters on its convolutions, DP-SGD, and
# sampling from pure noise. No mixture or guide.
#   dploda run examples/fashion-mnist-plain.yaml --data DIR
name: fashion-mnist-plain
data:
  kind: idx
  public: true
  class_names: [t-shirt, trouser, pullover, dress, coat, sandal, shirt, sneaker, bag, ankle-boot]
  nominal_size: 60000
base: builtin:objects
privacy:
  epsilon: 10
  delta: 1e-5
adapter:
  kind: loda
  rank: 8
  alpha: 8
  targets: [conv]
  class_multiplier: 12
finetune:
  batch: 2048 # the noise of DP-SGD outweighs that of sampling, so a large batch beats more steps
  steps: 200
  learning_rate: 0.03
  final_learning_rate: 0.004
  ema: 0.93
  beta1: 0.8
  time_range: [0, 1]
  time_power: 0.6 # the class is decided at high noise
  label_drop: 0
sample:
  images: 50000
  sampler: dpm++
  steps: 12
evaluate:
  augment: false # it costs accuracy on these images
  epochs: 8
  batch: 32
  learning_rate: 2e-3
  baselines: false
