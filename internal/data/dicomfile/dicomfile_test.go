package dicomfile

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/images"
)

// examples have a black, a middle and a white pixel in each channel.
func examples() map[string]Image {
	example := func(channels int, l images.Levels) Image {
		pix := bytes.Repeat([]byte{0, 0, 0x80, 0, 0xff, 0xff}, channels)
		return Image{Words: images.Words{C: channels, H: 1, W: 3, Pix: pix}, Levels: l, Run: "0102", Class: `bénin\x`}
	}
	return map[string]Image{
		"full": example(1, images.FullRange), "ct": example(1, images.LevelsOf(-160, 240)),
		"wide": example(1, images.LevelsOf(-1000, 99000)), "rgb": example(3, images.FullRange),
		"rgb12": example(3, images.LevelsOf(0, 4094)),
	}
}

func writeExamples(t *testing.T) string {
	folder := t.TempDir()
	for name, m := range examples() {
		file, err := Encode(m)
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name), file, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

func TestUIDsFollowFromTheImage(t *testing.T) {
	uids := func(m Image) string {
		file, err := Encode(m)
		if err != nil {
			t.Fatal(err)
		}
		return string(file[bytes.LastIndex(file, []byte("2.25.")):][:30])
	}
	m := examples()["ct"]
	other := m
	other.Index++
	if uids(m) != uids(examples()["ct"]) || uids(m) == uids(other) || uids(m) == uids(examples()["full"]) {
		t.Errorf("the UIDs are %s and %s", uids(m), uids(other))
	}
}

const readInPydicom = `
import sys, pydicom
from pydicom.pixels import apply_modality_lut
pydicom.config.settings.reading_validation_mode = pydicom.config.RAISE
uids = set()
for name, want in dict(full=[0, 32768, 65535], ct=[-160, 40, 240], wide=[-1000, 49001, 99000], rgb=[0, 128, 255], rgb12=[0, 2047, 4094]).items():
    d = pydicom.dcmread(f"{sys.argv[1]}/{name}")
    str(d)  # validates every element
    values = apply_modality_lut(d.pixel_array, d).round().reshape(3, -1)
    assert (values.T == want).all(), (name, values)
    assert (d.SyntheticData, d.ConversionType, d.ImageComments) == ("YES", "SYN", "bénin\\x")
    assert d.ContributingEquipmentSequence[0].PurposeOfReferenceCodeSequence[0].CodeValue == "109100"
    uids |= {d.SOPInstanceUID, d.SeriesInstanceUID, d.StudyInstanceUID}
assert len(uids) == 15
`

func TestPydicomReadsTheOriginalValues(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with pydicom and numpy to run this test")
	}
	if output, err := exec.Command(python, "-c", readInPydicom, writeExamples(t)).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}

func TestTheValidatorFindsNoError(t *testing.T) {
	validator, err := exec.LookPath("dciodvfy")
	if err != nil {
		t.Skip("install dicom3tools to run this test")
	}
	folder := writeExamples(t)
	for name := range examples() {
		output, _ := exec.Command(validator, filepath.Join(folder, name)).CombinedOutput() // the lines say why it fails
		if !bytes.Contains(output, []byte("SCImage")) {
			t.Errorf("%s is not taken for a Secondary Capture image: %s", name, output)
		}
		for line := range strings.Lines(string(output)) {
			// Debian's validator is older than the attribute Synthetic Data.
			if strings.Contains(line, "Error") && !strings.Contains(line, "(0x0008,0x001c)") {
				t.Errorf("%s: %s", name, line)
			}
		}
	}
}
