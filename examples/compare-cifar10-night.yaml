# Methods compared on CIFAR-10 in a night. The base is that of pretrain-cifar100-broad.yaml.
#   dploda compare examples/compare-cifar10-night.yaml --data DIR
name: cifar10-night
data:
  kind: strip
  public: true
  class_names: [airplane, automobile, bird, cat, deer, dog, frog, horse, ship, truck]
  nominal_size: 50000
base: bases/cifar100-broad
methods: [direct, loda, lora, full, loda+prototypes]
epsilons: [1, 10]
shares: [1, 0.1]
seeds: 3
training: {batch: 512, steps: 250, direct_steps: 2000}
direct: {image: [3, 32, 32], mirror: true}
sample: {images: 10000, steps: 8}
evaluate: {hold_out: 0, choose: last, epochs: 8, batch: 32, learning_rate: 2e-3}
