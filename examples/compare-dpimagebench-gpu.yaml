# compare-dpimagebench.yaml with DPImageBench's amounts of training, for a GPU: batches of 4,096 for
# 150 epochs with 32 draws an image, and 50 epochs of the classifiers.
#   dploda compare examples/compare-dpimagebench-gpu.yaml --data DIR
name: dpimagebench-gpu
data:
  kind: idx
  public: true
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  nominal_size: 60000
base: builtin:omniglot
privacy: {delta: 1.66e-6}
methods: [loda, loda+prototypes]
epsilons: [1, 10]
shares: [0.91667]
seeds: 1
training: {batch: 4096, steps: 2014, copies: 32}
sample: {images: 60000, steps: 50}
evaluate: {classifiers: [wrn-16-4, cnn], hold_out: 0.08334, choose: best, epochs: 50, batch: 128}
