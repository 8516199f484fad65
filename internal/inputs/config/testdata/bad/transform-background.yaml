data:
  kind: folder
  nominal_size: 500
  class_names: [cat, dog]
  transform: {background: grey}
privacy: {domain: d}
