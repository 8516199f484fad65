data:
  kind: folder
  folder: pictures
  class_names: [cat, dog]
  nominal_size: 60.000
privacy:
  domain: pets
  epsilon: 8
