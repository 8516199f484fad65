package results

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestOnlyTheOwnerIsToldHowLongAPrivateRunTook(t *testing.T) {
	for _, public := range []bool{false, true} {
		r, s := hostileReport(t, public)
		r.History = &History{Took: 432 * time.Second}
		page, err1 := r.HTML(s, nil)
		file, err2 := r.JSON()
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(page, []byte("7m12s")) != public || bytes.Contains(file, []byte("432")) || !strings.Contains(r.Summary("run"), "7m12s") {
			t.Errorf("declared public %v:\n%s\n%s", public, file, r.Summary("run"))
		}
	}
}

func TestSurvived(t *testing.T) {
	h := History{Elections: 2, WorkersLost: 1, ChargesLost: 1}
	if got, want := h.Survived(), "2 elections of a new leading coordinator; at least 1 lost worker; 1 charged step lost in a crash, which ε includes"; got != want {
		t.Error(got)
	}
}

func TestAStopLeavesNoTraceInAPrivateShare(t *testing.T) {
	files := func(stop func(*Report)) string {
		r, s := hostileReport(t, false)
		r.History = new(History)
		stop(r)
		shared := r.WithoutStops()
		page, err := shared.HTML(s, nil)
		if err != nil {
			t.Fatal(err)
		}
		file, err := shared.JSON()
		if err != nil {
			t.Fatal(err)
		}
		return string(page) + string(file)
	}
	killed := files(func(r *Report) {
		r.History = &History{Resumed: 1, Elections: 1, WorkersLost: 1}
		r.Seconds = nil
		r.SamplesPerSec = 0
	})
	if killed != files(func(*Report) {}) || strings.Contains(killed, "No crash") {
		t.Error(killed)
	}
}
