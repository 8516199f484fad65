data:
	kind: idx
