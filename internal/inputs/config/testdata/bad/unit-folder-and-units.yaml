data: {kind: folder, class_names: [cat, dog], nominal_size: 1000, units: people.csv, unit_folder: 1}
