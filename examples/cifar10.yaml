# CIFAR-10 as the private set at ε = 10: images are distilled from private clusters
# and a teacher labels them and chooses public photographs (docs/other-methods.md).
# The base is that of pretrain-photographs.yaml.
#   dploda run examples/cifar10.yaml --data DIR
# DIR holds train-1.png to train-5.png and test.png, the images one below another, and their labels.
name: cifar10
data:
  kind: strip
  public: true # real images may be shown, exact accuracies printed
  class_names: [airplane, automobile, bird, cat, deer, dog, frog, horse, ship, truck]
  nominal_size: 50000
base: bases/photographs
privacy:
  epsilon: 10
  delta: 1e-5
teacher:
  epsilon: 4
  temperature: 3
  public_images: if-alike
  least_likeness: 0.3
distill:
  epsilon: 8
finetune: # short: the network draws only where the public images are unlike the private ones
  batch: 512
  steps: 20
  ema: 0.8
  time_range: [0.35, 0.95]
sample:
  images: 150000
  steps: 8
evaluate:
  hold_out: 0
  choose: last
  epochs: 3
  batch: 32
  learning_rate: 1.5e-3
  augment: false # the images come mirrored and moved
  baselines: false
workers:
  count: 2
  min: 2 # both share the teacher's first step
  threads: 1
