data: {kind: folder, class_names: [cat, dog], nominal_size: 500, paths: "*/*"}
