data: {kind: folder, class_names: [cat, dog], nominal_size: 1000, unit_folder: 1, protects: image}
