package codec

import (
	"bytes"
	"encoding/binary"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// TestPydicomSamples holds each file that is read against what tools/dicom_samples.py has written,
// and lists those that are refused.
func TestPydicomSamples(t *testing.T) {
	dir := os.Getenv("DPLODA_DICOM_SAMPLES")
	if dir == "" {
		t.Skip("DPLODA_DICOM_SAMPLES names no folder")
	}
	paths, err := filepath.Glob(filepath.Join(dir, "*.dcm"))
	if err != nil || len(paths) == 0 {
		t.Fatal("no samples:", err)
	}
	counts := map[string]int{}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		want, undecoded := os.ReadFile(path + ".want")
		p, err := Decode(bytes.NewReader(content))
		verdict, detail := "", any(err)
		switch {
		case err != nil && undecoded != nil:
			verdict = "refused, no single image for pydicom either"
		case err != nil:
			verdict = "refused"
		case undecoded != nil:
			verdict = "read, but not by pydicom"
		default:
			line, want, _ := bytes.Cut(want, []byte("\n"))
			allowed, _ := strconv.Atoi(string(line))
			off := farthest(p, want)
			if verdict, detail = "read", off; off > allowed {
				verdict = "wrong"
				t.Fail()
			}
		}
		counts[verdict]++
		t.Logf("%s: %s (%v)", filepath.Base(path), verdict, detail)
	}
	t.Log(len(paths), counts)
}

// farthest is the largest difference from those of pydicom's samples that are to be compared.
func farthest(p Image, want []byte) (off int) {
	if len(want) != 4*p.C*p.H*p.W {
		return 1 << 16
	}
	for i := range p.C * p.H * p.W {
		got := int(p.Pix[i])
		if p.Levels != nil {
			got = p.Levels.Sample(binary.BigEndian.Uint16(p.Pix[2*i:]))
		}
		if v := int32(binary.BigEndian.Uint32(want[4*i:])); v != math.MinInt32 {
			off = max(off, magnitude(got-int(v)))
		}
	}
	return off
}
