data:
  kind: folder
  nominal_size: 500
  class_names: [cat, dog]
  transform: {rotate: 90}
privacy: {domain: d}
