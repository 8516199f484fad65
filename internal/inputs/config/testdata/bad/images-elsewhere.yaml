data: {kind: idx, public: true, nominal_size: 500, images: [../patients/a.gz], labels: [/patients/b.gz]}
