data:
  kind: folder
  folder: 'Anna's pictures'
  class_names: [cat, dog]
  nominal_size: 1000
privacy:
  domain: pets
  epsilon: 8
