data: {kind: folder, class_names: [cat], nominal_size: 500, ignore: [a/masks]}
