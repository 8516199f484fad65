data:
  kind: folder
  folder: pictures
  class_names: [cat, dog]
  nominal_size: 1000
privacy:
  domain: pets
  epsilon: 0,5
