direct: {image: [1, 8, 8], shift: 0.1}
