// Package page is what people look at while a run or a cluster is at work: one read-only page,
// made whole by the server, that asks for nothing from elsewhere. What it shows is what progress,
// metrics and logs tell, too: released values, settings, names and counts.
package page

import (
	"github.com/dploda/dploda/internal/system/watch"
)

// View is all that a page shows at one moment. Its fields are listed in internal/lint/outlets.
type View struct {
	Name    string   // of the run, or of the cluster
	Cluster bool     // or a run on this machine
	Trouble []string // sentences on what asks for a person, the most urgent first
	Run     *Run     // the one that is looked at; nil without one
	Jobs    []Job    // of a cluster
	Domains []Domain
	// Coordinators and Workers are a cluster's.
	Coordinators, Workers []Node
	Log                   []LogLine // the end of it
	Final                 bool      // nothing of it changes any more
}

// Run is a run, or a job of a cluster, at work or at its end.
type Run struct {
	Name     string
	State    string // one of the words of a job's state
	Text     string // how it ended
	TestMode bool   // nothing of it is private
	NoBudget bool   // it reads no private images
	// Epsilon is what the ledger was charged; nil before the first charge.
	Epsilon       *float64
	Budget, Delta float64
	Reserve       string // in words: charges lost, and how many more may be
	Stages        []Stage
	Progress      watch.Progress // of what is under way
	Workers       int            // that were ready at the last step
	Points        []Point        // the curves
	Samples       []Samples
	Notes         []LogLine // what was said on the way, the last first
}

// The states of a run; a job's are the same words.
const (
	Running  = "running"
	Complete = "complete"
	Failed   = "failed"
	Stopped  = "stopped"
)

// Stage is one part of a run.
type Stage struct {
	Name  string
	Place string // done, now or next
}

// Samples are the first synthetic images of a class, side by side.
type Samples struct {
	Class   string
	Picture []byte // PNG
	Images  int
}

// Job is a cluster's job in a line.
type Job struct {
	ID, Name, Kind, State string
	Position              int // in the queue, from 1
	By, Text              string
	Submitted             int64    // Unix seconds
	Epsilon               *float64 // spent; nil where nothing is charged, or not yet
	Budget                float64
}

// Domain is a data domain's budget.
type Domain struct {
	Name, Unit    string
	Budget, Delta float64
	Spent         string // in words
	Share         float64
	Runs          int
	Overdrawn     bool
}

// Node is a coordinator or a worker.
type Node struct {
	Name, State, Text string
	Version           string // of its program; empty if it has not told
	Wrong             bool
}

// LogLine is a line of a log, taken apart where it is one of package slog's.
type LogLine struct {
	Time, Level, Text string
}
