mixture: {format: 4, components: 2}
