score: {held_out: 0.3, epsilon: 3}
