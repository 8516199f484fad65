mixture: {format: 4, share: 0.3, components: 2}
guide: {share: 0.4, steps: 5}
