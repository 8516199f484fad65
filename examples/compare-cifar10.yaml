# Methods compared on CIFAR-10 in an hour. The base is that of pretrain-cifar100-broad.yaml.
#   dploda compare examples/compare-cifar10.yaml --data DIR
name: cifar10
data:
  kind: strip
  public: true
  class_names: [airplane, automobile, bird, cat, deer, dog, frog, horse, ship, truck]
  nominal_size: 50000
base: bases/cifar100-broad
methods: [direct, loda, loda+prototypes]
epsilons: [1, 10]
shares: [1, 0.1]
seeds: 3
training: {batch: 256, steps: 40, direct_steps: 1500}
direct: {image: [3, 32, 32], mirror: true}
sample: {images: 2000, steps: 6}
evaluate: {hold_out: 0, choose: last, epochs: 10, batch: 32, learning_rate: 2e-3}
