data:
  kind: folder
  nominal_size: 500
  class_names: [cat, dog]
  transform: {channels: cmyk}
privacy: {domain: d}
