adapter: {kind: loda, rank: 2, alpha: 2}
