package results

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/phase/section"
)

func TestTheScoreComesFirstWithChanceAndAdvice(t *testing.T) {
	for right, poor := range map[float64]bool{140: true, 420: false} {
		s := section.NewScore(right, 500-right, 5)
		s.Chance = 0.125
		lines := strings.Split((&Report{Name: "cells", Score: s}).Summary("run"), "\n")
		if !strings.HasSuffix(lines[1], "from noisy counts; always answering the same class gives 12.5 % if the classes are equally large, and more otherwise") || strings.Contains(lines[2], "The accuracy of the synthetic-trained classifier is poor") != poor {
			t.Errorf("with %v of 500 right:\n%s", right, strings.Join(lines, "\n"))
		}
	}
}

func TestAccuracyOnSyntheticImagesIsNoResult(t *testing.T) {
	r, s := hostileReport(t, false)
	r.Score, r.Labels, r.Segmentation = nil, nil, nil
	page, err := r.HTML(s, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{r.Summary("run"), string(page)} {
		if !strings.Contains(strings.ToLower(text), "nothing was measured") || strings.Contains(text, section.Percent(r.Classifiers[0].HeldOut.Right)) {
			t.Error(text)
		}
	}
}

func TestTheReportNamesAShortPhase(t *testing.T) {
	r := &Report{Score: section.NewScore(50, 50, 1), EndedShort: []ShortPhase{{"mixture", 6, 11}}}
	r.Score.Chance = 0.5
	page, err := r.HTML(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{r.Summary("run"), string(page)} {
		if !strings.Contains(text, "6 of 11 steps") || !strings.Contains(text, "phase mixture") || strings.Contains(text, "more images a class") {
			t.Error(text)
		}
	}
}

func TestAdviceNamesWhatIsFreeFirst(t *testing.T) {
	for want, c := range map[string]Classifier{
		"dploda retrain --run run/a --n 20000":   {TrainedImages: 900, Epochs: 80, Fit: new(1.0)},
		"dploda retrain --run run/a --epochs 22": {TrainedImages: 18_000, Epochs: 1},
		"the images are the likely cause":        {TrainedImages: 18_000, Epochs: 20, Fit: new(0.99)},
	} {
		r := &Report{Score: section.NewScore(50, 50, 1), SyntheticImages: c.TrainedImages / 9 * 10, Classifiers: []*Classifier{&c}}
		r.Score.Chance = 0.5
		text := r.Summary("run/a")
		if free, costly := strings.Index(text, want), strings.Index(text, "costs ε again"); free < 0 || costly < free {
			t.Errorf("want %q first:\n%s", want, text)
		}
		if r.Direct = true; strings.Contains(r.Summary("run/a"), "dploda retrain") {
			t.Error("a run without images is told to train on them")
		}
	}
}

func TestThePrivateClassifierTellsWhereAPoorResultComesFrom(t *testing.T) {
	for right, want := range map[float64]string{90: "is 30 points better", 62: "lies before the synthetic images"} {
		r := &Report{Score: section.NewScore(60, 40, 3), SyntheticImages: 2000, Classifiers: []*Classifier{{TrainedImages: 1800, Epochs: 80}}}
		r.Score.Private = section.NewScore(right, 100-right, 3)
		r.Score.Chance, r.Score.Private.Chance = 0.5, 0.5
		page, err := r.HTML(nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{r.Summary("run"), string(page)} {
			if !strings.Contains(text, want) || !strings.Contains(text, section.Percent(right/100)) {
				t.Errorf("want %q and both scores in:\n%s", want, text)
			}
		}
	}
}

func TestRetrainingIsAdvisedWithItsTime(t *testing.T) {
	for speed, want := range map[float64]string{0.55: "about 10 hours", 20: "about 17 minutes", 0: "10 times as long"} {
		r := &Report{Score: section.NewScore(50, 50, 1), SyntheticImages: 2000, SamplesPerSec: speed, Classifiers: []*Classifier{{TrainedImages: 1800, Epochs: 80}}}
		if r.Score.Chance = 0.5; !strings.Contains(r.Advice(), want) {
			t.Errorf("want %q in: %s", want, r.Advice())
		}
	}
}

func TestAnAccuracyClearOfTheMajorityShowsLearning(t *testing.T) {
	for right, doubted := range map[float64]bool{100: false, 80: true, 62: true} {
		s := section.NewScore(right, 100-right, 10)
		s.ByClass = &ScoreByClass{Measured: 1, MajorityAccuracy: new(0.62), Classes: make([]NoisyRecall, 2)}
		if strings.Contains(s.Advice("it"), "does not show") != doubted {
			t.Errorf("%s: %q", s.Sentence(), s.Advice("it"))
		}
	}
}
