data:
  kind: folder
  folder: pictures
  class_names: [cat, dog]
  nominal_size: 01000
privacy:
  domain: pets
  epsilon: 8
