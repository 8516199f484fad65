package draft

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/preflight"
)

// The values of Options.ScoreOn.
const scoreOnTest, scoreOnHeldOut = "test", "held-out"

// useTestImages chooses the settings again if the folder has private test images that a run can score.
// The choice becomes public, so the owner must make it where a few units or one bad file would.
func (d *draft) useTestImages() error {
	if d.Public || d.ScoreOn == scoreOnHeldOut || d.Proposal && d.grouped() { // whose score would not be parallel
		return nil
	}
	spec, err := d.parse()
	if err != nil {
		return err
	}
	declared, room := d.ScoreOn == scoreOnTest, runplan.Headroom*d.nominal
	most := min(d.found.TestImages, room)
	if declared {
		most = room
	}
	if a := d.found.Annotations; d.found.TestImages == 0 || a != nil && a.Unscored || spec.Data.Kind == config.KindFolder && !spec.Data.Split.HasTest() || !d.scoresTestUnits(most) {
		if declared {
			return terminal.Usage(problem.UnclearScore.New("--score-on test needs labelled test images, and a run that is large enough for a score: leave the flag out"))
		}
		return nil
	}
	marked := 0
	d.testUnits, marked, err = d.countTestUnits(spec.Data)
	switch {
	case err != nil:
		return terminal.Usage(problem.UnclearScore.Errorf("the score cannot use the folder's test images; correct them, or say --score-on held-out: %s", inputs.ForOwner(err)))
	case declared:
		d.testUnits = room
	case d.scoresTestUnits(d.testUnits) != d.scoresTestUnits(d.testUnits-maxFew), d.found.Annotations != nil && marked <= maxFew:
		return terminal.Usage(problem.UnclearScore.Errorf("%s: settings are published without noise, and a few %ss decide whether the score reads the folder's test images: say --score-on test or --score-on held-out", d.found.Folder, d.unitName()))
	}
	return d.chooseSettings()
}

// aboutTrainedTestImages returns a note if the score should read held-out units after all, since too many test images
// are copies of training images.
func (d *draft) aboutTrainedTestImages(train dataset.Dataset) (note, _ error) {
	if !d.settings.ScoresTestImages() || !d.settings.Score.Parallel || d.ScoreOn == scoreOnTest || d.skips(config.CheckCopies) {
		return nil, nil
	}
	copies := dataset.CountAmong(d.testImages, train)
	found := fmt.Sprintf("the training images have copies of %s, which a score on these would leave out of both", terminal.Count(copies, "test image"))
	switch {
	case preflight.ManyLeftOut(copies, train.Len()):
		return problem.Aside.New(found + ", so the score reads a held-out part of the training images instead"), nil
	case preflight.ManyLeftOut(copies+maxFew, train.Len()):
		return nil, terminal.Usage(problem.UnclearScore.Errorf("%s: %s. Settings are published without noise, and a few images decide "+
			"whether that is too many: say --score-on held-out", d.found.Folder, found))
	}
	return nil, nil
}

// scoresTestUnits reports whether the score would read a test split of n units.
func (d *draft) scoresTestUnits(n int) bool {
	trial := *d
	trial.testUnits = n
	return trial.chooseSettings() == nil && trial.settings.ScoresTestImages()
}

// countTestUnits also counts those that have regions.
func (d *draft) countTestUnits(data config.Data) (all, marked int, _ error) {
	images, err := inputs.Reader{Kept: d.Known.Kept, Read: d.Known.Read}.Test(data, d.found.Folder)
	if err != nil {
		return 0, 0, err
	}
	d.testImages = images
	units, err := inputs.Units(data, d.found.Folder, images)
	if err != nil {
		return 0, 0, err
	}
	for unit, of := 0, dataset.AnnotationsOf(images); of != nil && unit < units.Len(); unit++ {
		if slices.ContainsFunc(units.Images(unit), func(i uint32) bool { return len(of(int(i)).Objects) > 0 }) {
			marked++
		}
	}
	return units.Len(), marked, nil
}
