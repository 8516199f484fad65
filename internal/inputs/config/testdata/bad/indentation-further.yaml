data:
  kind: idx
    class_names: [cat, dog]
  nominal_size: 1000
