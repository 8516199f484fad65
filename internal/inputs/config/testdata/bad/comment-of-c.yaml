data:
  kind: folder
  folder: pictures
  class_names: [cat, dog]
  nominal_size: 1000
// the budget
privacy:
  domain: pets
  epsilon: 8
