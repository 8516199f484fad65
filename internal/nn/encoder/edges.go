package encoder

import "github.com/dploda/dploda/internal/device"

// edges is the architecture that nobody trains: rectified Morlet wavelets, averaged over a grid
// of cells. It keeps where things are, which the means of a ResNet do not, and on small grey
// images a linear classifier of such features is as good as a network under differential
// privacy (Tramèr, Boneh 2021, arXiv 2011.11660).
const edges = "edges"

const cellsASide = 7

func edgeLayers(g *graph, x device.Value) device.Value { return g.ReLU(g.conv(x, "wavelets", 1)) }
