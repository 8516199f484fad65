// Package texture defines an image's texture statistics, which devices compute. At each level of a pyramid,
// fixed filters describe every pixel by some channels. The statistics are the whitened Gram matrix of these
// channels (as in Gatys et al. 2015, without a trained network), the extremes of some, and coarse maps of
// the oriented ones. The constants here belong to the format of a guide's file.
package texture

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// The channels that describe a pixel of a level.
const (
	Bands, Tones = 16, 6 // the filters
	Responses    = Bands + Tones
	Oriented     = 8 // the first bands, whose signed values and magnitudes are mapped
	Globals      = 4 // the image's means of its contrast and its first tones
	// The image's mean excess of vertical over horizontal magnitudes, and of one diagonal's over the other's. Their squares tell
	// fibres that run one way in each image from those that wind.
	Anisotropies = 2
	positions    = 3
	// Levels that follow a finer one have these as well.
	Inherited, morePositions = 12, 4 // the finer level's first magnitudes, pooled

	SignedAt     = 0 // the band-pass responses over the root of their local contrast
	MagnitudeAt  = SignedAt + Bands
	ContrastAt   = MagnitudeAt + Bands
	ToneAt       = ContrastAt + 1 // an image's colours, and then absolute values
	GlobalAt     = ToneAt + Tones
	AnisotropyAt = GlobalAt + Globals
	PositionAt   = AnisotropyAt + Anisotropies
	InheritedAt  = PositionAt + positions + morePositions

	narrow, wide = PositionAt + positions, InheritedAt + Inherited
)

const (
	MinContrast = 0.01
	// The contrast channel is q - Flatness/q for the contrast's root q, which resembles a logarithm.
	Flatness      = 0.05
	InheritedGain = 1.5

	// Standard deviations, in the pixels of the result, of the blurs that make a level's image, its inherited channels and its maps.
	ReduceBlur, PoolBlur, MapBlur = 0.35, 0.6, 0.4
	mapSide                       = 8

	// WhiteningSize is the room for a level's whitening matrix.
	WhiteningSize = wide * wide
)

// Peaked are the channels whose least and greatest values are statistics: three spot filters and three tones. These
// tell one strong spot, wherever it lies, from many faint ones, which a mean cannot.
var Peaked = [...]int{SignedAt + 9, SignedAt + 10, SignedAt + 11, ToneAt, ToneAt + 1, ToneAt + 2}

// A level has PeakCount peaks, each times PeakWeight.
const PeakCount, PeakWeight = 2 * len(Peaked), 5

// Anisotropy says to which of these an oriented band's magnitude adds, and with which sign.
func Anisotropy(band int) (index int, sign float32) { return band / 2 % 2, float32(1 - band/4*2) }

// MapChannel is the channel of a level's i-th map.
func MapChannel(i int) int { return i/Oriented*MagnitudeAt + i%Oriented }

// Depth says how many statistics a thumbnail has.
type Depth struct {
	Levels int `json:"levels"` // from its own size down
	Mapped int `json:"mapped"` // the first of these, which have maps
}

// A Pyramid is the geometry of the statistics, and their filters. It does not change.
type Pyramid struct {
	Colours         int
	Weights, Biases []float32 // see Filters
	Levels          []Level   // from the finest on
	Thumbnail       int       // its level
	Blocks          []Block
	Dim             int // the number of statistics
}

// A Level is one resolution of a Pyramid. Sizes are rows and columns.
type Level struct {
	Size     [2]int
	Channels int    // more than InheritedAt if it inherits
	Grid     [2]int // of each map; zero if it has none
	At       int    // its first statistic
}

// PeaksAt is the statistic after the level's Gram matrix.
func (l Level) PeaksAt() int { return l.At + linalg.Triangle(l.Channels) }

// MapsAt is the one after its peaks.
func (l Level) MapsAt() int { return l.PeaksAt() + PeakCount }

// Maps is their number.
func (l Level) Maps() int {
	if l.Grid == [2]int{} {
		return 0
	}
	return 2 * Oriented
}

// A Block is a level's statistics of one kind.
type Block struct {
	Statistic Statistic
	From, To  int
	Side      int // of a Gram matrix, else 0
	Level     int
}

// Statistic is what the values of a Block measure.
type Statistic int

// The statistics.
const (
	Plain Statistic = iota // values without a structure, such as maps
	Gram                   // a packed matrix
	Peaks                  // the least and the greatest value of each of some channels
)

// Weight is how much more than others each of the block's statistics should count.
func (b Block) Weight() float32 {
	return [...]float32{Plain: 1, Gram: 1, Peaks: PeakWeight}[b.Statistic]
}

// New halves the image until the thumbnail is next. The statistics of the thumbnail's levels do not depend
// on finer ones, so a thumbnail can be steered before it is enlarged.
func New(colours int, image, thumbnail [2]int, depth Depth, weights, biases []float32) *Pyramid {
	p := &Pyramid{Colours: colours, Weights: weights, Biases: biases}
	halved := func(s [2]int) [2]int { return [2]int{(s[0] + 1) / 2, (s[1] + 1) / 2} }
	var sizes [][2]int
	for s := image; s != thumbnail && (s == image || s[0]*s[1] >= 2*thumbnail[0]*thumbnail[1]); s = halved(s) {
		sizes = append(sizes, s)
	}
	p.Thumbnail = len(sizes)
	for s := thumbnail; len(sizes) < p.Thumbnail+depth.Levels; s = halved(s) {
		sizes = append(sizes, s)
	}
	for i, s := range sizes {
		l := Level{Size: s, Channels: wide, At: p.Dim}
		if i == 0 || i == p.Thumbnail {
			l.Channels = narrow
		}
		p.addBlock(Gram, linalg.Triangle(l.Channels), l.Channels)
		p.addBlock(Peaks, PeakCount, 0)
		if i >= p.Thumbnail && i < p.Thumbnail+depth.Mapped {
			l.Grid = [2]int{min(s[0], mapSide), min(s[1], mapSide)}
			p.addBlock(Plain, l.Maps()*l.Grid[0]*l.Grid[1], 0)
		}
		p.Levels = append(p.Levels, l)
	}
	return p
}

func (p *Pyramid) addBlock(statistic Statistic, size, side int) {
	p.Blocks = append(p.Blocks, Block{From: p.Dim, To: p.Dim + size, Side: side, Statistic: statistic, Level: len(p.Levels)})
	p.Dim += size
}

// Thumbnails returns the pyramid of the thumbnail's levels alone. Its statistics are the last of p's.
func (p *Pyramid) Thumbnails() *Pyramid {
	levels := p.Levels[p.Thumbnail:]
	unmapped := slices.IndexFunc(append(slices.Clone(levels), Level{}), func(l Level) bool { return l.Maps() == 0 })
	return New(p.Colours, levels[0].Size, levels[0].Size, Depth{len(levels), unmapped}, p.Weights, p.Biases)
}
