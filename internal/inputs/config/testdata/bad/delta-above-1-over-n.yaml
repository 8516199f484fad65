data:
  kind: idx
  class_names: [a]
  nominal_size: 60000
privacy: {delta: 0.001}
