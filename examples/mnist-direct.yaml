# No images, but a classifier trained on MNIST itself by DP-SGD at ε = 10 (docs/direct.md).
#   dploda run examples/mnist-direct.yaml --data DIR
name: mnist-direct
data:
  kind: idx
  public: true # real images may be shown, exact accuracies printed
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  nominal_size: 60000
privacy:
  epsilon: 10
  delta: 1e-5
direct:
  image: [1, 28, 28]
finetune:
  batch: 1024
  steps: 1400
  learning_rate: 0.015
  final_learning_rate: 0.0015
  ema: 0.99
  loss_bound: 3
