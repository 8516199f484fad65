data:
  kind: folder
  nominal_size: 500
  class_names: [cat, dog]
  images: [a.png]
privacy: {domain: d}
