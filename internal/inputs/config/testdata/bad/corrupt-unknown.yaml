data:
  kind: folder
  nominal_size: 500
  class_names: [cat, dog]
  corrupt: ignore
privacy: {domain: d}
