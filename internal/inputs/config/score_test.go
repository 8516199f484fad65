package config

import "testing"

func TestInitsScoreGoesWithTheClassifiers(t *testing.T) {
	for classifiers, scored := range map[string]bool{"[]": false, "[cnn]": true} {
		r, err := ParseRun("r.yaml", []byte(publicDigits+"score: {parallel: true}\nfinetune: {batch: 8}\nevaluate: {classifiers: "+classifiers+"}"), nil)
		if err != nil || (r.Score != nil) != scored {
			t.Errorf("with the classifiers %s: %v, %v", classifiers, r, err)
		}
	}
}
