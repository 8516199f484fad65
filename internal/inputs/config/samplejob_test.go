package config

import "testing"

func FuzzSampleJob(f *testing.F) {
	for _, text := range []string{`{"job":"a","n":3,"counts":{"b":1,"a":2}}`, `{"share":"s","eta":0.5,"format":[]}`, `{"job":"a","share":"s"}`, `null`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		j, err := ParseSampleJob(text)
		if err != nil {
			return
		}
		resolved, hash, _ := j.Resolved()
		if j, err = ParseSampleJob(resolved); err != nil {
			t.Fatal(err)
		}
		if _, again, _ := j.Resolved(); again != hash {
			t.Errorf("%s is not canonical", resolved)
		}
	})
}
