data:
  kind: folder
  nominal_size: 500
  class_names: [cat, dog]
  transform: {resize: [40]}
privacy: {domain: d}
