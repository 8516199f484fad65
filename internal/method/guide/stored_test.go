package guide_test

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/method/guide"
	"github.com/dploda/dploda/internal/method/stored/guides"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// These tests of package guides are here, since only this package can make a guide's file.

func TestPyTorchSteersEarlierFormatsAlike(t *testing.T) {
	guide.SteerEarlierFormatsInPyTorch(t, func(file []byte) (sampler.Steerer, any, error) {
		l, err := guides.Read(file)
		return l, l.Stored, err
	})
}

func FuzzEarlierSettings(f *testing.F) {
	file := guide.EarlierFile()
	if _, err := guides.Read(file); err != nil || !guides.Holds(file) {
		f.Fatalf("a file of format 4 is not taken: %v", err)
	}
	tensors, metadata, _ := safetensors.Decode(file)
	stored := metadata[sampler.KeySettings]
	withSettings := func(settings string) []byte {
		file, _ := safetensors.Encode(tensors, map[string]string{"dploda.guide": "4", sampler.KeySettings: settings})
		return file
	}
	for _, damage := range []string{`"components":3`, `"components":-1`, `"components":2,"encoder":{}`, `"other":2`} {
		damaged := strings.Replace(stored, `"components":2`, damage, 1)
		if _, err := guides.Read(withSettings(damaged)); err == nil {
			f.Errorf("%s is taken", damage)
		}
		f.Add(damaged)
	}
	f.Add(strings.Replace(stored, `"components":2`, `"components":2,"encoder":null,"tokens":null`, 1))
	f.Fuzz(func(_ *testing.T, settings string) {
		_, _ = guides.Read(withSettings(settings)) // it may fail, but not panic
	})
}
