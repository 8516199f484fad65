# All methods compared on Fashion-MNIST, in a night.
#   dploda compare examples/compare-fashion-mnist-night.yaml --data DIR
name: fashion-mnist-night
data:
  kind: idx
  public: true
  class_names: [top, trouser, pullover, dress, coat, sandal, shirt, sneaker, bag, boot]
  nominal_size: 60000
base: builtin:objects
methods: [direct, loda, lora, full, loda+prototypes, loda+prototypes+teacher]
epsilons: [1, 10]
shares: [1, 0.1, 0.01]
seeds: 3
training: {batch: 512, steps: 200, direct_steps: 2000, time_range: [0.05, 1]}
sample: {images: 10000, steps: 8}
evaluate: {hold_out: 0, choose: last, epochs: 8, batch: 32, learning_rate: 2e-3, augment: false}
