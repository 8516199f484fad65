# All methods compared on CIFAR-10 with tuned learning rates: for a GPU. The base is that of
# pretrain-photographs.yaml; raise its train.images a thousandfold.
#   dploda compare examples/compare-cifar10-gpu.yaml --data DIR
name: cifar10-gpu
data:
  kind: strip
  public: true
  class_names: [airplane, automobile, bird, cat, deer, dog, frog, horse, ship, truck]
  nominal_size: 50000
base: bases/photographs
methods: [direct, loda, lora, full, loda+teacher, loda+public-images]
epsilons: [1, 10]
shares: [1, 0.1]
seeds: 3
tune: [0.3, 1, 3]
training: {batch: 4096, steps: 600, direct_steps: 1200, copies: 8}
direct: {image: [3, 32, 32], shift: 0.1, mirror: true}
sample: {images: 60000, steps: 25}
evaluate: {hold_out: 0, choose: last, epochs: 10, batch: 32, learning_rate: 2e-3}
