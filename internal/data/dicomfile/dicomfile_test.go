package dicomfile

import (
	"bytes"
	"fmt"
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
		"full": example(1, images.FullRange), "ct": example(1, images.LevelsOf(-160, 240, 256)),
		"wide": example(1, images.LevelsOf(-1000, 99000, 256)), "rgb": example(3, images.FullRange),
		"rgb12": example(3, images.LevelsOf(0, 4094, 256)), "signed": example(3, images.LevelsOf(-160, 240, 256)),
		"pet": example(1, images.LevelsOf(0, 5, 256)), "cr": example(1, images.Levels{Black: 4094, Slope: 1}),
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
for name, want in dict(full=[0, 32768, 65535], ct=[-160, 40, 240], wide=[-1000, 49001, 99000], rgb=[0, 128, 255], rgb12=[0, 2047, 4094],
                       signed=[0, 128, 255], pet=[0, 2.5, 5], cr=[4094, 2047, 0]).items():
    d = pydicom.dcmread(f"{sys.argv[1]}/{name}")
    str(d)  # validates every element
    values = apply_modality_lut(d.pixel_array, d).round(0 if name == "wide" else 2).reshape(3, -1)
    assert (values.T == want).all(), (name, values)
    assert (d.SyntheticData, d.ConversionType, d.ImageComments) == ("YES", "SYN", "bénin\\x")
    assert d.ContributingEquipmentSequence[0].PurposeOfReferenceCodeSequence[0].CodeValue == "109100"
    uids |= {d.SOPInstanceUID, d.SeriesInstanceUID, d.StudyInstanceUID}
assert len(uids) == 24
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

func TestDCMTKShowsBlackToWhiteAndMakesADirectory(t *testing.T) {
	if _, err := exec.LookPath("dcmmkdir"); err != nil {
		t.Skip("install dcmtk to run this test")
	}
	folder := writeExamples(t)
	dcmtk := func(args ...string) []byte {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = folder
		output, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v", args, err)
		}
		return output
	}
	directory := []string{"dcmmkdir", "--abort-inconsist-file"}
	for name, m := range examples() {
		args := []string{"dcm2pnm", "--write-raw-pnm", name}
		if m.C == 1 {
			args = append(args, "--use-window", "1")
		}
		shown := dcmtk(args...)
		row := shown[len(shown)-3*m.C:]
		middle := name == "pet" || row[m.C] >= 126 && row[m.C] <= 129 // DCMTK rounds rescaled values to whole numbers
		if row[0] > 1 || !middle || row[2*m.C] < 254 {
			t.Errorf("%s is shown as %v", name, row)
		}
		directory = append(directory, fmt.Sprint("IM", len(directory))) // a DICOMDIR takes only such names
		if err := os.Link(filepath.Join(folder, name), filepath.Join(folder, directory[len(directory)-1])); err != nil {
			t.Fatal(err)
		}
	}
	dcmtk(directory...)
}
