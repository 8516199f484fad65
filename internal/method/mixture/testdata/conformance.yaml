mixture: {format: 6, share: 0.5, components: 2}
guide: {format: 6, share: 0.3, steps: 5}
