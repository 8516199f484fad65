package latent

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/pose"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

const ringHeight, ringWidth = 24, 28

// ring draws the outline of an ellipse with a spot, each point at the place that a maps it to.
func ring(a pose.Affine) (plane []float32) {
	for y := range ringHeight {
		for x := range ringWidth {
			u, v := pose.Coordinate(x, ringWidth), pose.Coordinate(y, ringHeight)
			p, q := float64(u+a[0]*u+a[1]*v+a[2]), float64(v+a[3]*u+a[4]*v+a[5])
			nearest := min(math.Abs(math.Hypot(p, 1.3*q)-0.55), math.Hypot(p-0.2, q))
			plane = append(plane, float32(2*math.Exp(-nearest*nearest/0.02)-1))
		}
	}
	return plane
}

func randomPose(i int) (a pose.Affine) {
	random.Stream(uint64(i), 5, draws.Noise).Normals(a[:])
	linalg.Scale(a[:], 0.05) // keeps the ring inside
	return a
}

func TestWarpAgainstTheDrawnPose(t *testing.T) {
	for i := range 20 {
		a := randomPose(i)
		if d := distance(warped(a, ring(pose.Affine{}), ringHeight, ringWidth), ring(a)); d > 0.03 {
			t.Errorf("%v: the warped ring is %.3f from the drawn one", a, d)
		}
		if d := distance(warped(a.Inverse(), ring(a), ringHeight, ringWidth), ring(pose.Affine{})); d > 0.03 {
			t.Errorf("%v: its inverse leaves %.3f", a, d)
		}
	}
}

const posedInPyTorch = `
import json, sys, torch, mixture
plane, placement, want = map(torch.tensor, json.load(sys.stdin))
torch.testing.assert_close(mixture.posed(plane.reshape(1, 1, 24, 28), placement[None]).flatten(), want, atol=1e-4, rtol=0)
`

// inPyTorch runs a script that may import mixture.py, with the JSON of input as its standard input.
func inPyTorch(t *testing.T, script string, input any) {
	t.Helper()
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch to run this test")
	}
	text, err := json.Marshal(input)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(python, "-c", script)
	cmd.Env, cmd.Stdin = append(os.Environ(), "PYTHONPATH=."), bytes.NewReader(text)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}

func TestPyTorchPosesAlike(t *testing.T) {
	m := New(Choose(device.Shape{C: 1, H: ringHeight, W: ringWidth}, 1, 1, 1000, 1), 0)
	layout := make([]float32, m.Frequencies+pose.Size)
	random.Stream(0, 6, draws.Noise).Normals(layout)
	placement := layout[m.Frequencies:]
	linalg.Scale(placement, 0.3*m.poseUnit()) // some exceed the bound
	inPyTorch(t, posedInPyTorch, [][]float32{m.idct.Apply(m.scatter(layout)), placement, m.idct.Apply(m.posed(layout))})
}

func TestRegistrationUndoesAPoseAtAnyContrast(t *testing.T) {
	m := New(Choose(device.Shape{C: 1, H: ringHeight, W: ringWidth}, 1, 1, 1000, 1), 0)
	copy(m.templates, pose.Centred(m.thumbnail.Apply(ring(pose.Affine{}))))
	for i := range 20 {
		plane := ring(randomPose(i))
		faint := slices.Clone(plane)
		linalg.Scale(faint, []float32{0.3, 1.5}[i%2])
		a, explained := m.register(faint, 0)
		before, after := distance(plane, ring(pose.Affine{})), distance(warped(a, plane, ringHeight, ringWidth), ring(pose.Affine{}))
		if after > before/4 || explained < 0.9 {
			t.Errorf("pose %d: %.3f from the template, and was %.3f; explained %.2f", i, after, before, explained)
		}
	}
}

func TestMovingObjectsKeepOneOutline(t *testing.T) {
	testtier.Need(t, "judges the images of a frozen format")
	t.Parallel()
	const n, drawn = 500, 100
	m := New(Choose(device.Shape{C: 1, H: ringHeight, W: ringWidth}, 1, 1, n, 0.2), 0)
	for round := range Rounds {
		sum := make([]float32, m.Dim())
		for i := range n {
			m.Contribute(clip.NewVector(sum), ring(randomPose(i)), 0)
		}
		if err := m.Update(round, sum); err != nil {
			t.Fatal(err)
		}
	}
	var fromRing, fromCentred float64
	for i := range drawn {
		x := m.Sample(0, random.Stream(uint64(i), 0, draws.Mixture)).Values
		a, _ := m.register(x, 0)
		fromRing += distance(warped(a, x, ringHeight, ringWidth), ring(pose.Affine{})) / drawn
		fromCentred += distance(x, ring(pose.Affine{})) / drawn
	}
	if fromRing > fromCentred/2 {
		t.Errorf("samples are %.3f from a ring in some pose, and %.3f from the centred one", fromRing, fromCentred)
	}
}

func TestTexturesGetNoPoses(t *testing.T) {
	m := fit(t, Choose(shape, 2, 2, 500, 1), 500, 1)
	features := slices.Clone(m.mean(0))
	m.move(features, linalg.Apply(m.basis, m.factor(0)[:m.Directions]))
	if placement := pose.Affine(features[m.Frequencies:]); !m.withoutPoses() || placement != (pose.Affine{}) {
		t.Errorf("a sample has the pose %v", placement)
	}
}
