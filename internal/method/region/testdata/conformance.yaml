mixture: {format: 6, share: 0.2}
guide: {format: 6, share: 0.2, steps: 5}
regions: {share: 0.5}
data:
  kind: folder
  class_names: [a, b, c]
  nominal_size: 300
  skip_checks: [empty_class, noise]
  split: {train: train, test: [test]}
  paths: "images/CLASS/*"
  ignore: [masks]
  annotations:
    format: masks
    places: [{images: "*/images/*/NAME", at: "*/masks/*/NAME"}]
    kinds: [spot, streak]
    values: ["1", "2"]
