data: {kind: folder, unusable: leave_out, corrupt: leave_out, class_names: [cat, dog], nominal_size: 500}
