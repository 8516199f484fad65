package inputs

import (
	"bytes"
	"errors"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

func TestASitesImagesKeepTheirUnits(t *testing.T) {
	var file bytes.Buffer
	dir := t.TempDir()
	err := errors.Join(png.Encode(&file, image.NewGray(image.Rect(0, 0, 8, 8))), os.Mkdir(filepath.Join(dir, "cyst"), 0o700))
	for _, name := range []string{"ana_1.png", "ana_2.png", "bo_1.png"} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, "cyst", name), file.Bytes(), 0o600))
	}
	spec := &config.RunSpec{
		Data:  config.Data{Kind: config.KindFolder, ClassNames: []string{"cyst"}, UnitPattern: "UNIT_*"},
		Sites: &config.Sites{Classes: []string{"tumor", "cyst"}},
	}
	own, notRead := Train(spec.Data, dir)
	if err := errors.Join(err, notRead); err != nil {
		t.Fatal(err)
	}
	if units, err := (Reader{}).Units(spec.Data, dir, AsJoint(spec, own)); err != nil || units.Len() != 2 {
		t.Errorf("not two units: %v", err)
	}
}
