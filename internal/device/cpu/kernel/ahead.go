package kernel

// Memory gives a core a cache line in some 5 ns, whatever the order of the loads, and a transform
// can do little meanwhile. Products need no memory, so they prefetch the operands of the transforms
// that follow them: with each run of 16 multiply-adds, for one row of a tile of pixels in one channel.
// Products whose factors outgrow the caches prefetch the next ones instead.

// fetchLen is the floats that a run prefetches.
const fetchLen = 8 * Lanes

// ahead is what remains to be prefetched.
type ahead struct {
	patches      [4*tiledBlock + 1]patch
	first, end   int
	row, channel int    // of the first patch
	then         *ahead // less urgent lines, or nil
}

// A patch is some rows of a tile in all channels.
type patch struct {
	View
	channels, rows int
}

// reset forgets what remains.
func (a *ahead) reset() { a.first, a.end, a.row, a.channel = 0, 0, 0, 0 }

// add leaves out a view without data, and what there is no room for.
func (a *ahead) add(v View, channels, rows int) {
	if v.Data != nil && a.end < len(a.patches) {
		a.patches[a.end] = patch{v, channels, rows}
		a.end++
	}
}

// addAll adds runs of adjacent floats.
func (a *ahead) addAll(runs ...[]float32) {
	for _, data := range runs {
		if len(data) >= fetchLen {
			a.add(View{Data: data, Chan: fetchLen}, len(data)/fetchLen, 1)
		}
	}
}

// share gives the next lines, if there are any, to a call of the kernel.
func (a *ahead) share(s *summedArgs) {
	for a != nil && a.first == a.end {
		a = a.then
	}
	if a == nil {
		s.fetches = 0
		return
	}
	p := &a.patches[a.first]
	s.fetch, s.fetchStep = &p.Data[a.channel*p.Chan+a.row*p.Row], 4*p.Chan
	s.fetches = min(s.tiles*(s.runs+min(s.tail, 1)), p.channels-a.channel)
	if a.channel += s.fetches; a.channel < p.channels {
		return
	}
	if a.channel, a.row = 0, a.row+1; a.row == p.rows {
		a.row, a.first = 0, a.first+1
	}
}
