data:
  kind: idx
  nominal_size: 1000
