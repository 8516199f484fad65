# One row by DPImageBench's protocol, in under an hour of one core: 55,000 private images (here a
# share of that nominal size), δ = 1/(n ln n), 60,000 synthetic images with hard labels, and the
# mean of the classifiers. It has ResNet, WRN and ResNeXt and trains them for 50 epochs. The nearest
# here are WRN-16-4 with group normalisation and the small CNN: say so beside the figure.
#   dploda compare examples/compare-dpimagebench.yaml --data DIR
name: dpimagebench
data:
  kind: idx
  public: true
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  nominal_size: 60000
base: builtin:omniglot
privacy: {delta: 1.66e-6}
methods: [loda+prototypes]
epsilons: [10]
shares: [0.91667]
seeds: 1
training: {batch: 1024, steps: 220, time_range: [0.35, 0.95]}
sample: {images: 60000, steps: 6}
evaluate: {classifiers: [wrn-16-4, cnn], hold_out: 0.08334, choose: best, epochs: 2, batch: 32, learning_rate: 2e-3}
