package linalg

import "testing"

// The rows span only two directions, so the third axis has the ridge alone.
func TestPrincipalAxes(t *testing.T) {
	const dim = 16
	rows, axes := make([]float32, 2*dim), make([]float32, 3*dim)
	rows[5], rows[dim+9] = 1, 3
	for i := range axes {
		axes[i] = float32(i*i%7) - 2.5
	}
	variances := PrincipalAxes(axes, rows, dim)
	if Abs(axes[9]*axes[dim+5]) < 0.999 || Abs(variances[0]-4.5)+Abs(variances[1]-0.5)+variances[2] > 0.01 || !(Norm(axes[2*dim:]) > 0.999) {
		t.Errorf("axes %v with the variances %v", axes, variances)
	}
}
