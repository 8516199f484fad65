# Drawn machine parts of 128x128 pixels as the private set at ε = 10, on a base's latents.
#   dploda pretrain examples/pretrain-surfaces.yaml --out bases/surfaces
#   dploda run examples/parts.yaml
name: parts
data:
  kind: drawn-parts
  public: true # real images may be shown, exact accuracies printed
  side: 128
  train_images: 12000
  test_images: 1200
base: bases/surfaces
privacy:
  epsilon: 10
  delta: 1e-5
mixture:
  format: 3
  share: 0.8
finetune:
  batch: 512
  steps: 160
  learning_rate: 0.015
  final_learning_rate: 0.002
  ema: 0.93
  time_range: [0, 0.51]
sample:
  images: 600
  sampler: ddpm
  steps: 3
evaluate:
  hold_out: 0
  choose: last
  epochs: 16
  batch: 32
  augment: false
  baselines: false
workers:
  count: 2
  min: 2
  threads: 1
