package jpeg2000

// mqStates is the probability estimation of the MQ coder (table C.2).
var mqStates = [47]struct {
	qe             uint16
	mps, lps, flip uint8 // the next state after each symbol; whether the less probable one flips them
}{
	{0x5601, 1, 1, 1}, {0x3401, 2, 6, 0}, {0x1801, 3, 9, 0}, {0x0ac1, 4, 12, 0}, {0x0521, 5, 29, 0}, {0x0221, 38, 33, 0},
	{0x5601, 7, 6, 1}, {0x5401, 8, 14, 0}, {0x4801, 9, 14, 0}, {0x3801, 10, 14, 0}, {0x3001, 11, 17, 0}, {0x2401, 12, 18, 0},
	{0x1c01, 13, 20, 0}, {0x1601, 29, 21, 0}, {0x5601, 15, 14, 1}, {0x5401, 16, 14, 0}, {0x5101, 17, 15, 0}, {0x4801, 18, 16, 0},
	{0x3801, 19, 17, 0}, {0x3401, 20, 18, 0}, {0x3001, 21, 19, 0}, {0x2801, 22, 19, 0}, {0x2401, 23, 20, 0}, {0x2201, 24, 21, 0},
	{0x1c01, 25, 22, 0}, {0x1801, 26, 23, 0}, {0x1601, 27, 24, 0}, {0x1401, 28, 25, 0}, {0x1201, 29, 26, 0}, {0x1101, 30, 27, 0},
	{0x0ac1, 31, 28, 0}, {0x09c1, 32, 29, 0}, {0x08a1, 33, 30, 0}, {0x0521, 34, 31, 0}, {0x0441, 35, 32, 0}, {0x02a1, 36, 33, 0},
	{0x0221, 37, 34, 0}, {0x0141, 38, 35, 0}, {0x0111, 39, 36, 0}, {0x0085, 40, 37, 0}, {0x0049, 41, 38, 0}, {0x0025, 42, 39, 0},
	{0x0015, 43, 40, 0}, {0x0009, 44, 41, 0}, {0x0005, 45, 42, 0}, {0x0001, 45, 43, 0}, {0x5601, 46, 46, 0},
}

// mqDecoder is the arithmetic decoder of C.3, with its registers' names.
type mqDecoder struct {
	data     []byte // behind b
	b        byte
	a, c     uint32
	ct       int
	contexts [contextCount]struct{ state, mps uint8 }
}

// resetContexts gives them their initial states (table D.7).
func (d *mqDecoder) resetContexts() {
	clear(d.contexts[:])
	d.contexts[0].state, d.contexts[contextRun].state, d.contexts[contextUniform].state = 4, 3, 46
}

func (d *mqDecoder) start(data []byte) {
	d.data, d.b = nil, 0xff
	if len(data) > 0 {
		d.data, d.b = data[1:], data[0]
	}
	d.c = uint32(d.b) << 16
	d.byteIn()
	d.c, d.ct, d.a = d.c<<7, d.ct-7, 0x8000
}

func (d *mqDecoder) byteIn() {
	switch {
	case len(d.data) == 0 || d.b == 0xff && d.data[0] > 0x8f: // the end, or a marker
		d.c, d.ct = d.c+0xff00, 8
	case d.b == 0xff:
		d.b, d.data = d.data[0], d.data[1:]
		d.c, d.ct = d.c+uint32(d.b)<<9, 7
	default:
		d.b, d.data = d.data[0], d.data[1:]
		d.c, d.ct = d.c+uint32(d.b)<<8, 8
	}
}

func (d *mqDecoder) decode(context uint8) int {
	cx := &d.contexts[context]
	s := &mqStates[cx.state]
	qe, symbol := uint32(s.qe), cx.mps
	d.a -= qe
	probable := d.a >= qe
	if d.c>>16 < qe {
		probable, d.a = !probable, qe
	} else if d.c -= qe << 16; d.a&0x8000 != 0 {
		return int(symbol)
	}
	if probable {
		cx.state = s.mps
	} else {
		symbol, cx.mps, cx.state = symbol^1, cx.mps^s.flip, s.lps
	}
	for ; d.a&0x8000 == 0; d.a, d.c, d.ct = d.a<<1, d.c<<1, d.ct-1 {
		if d.ct == 0 {
			d.byteIn()
		}
	}
	return int(symbol)
}
