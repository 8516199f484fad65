data: {kind: npz, class_names: [cat, dog], nominal_size: 500, images: [a.npz, b.npz]}
