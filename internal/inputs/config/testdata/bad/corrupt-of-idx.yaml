data: {kind: idx, class_names: [cat, dog], nominal_size: 500, corrupt: leave_out}
