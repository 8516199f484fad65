data:
  kind: folder
  nominal_size: 500
  class_names: [cat, dog]
  transform: {window: 4095}
privacy: {domain: d}
