data:
  kind: folder
  nominal_size: 500
  class_names: [cat, dog]
  transform: {resize: [40, 24], crop: [20, 20], pad: [20, 16]}
privacy: {domain: d}
