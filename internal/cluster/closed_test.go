package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/persons"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/privacy"
)

// The coordinator that leads afterwards is another one, which has the released steps only as a follower.
func TestAJobWhoseRunWasClosedGivesAModelWithoutItsImages(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	s.coordinator("c2", nil)
	s.register()
	const planned = 2000
	images := s.images(20)
	j := s.submit(images, absolute(t, testBase), planned)
	id := j.Job.String()
	first := s.worker("w1", images)
	s.eventually("steps are released", func() bool {
		p := s.status().Job
		return p != nil && p.Stage == "finetune" && p.Done >= 3
	})
	must(s.client.Stop(t.Context(), id))
	s.eventually("the job is stopped", func() bool { return s.job(j.Job).State.Ended() })
	s.eventually("the run is closed", func() bool { return s.client.CloseRun(t.Context(), id) == nil })
	closed := must(s.client.Ledger(t.Context()))
	if err := os.RemoveAll(images); err != nil {
		t.Fatal(err)
	}
	s.eventually("c2 leads", func() bool {
		_ = s.client.TransferLeadership(t.Context(), s.awaitID("c2")) // the status tells
		return s.status().Leader == "c2"
	})
	first.stop()
	s.worker("w1", images) // which holds no image in its memory
	must(s.client.Start(t.Context(), id))
	s.eventually("the job is started", func() bool { return s.job(j.Job).State != jobs.StoppedAt })

	share := s.results(j)
	after := must(s.client.Ledger(t.Context()))
	if len(must(ledger.Import(after))) != len(must(ledger.Import(closed)))+1 {
		t.Error("the ledger has gained more than the list of the share's files")
	}
	exported := filepath.Join(t.TempDir(), "ledger")
	if err := os.WriteFile(exported, after, 0o600); err != nil {
		t.Fatal(err)
	}
	must(privacy.Verify(filepath.Join(share, "privacy.json"), exported))
	report := must(retrain.ReadReport(share))
	if report.Steps < 3 || report.StepsPlanned != planned || report.SyntheticImages != 4 {
		t.Error(report.Summary("run"))
	}
}

func TestAJobThatLacksAnImageGoesOnOnceThatIsWithdrawn(t *testing.T) {
	testtier.Need(t, "runs a job on a cluster")
	t.Parallel()
	s := newTestSite(t)
	_, c1 := s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	s.coordinator("c2", nil)
	s.register()
	images := s.images(20)
	j := s.submit(images, absolute(t, testBase), 2000)
	id := j.Job.String()
	events := func() [][]byte { return must(ledger.Import(must(s.client.Ledger(t.Context())))) }
	goesOn := func(beyond int) int {
		s.eventually("steps are released", func() bool {
			if now := s.job(j.Job); now.State == jobs.FailedEnd {
				t.Fatal(now.Text)
			}
			p := s.status().Job
			return p != nil && p.Stage == "finetune" && p.Done > beyond+1
		})
		must(s.client.Stop(t.Context(), id))
		s.eventually("the job is stopped", func() bool { return s.job(j.Job).State.Ended() })
		return must(ledger.Verify(events())).Runs[0].Phases[0].Commits
	}
	withdraw := func(file string) {
		name := must(ledger.Verify(events())).Domains[0].Register.Domain
		p := must(statedir.LookUp(events(), c1.State, statedir.Query{Domain: name, Images: []string{file}}))
		err := p.Withdraw(persons.Consent{}, func(w tags.Withdrawal) error { return s.client.WithdrawPerson(t.Context(), w) })
		if err != nil || len(p.Runs) != 1 {
			t.Fatal(p.Text(), err)
		}
	}
	s.worker("w1", images)
	released := goesOn(0)

	erased := filepath.Join(t.TempDir(), "erased.png")
	if err := os.Rename(filepath.Join(images, "train/dark/3.png"), erased); err != nil {
		t.Fatal(err)
	}
	must(s.client.Start(t.Context(), id))
	s.eventually("the job fails", func() bool { return s.job(j.Job).State == jobs.FailedEnd })
	withdraw(erased)
	must(s.client.Start(t.Context(), id))
	released = goesOn(released)

	withdraw(filepath.Join(images, "train/dark/4.png")) // which stays in the folder, and in the worker's memory
	s.eventually("c2 leads", func() bool {
		_ = s.client.TransferLeadership(t.Context(), s.awaitID("c2")) // the status tells
		return s.status().Leader == "c2"
	})
	must(s.client.Start(t.Context(), id))
	released = goesOn(released)

	// A job that runs reads its images anew by itself, for no step is charged until it has.
	must(s.client.Start(t.Context(), id))
	s.eventually("the job runs", func() bool {
		p := s.status().Job
		return p != nil && p.Stage == "finetune" && p.Done > released+1
	})
	withdraw(filepath.Join(images, "train/dark/5.png"))
	goesOn(must(ledger.Verify(events())).Runs[0].Phases[0].Commits + 1)
}

func TestANewWorkerJoinsAJobWhoseFolderHasGrownMeanwhile(t *testing.T) {
	testtier.Need(t, "runs a job on a cluster")
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	s.register()
	images, others := s.images(20), s.images(21)
	s.submit(images, absolute(t, testBase), 2000)
	released := func() int {
		if p := s.status().Job; p != nil && p.Stage == "finetune" {
			return p.Done
		}
		return 0
	}
	first := s.worker("w1", images)
	s.eventually("steps are released", func() bool { return released() > 0 })
	first.stop()
	if err := os.Rename(filepath.Join(others, "train/bright/0.png"), filepath.Join(images, "train/bright/00.png")); err != nil {
		t.Fatal(err)
	}
	before := released()
	s.worker("w2", images)
	s.eventually("more steps are released", func() bool { return released() > before+2 })
}

func TestAJobGoesOnOnceItsFolderIsMendedThoughItHasGrown(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	s.register()
	images, others := s.images(20), s.images(21)
	j := s.submit(images, absolute(t, testBase), 2000)
	id, released := j.Job.String(), 0
	goesOn := func() {
		s.eventually("steps are released", func() bool {
			if now := s.job(j.Job); now.State == jobs.FailedEnd {
				t.Fatal(now.Text)
			}
			p := s.status().Job
			return p != nil && p.Stage == "finetune" && p.Done > released+1
		})
		must(s.client.Stop(t.Context(), id))
		s.eventually("the job is stopped", func() bool { return s.job(j.Job).State.Ended() })
		released = must(ledger.Verify(must(ledger.Import(must(s.client.Ledger(t.Context())))))).Runs[0].Phases[0].Commits
	}
	move := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	first := s.worker("w1", images)
	goesOn()

	erased, aside := filepath.Join(images, "train/dark/3.png"), filepath.Join(others, "aside")
	move(erased, aside)
	must(s.client.Start(t.Context(), id))
	s.eventually("the job fails", func() bool { return s.job(j.Job).State == jobs.FailedEnd })

	move(aside, erased)
	move(filepath.Join(others, "train/bright/0.png"), filepath.Join(images, "train/bright/00.png"))
	first.stop()
	s.worker("w1", images) // which reads the grown folder
	must(s.client.Start(t.Context(), id))
	goesOn()
}
