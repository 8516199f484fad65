# All methods compared on defects of circuit boards with tuned learning rates: for a GPU.
#   dploda compare examples/compare-deeppcb32-gpu.yaml --data DIR
name: deeppcb32-gpu
data:
  kind: strip
  public: true
  class_names: [open, short, mousebite, spur, copper, pinhole]
  nominal_size: 6900
  transform: {crop: [28, 28]} # the defect is in the middle
base: builtin:objects
methods: [direct, loda, lora, full, loda+prototypes, loda+prototypes+teacher]
epsilons: [1, 3, 10]
shares: [1, 0.5, 0.1]
seeds: 5
tune: [0.3, 1, 3]
score: {held_out: 0.1, epsilon: 0.1}
training: {batch: 2048, steps: 300, direct_steps: 300, copies: 8}
sample: {images: 30000}
evaluate: {hold_out: 0, choose: last, epochs: 10, batch: 32, learning_rate: 2e-3, augment: false}
