package warp

import "github.com/dploda/dploda/internal/device/cpu/kernel"

// vectorPoints is how many of the points the assembly takes, eight at a time.
func (p *points) vectorPoints() int {
	if kernel.Level() == "portable" || p.planes == 0 {
		return 0
	}
	return len(p.xs) &^ 7
}

func (p *points) bicubicVectors() (done int) {
	if done = p.vectorPoints(); done > 0 {
		bicubicAVX2(p, done)
	}
	return done
}

func (p *points) bilinearVectors() (done int) {
	if done = p.vectorPoints(); done > 0 {
		bilinearAVX2(p, done)
	}
	return done
}

//go:noescape
func bicubicAVX2(p *points, n int)

//go:noescape
func bilinearAVX2(p *points, n int)
