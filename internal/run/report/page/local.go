package page

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/network/loopback"
	"github.com/dploda/dploda/pipeline/results"
)

// Local is the page of a run on this machine, served by the run's own process until that ends.
type Local struct {
	*Tracker
	door   *loopback.Door
	ledger Ledger
	steady *Steady
	ended  chan struct{}
	after  func(time.Duration) <-chan time.Time // tests replace time.After

	mu      sync.Mutex
	view    ledger.View
	last    []byte        // the page once the run is over
	waiting int           // browsers that wait for the end, and then for the last page
	served  chan struct{} // closed when they have it
}

// lastLook is how long a run that is over waits for the browsers that are to show its last page.
const lastLook = 3 * time.Second

// Serve serves the page of what a tracker follows.
func Serve(address string, t *Tracker) (*Local, error) {
	l := &Local{Tracker: t, after: time.After, ended: make(chan struct{}), served: make(chan struct{})}
	l.steady = NewSteady(func(_ string, at time.Time) ([]byte, error) {
		v, err := l.look()
		if err != nil {
			return nil, err
		}
		return v.HTML(at)
	})
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", l.page)
	mux.HandleFunc("GET /end", l.end)
	var err error
	l.door, err = loopback.Open(address, mux)
	return l, err
}

// Address is what a person opens; see loopback.Door.
func (l *Local) Address() string { return l.door.Address() }

// Spent takes in what the ledger has.
func (l *Local) Spent(view ledger.View) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.view = view
}

func (l *Local) look() (v View, err error) {
	l.mu.Lock()
	view := l.view
	l.mu.Unlock()
	if v.Run, err = l.Look(); err != nil {
		return v, err
	}
	v.Name, v.Log = v.Run.Name, l.Log()
	v.Domains, err = l.ledger.Domains(view)
	return v, err
}

func (l *Local) page(w http.ResponseWriter, _ *http.Request) {
	l.mu.Lock()
	content := l.last
	if content != nil && l.waiting > 0 {
		if l.waiting--; l.waiting == 0 {
			defer close(l.served)
		}
	}
	l.mu.Unlock()
	var err error
	if content == nil {
		content, err = l.steady.Get("")
	}
	Answer(w, content, err)
}

// Answer writes a page, or why it could not be made.
func Answer(w http.ResponseWriter, page []byte, err error) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if err != nil {
		w.WriteHeader(http.StatusInternalServerError)
		page = Plain(err.Error())
	}
	_, _ = w.Write(page) // a browser that went away needs no answer
}

// end answers once the run is over, with status 200; with 204 who should ask again.
func (l *Local) end(w http.ResponseWriter, r *http.Request) {
	if !l.wait(1) {
		return
	}
	select {
	case <-l.ended:
		return // the browser asks for the last page now
	case <-l.after(loopback.HoldTime):
		w.WriteHeader(http.StatusNoContent)
	case <-r.Context().Done():
	}
	l.wait(-1)
}

// wait counts the browsers that wait for the end, until it has come.
func (l *Local) wait(more int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last != nil {
		return false
	}
	l.waiting += more
	return true
}

// Close ends the page. The browsers that wait for the run's end are shown its report first, or
// that it has none: state is the run's, in the words of a job's.
func (l *Local) Close(state string) {
	last := l.lastPage(state)
	l.mu.Lock()
	l.last = last
	waiting := l.waiting > 0
	l.mu.Unlock()
	close(l.ended)
	if waiting {
		select {
		case <-l.served:
		case <-l.after(lastLook):
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = l.door.Close(ctx) // the process ends, and the port with it
}

// lastPage is the run's report if there is one, else what is known, for good.
func (l *Local) lastPage(state string) []byte {
	if state == Complete {
		if content, err := os.ReadFile(filepath.Join(l.folder, "share", results.PageFile)); err == nil {
			return content
		}
	}
	v, err := l.look()
	if err != nil {
		return Plain(err.Error())
	}
	v.Final = true
	v.Run.State, v.Run.Text = state, "The run has ended without its report. The terminal where it was started says why, and the same command goes on from the last checkpoint."
	if v.Run.NoBudget { // it has no report
		v.Run.Text = "The sampling has ended. The terminal where it was started has its summary."
		if state == Complete {
			if s, err := results.ReadSampled(filepath.Join(l.folder, results.SampledFile)); err == nil && s.Complete {
				v.Run.Text = "The sampling has ended with " + s.Origins().String() + "."
			}
		}
	}
	content, err := v.HTML(time.Now())
	if err != nil {
		return Plain(err.Error())
	}
	return content
}
