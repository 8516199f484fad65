package annotation

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// readYOLO reads a line for each object: its class, and in fractions either the vertices of a polygon, or
// the centre and size of a box. A confidence, a track's number or Spec.Keypoints may follow a box.
func (r *Reader) readYOLO(m *Marks, _, file string) error {
	text, err := r.text(file)
	if err != nil {
		return err
	}
	number := 0
	for line := range strings.Lines(text) {
		number++
		var v []float32
		for field := range strings.FieldsSeq(line) {
			x, err := strconv.ParseFloat(field, 32)
			if err != nil {
				return fmt.Errorf("has something else than numbers in line %d: correct it", number)
			}
			v = append(v, float32(x))
		}
		switch {
		case v == nil:
			continue
		case len(v) < 5 || !(v[0] >= 0 && v[0] < 1<<20) || !whole(v[0]):
			return fmt.Errorf("has no class number with a box or a polygon in line %d: correct it", number)
		case len(v) == 6 && (v[5] < 0 || v[5] > 1 && !whole(v[5])):
			return fmt.Errorf("has a sixth number in line %d that may be a rotation: write the four corners of such boxes", number)
		}
		s := shape{value: strconv.Itoa(int(v[0])), box: boxOf(Centre, [4]float32(v[1:]))}
		if len(v) > 6 && !r.spec.Keypoints {
			if s.polygons = [][]float32{v[1:]}; likePose(s.box, v[1:]) {
				m.poses = append(m.poses, len(v))
			}
		}
		if err := m.add(s); err != nil {
			return err
		}
	}
	return nil
}

func whole(v float32) bool { return float64(v) == math.Trunc(float64(v)) }

// likePose reports whether a line may be a box and keypoints in it, with or without their visibility.
func likePose(box [4]float32, v []float32) bool {
	const slack = 0.02
	if min(box[0], box[1]) < -slack || max(box[2], box[3]) > 1+slack || len(v) == 8 && abs(v[0]+v[4]-v[2]-v[6])+abs(v[1]+v[5]-v[3]-v[7]) < 1e-3 { // a rotated box
		return false
	}
	within := func(stride int) bool {
		for p := v[4:]; len(p) > 0; p = p[stride:] {
			if len(p) < stride {
				return false
			}
			inside := p[0] >= box[0]-slack && p[0] <= box[2]+slack && p[1] >= box[1]-slack && p[1] <= box[3]+slack
			if flagged := stride == 3 && (p[2] == 0 || p[2] == 1 || p[2] == 2); !inside && !flagged && max(p[0], p[1]) > 0 {
				return false
			}
		}
		return true
	}
	return within(2) || within(3)
}

func abs(v float32) float32 { return max(v, -v) }
