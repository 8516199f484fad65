mixture: {components: 2}
