# All methods compared on Fashion-MNIST with tuned learning rates: for a GPU.
#   dploda compare examples/compare-fashion-mnist-gpu.yaml --data DIR
name: fashion-mnist-gpu
data:
  kind: idx
  public: true
  class_names: [top, trouser, pullover, dress, coat, sandal, shirt, sneaker, bag, boot]
  nominal_size: 60000
base: builtin:objects
methods: [direct, loda, lora, full, loda+prototypes, loda+prototypes+teacher]
epsilons: [0.2, 1, 10]
shares: [1, 0.1, 0.01]
seeds: 5
tune: [0.3, 1, 3]
score: {held_out: 0.1, epsilon: 0.1}
training: {batch: 4096, steps: 300, direct_steps: 600, copies: 8}
sample: {images: 60000}
evaluate: {hold_out: 0, choose: last, epochs: 10, batch: 32, learning_rate: 2e-3, augment: false}
