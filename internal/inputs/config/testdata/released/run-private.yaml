name: study
seed: 7
data:
  kind: folder
  folder: pictures
  class_names: [0, scratch, "dent, deep"]
  transform: {channels: grey, resize: [40, 32], crop: [28, 28]}
  corrupt: leave_out
  units: patients.csv
  nominal_size: 4000
base: base
privacy: {domain: parts, epsilon: 8, delta: 1e-6, adjacency: replace-one}
prototypes: {clusters: 2}
adapter: {kind: lora, rank: 8, targets: [conv, attention]}
finetune: {batch: 400, steps: 60, optimizer: dp-adam, time_range: [0.35, 0.95], adaptive_clip: {quantile: 0.5}}
sample: {sampler: ddim, eta: 0.5, guidance: 1}
evaluate: {classifiers: [cnn, wrn-16-4]}
workers: {count: 2, kinds: [cpu-f32-2, cuda-tf32-1], speeds: [1, 50]}
