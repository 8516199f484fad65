mixture: {share: 0.3}
guide: {share: 0.4, steps: 3}
