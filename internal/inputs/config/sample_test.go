package config

import "testing"

func TestARunThatCannotRefineIgnoresTheRepeatedSteering(t *testing.T) {
	const data, mixture, guide = "data: {kind: idx, public: true, class_names: [a, b], nominal_size: 1000}\n", "mixture: {format: 6}\n", "guide: {format: 6}\n"
	const both = "sample: {refine_noise: 0.4, steer_again: true}\n"
	for text, refines := range map[string]bool{
		both + mixture + guide: true,
		both:                   false,
		both + mixture:         false,
		both + guide:           false,
		"sample: {steer_again: true}\n" + mixture + guide: false,
	} {
		spec, err := ParseRun("c.yaml", []byte(data+text), nil)
		if err != nil {
			t.Errorf("%s%v", text, err)
		} else if s := spec.Sample; s.SteerAgain != refines || (s.RefineNoise > 0) != refines {
			t.Errorf("%ssamples by %+v", text, s)
		}
	}
}
