guide: {format: 6, share: 0.4, steps: 5}
