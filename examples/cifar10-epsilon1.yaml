# The same as cifar10.yaml at ε = 1.
#   dploda run examples/cifar10-epsilon1.yaml --data DIR
name: cifar10-epsilon1
data:
  kind: strip
  public: true # real images may be shown, exact accuracies printed
  class_names: [airplane, automobile, bird, cat, deer, dog, frog, horse, ship, truck]
  nominal_size: 50000
base: bases/photographs
privacy:
  epsilon: 1
  delta: 1e-5
teacher:
  epsilon: 0.6
  temperature: 3
  public_images: if-alike
  least_likeness: 0.3
distill:
  epsilon: 0.68
  rounds: 3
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
