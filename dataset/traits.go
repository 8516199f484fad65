package dataset

// Traits are the properties of one surveyed image from which a config's settings are guessed.
type Traits struct {
	Name          string // its path, or its index
	Class         int
	Height, Width int
	Colour        bool // it is not grey, however it is stored
	Deep          bool // it has more than 8 bits a channel
	Transparent   bool
	Light         bool // it is transparent, and its opaque part would hardly show on white
	Hounsfield    bool // it is a CT slice
	Inverted      bool // it is deep, and its lowest value is white
	Values        int  // how many different ones it has, if it is grey and they are as few as a mask's; else 0
}

func (p summary) traits(name string, class int) Traits {
	t := p.Tone
	return Traits{Name: name, Class: class, Height: p.H, Width: p.W, Colour: p.Colours == 3 && !t.Colourless, Deep: t.Deep, Transparent: t.Transparent, Light: t.Light,
		Hounsfield: t.Hounsfield, Inverted: t.Inverted, Values: t.Values}
}

// ByUnit groups the images that the survey gave to Known.Each into their units.
func (f *Found) ByUnit(images []Traits, g Grouping) ([][]Traits, error) {
	units, err := f.units(images, g)
	if err != nil {
		return nil, err
	}
	all := make([][]Traits, units.Len())
	for unit := range all {
		for _, i := range units.Images(unit) {
			all[unit] = append(all[unit], images[i])
		}
	}
	return all, nil
}

func (f *Found) source() *Source {
	return &Source{Kind: f.Kind, Folder: f.Folder, Layout: f.Layout, Classes: f.Classes}
}

func (f *Found) units(images []Traits, g Grouping) (*Units, error) {
	s := f.source()
	switch {
	case g == Grouping{} && f.Slices.Count == 0:
		return EachImage(len(images)), nil
	case f.Kind != KindFolder:
		return g.Foresee(*s)
	}
	r := roster{n: len(images), names: make([]string, len(images)), source: s}
	if f.Slices.Count > 0 || f.SkipDICOM != nil || f.Series != nil {
		l, err := s.list(Train)
		if err != nil {
			return nil, err
		}
		defer l.Close()
		files, skipped := skipKinds(l, dicomFiles(l), f.Layout)
		r.series, r.leftOut = seriesOf(files), skipped
	}
	for i, image := range images {
		r.names[i] = image.Name
	}
	for _, u := range f.Unreadable {
		r.leftOut = append(r.leftOut, u.File)
	}
	return g.of(r)
}
