# Methods compared on Fashion-MNIST in an hour, with generators that are trained very briefly.
#   dploda compare examples/compare-fashion-mnist.yaml --data DIR
name: fashion-mnist
data:
  kind: idx
  public: true
  class_names: [top, trouser, pullover, dress, coat, sandal, shirt, sneaker, bag, boot]
  nominal_size: 60000
base: builtin:objects
methods: [direct, loda, loda+prototypes, full+prototypes]
epsilons: [1, 10]
shares: [1, 0.1, 0.01]
seeds: 3
training: {batch: 256, steps: 24, direct_steps: 1000, time_range: [0.05, 1]}
sample: {images: 1000, steps: 6}
evaluate: {hold_out: 0, choose: last, epochs: 10, batch: 32, learning_rate: 2e-3, augment: false}
