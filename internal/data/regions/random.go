package regions

// Random is made up, for audits and timings: up to eight rectangles, which may lie within each other. intn draws from [0, n).
func Random(s Schema, h, w int, intn func(n int) int) Annotation {
	objects := make([]Object, intn(9))
	for i := range objects {
		rows, columns := 1+intn((h+1)/2), 1+intn((w+1)/2)
		top, left := intn(h-rows+1), intn(w-columns+1)
		objects[i] = Object{intn(len(s.Kinds)), Box{float32(top) / float32(h), float32(left) / float32(w), float32(top+rows) / float32(h), float32(left+columns) / float32(w)}}
	}
	a := FromBoxes(h, w, objects)
	if s.Boxes {
		return a
	}
	return FromMask(h, w, a.Mask)
}
