data: {kind: folder, class_names: ["é", "é"], nominal_size: 500}
