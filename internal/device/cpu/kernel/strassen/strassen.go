// Package strassen lists how Strassen (1969) multiplies matrices of 2x2 parts by 7 products in place of 8. The
// assembly is generated from the list and the portable kernel interprets it, so both round alike.
package strassen

// A Term is a part of a matrix in a sum.
type Term struct {
	Row, Column int
	Negative    bool
}

// Index numbers the parts row by row.
func (t Term) Index() int { return 2*t.Row + t.Column }

// A Matrix is one of Y = W·X.
type Matrix int

// The factors, and the result.
const (
	W Matrix = iota
	X
	Y
)

var (
	a, b, c, d     = Term{0, 0, false}, Term{0, 1, false}, Term{1, 0, false}, Term{1, 1, false}
	minusA, minusD = Term{0, 0, true}, Term{1, 1, true}
)

// Products has, by Matrix, the sums that are multiplied and the parts to which the product is added.
// The first term of a sum is positive, and so is the first product that a part of Y gets.
var Products = [7][3][]Term{
	{{b, minusD}, {c, d}, {a}},
	{{a, b}, {d}, {minusA, b}},
	{{a}, {b, minusD}, {b, d}},
	{{a, d}, {a, d}, {a, d}},
	{{d}, {c, minusA}, {a, c}},
	{{c, d}, {a}, {c, minusD}},
	{{c, minusA}, {a, b}, {d}},
}
