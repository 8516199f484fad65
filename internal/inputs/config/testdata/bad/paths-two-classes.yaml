data: {kind: folder, class_names: [cat], nominal_size: 500, paths: CLASS/CLASS/*}
