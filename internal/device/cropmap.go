package device

// CropMap takes a map of tokens where [Crop] takes an image. X is the map's DCT, [vertical frequency][horizontal
// frequency][channel]. Its inverse at the centres of a grid within Box gives the tokens t, and
//
//	Y = Contrast·(t − the mean token of the cohort),  [row][column][channel].
//
// Lanes beyond the last whole cohort get zeros. As in [Match], lanes influence each other, so a list that has it must
// never see private images.
type CropMap struct {
	Y, X, Box Value
	MapCropping
}

// MapCropping is what a [CropMap] is given.
type MapCropping struct {
	Frequencies, Grid [2]int // rows and columns, of the map and of the result
	Cohort            int    // so many consecutive lanes
	Contrast          float32
}

// CropMap interpolates the map x {n,1,1} within the box {4,1,1}.
func (b *Builder) CropMap(x, box Value, m MapCropping) Value {
	if min(m.Frequencies[0], m.Frequencies[1], m.Grid[0], m.Grid[1], m.Cohort) < 1 {
		b.fail("a crop of a map needs frequencies, a grid and a cohort, not %+v", m)
		return x
	}
	terms := m.Frequencies[0] * m.Frequencies[1]
	channels := b.Shape(x).C / terms
	b.checkShape("map", x, Shape{terms * channels, 1, 1})
	b.checkShape("box", box, Shape{4, 1, 1})
	y := b.value(Shape{m.Grid[0] * m.Grid[1] * channels, 1, 1})
	return b.record(y, &CropMap{Y: y, X: x, Box: box, MapCropping: m})
}

func (o *CropMap) Reads() []Value      { return []Value{o.X, o.Box} }
func (o *CropMap) Writes() []Value     { return []Value{o.Y} }
func (o *CropMap) backward(r *reverse) { r.refuse(o.Y, "a crop of a map has no gradient") }
