data: {kind: npz, class_names: [cat, dog], nominal_size: 500, labels: [a.npz]}
