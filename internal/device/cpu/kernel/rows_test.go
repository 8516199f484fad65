package kernel

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestAddRowsIsAddScaledOfEach(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, level := range Levels() {
		use(t, level)
		for n := range 68 {
			rows, value := n*7%10, choose(n%3 == 0, special, normal)
			drawn := [4][]float32{make([]float32, n), make([]float32, rows), make([]float32, rows*n)}
			for _, v := range drawn {
				for i := range v {
					v[i] = value(r)
				}
			}
			v, check := fencedCopies(drawn)
			AddRows(v[0], v[1], v[2])
			check(t)
			for i, w := range drawn[1] {
				AddScaled(drawn[0], w, drawn[2][i*n:][:n])
			}
			sameBits(t, fmt.Sprintf("%s, %d rows of %d", level, rows, n), drawn[0], v[0])
		}
	}
}
