package runner

import (
	"fmt"
	"os"

	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// writeCard writes the share's README. For a run with images, it also makes share/ a diffusers pipeline. s is nil in a
// direct run, and the statement in test mode.
func writeCard(w workspace, s *samples, rep *results.Report, statement *privacy.Statement) error {
	contents, err := describeContents(w, rep, statement)
	if err != nil {
		return err
	}
	if s == nil {
		return contents.WriteDirectCard(w.folder.Share(), rep.Name)
	}
	m := s.model
	pipeline, err := sampling.AddPipeline(w.folder.Share(), m.Generator, &m.recipe)
	if err != nil {
		return err
	}
	card := results.DatasetCard{
		Run:          rep.Name,
		Share:        contents,
		Pipeline:     pipeline,
		TestMode:     rep.TestMode,
		Classes:      w.Classes,
		Prompts:      m.Adapter.Spec.Prompts,
		Label:        m.Class,
		Origins:      rep.Origins(),
		Public:       rep.PublicImages,
		Notes:        append(m.Notes(), rep.Labels.Warnings()...),
		Sequences:    s.sequences,
		Metadata:     m.Metadata(),
		Regions:      w.Regions,
		Proportional: m.Metadata() != nil,
	}
	return card.Write(w.folder.Share())
}

// describeContents says which classifiers the share has, and what is guaranteed.
func describeContents(w workspace, rep *results.Report, statement *privacy.Statement) (*results.Contents, error) {
	c := new(results.Contents)
	if statement != nil {
		c.Guarantee = fmt.Sprintf("The run is (ε, δ)-differentially private with **ε = %s** at **δ = %g**. %s",
			privacy.Up(statement.EpsilonGranted), statement.Delta, statement.UnitInWords())
		if len(statement.EarlierAdapters) > 0 {
			c.Guarantee += " The ε of earlier runs, on whose models this one is built, adds to that."
		}
	}
	score := ""
	if rep.Score != nil && w.ScoresClassifier() {
		score = rep.Score.Sentence()
	}
	if rep.Direct {
		content, err := os.ReadFile(w.folder.Share(results.ClassifierFile))
		if err != nil {
			return nil, err
		}
		_, otherKind := linearmodel.Decode(content)
		c.Direct = &results.DirectClassifier{File: results.ClassifierFile, Linear: otherKind == nil, Score: score}
		return c, nil
	}
	c.SyntheticTrained = disk.Exists(w.folder.Share(results.ClassifierFile))
	c.SyntheticScore = score
	if disk.Exists(w.folder.Share(linearmodel.File)) {
		c.Direct = &results.DirectClassifier{File: linearmodel.File, Linear: true}
		if rep.Score != nil && rep.Score.Private != nil {
			c.Direct.Score = rep.Score.Private.Sentence()
		}
	}
	return c, nil
}
