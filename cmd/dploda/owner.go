package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/watch"
)

// ownerNotesVariable, set to stderr, prints the notes that name private files even where standard
// error is no terminal.
const ownerNotesVariable = "DPLODA_OWNER_NOTES"

// ownerNotes delivers what only the owner of the images may read. Notebooks, Slurm and systemd save
// standard error, so unless it is a terminal the notes go to a file.
type ownerNotes struct {
	cmd       *cobra.Command
	observer  watch.Observer // newObserver's: beside it, a bar would erase lines
	asJSON    bool
	print     bool
	folder    string // of the run; "": the command has none
	announced bool
}

func newOwnerNotes(cmd *cobra.Command, asJSON bool, observer watch.Observer, data config.Data, folder string) *ownerNotes {
	return &ownerNotes{cmd: cmd, observer: observer, asJSON: asJSON, print: data.Public || ownerReadsStderr(), folder: folder}
}

func ownerReadsStderr() bool {
	return term.IsTerminal(int(os.Stderr.Fd())) || os.Getenv(ownerNotesVariable) == "stderr"
}

// notShown stands in for notes that have neither a terminal nor a file.
const notShown = "shown only at a terminal, or with " + ownerNotesVariable + "=stderr"

func (n *ownerNotes) tell(text string) {
	switch {
	case n.print && n.asJSON:
		l := &jsonLines{out: os.Stderr}
		l.write(map[string]string{"event": "owner", "text": terminal.OwnersEyes + text})
	case n.print:
		n.observer.Note(terminal.OwnersEyes + text)
	default:
		if where := n.save(text); !n.announced {
			n.announced = true
			n.observer.Note("notes for the owner of the images are " + where)
		}
	}
}

// save writes a note to the file, and says where it can be read.
func (n *ownerNotes) save(text string) (where string) {
	if n.folder == "" {
		return notShown
	}
	path, err := owner.Append(filepath.Join(n.folder, "private"), text)
	if err != nil {
		return fmt.Sprintf("%s (%v)", notShown, err)
	}
	return "in " + path
}

// redact saves the details of a refusal that may not be printed, and returns its summary.
func (n *ownerNotes) redact(err error) error {
	var private *owner.Error
	if n.print || !errors.As(err, &private) {
		return err
	}
	var problems problem.List
	errors.As(err, &problems)
	where := n.save(private.Detail + flagsOf(n.cmd, problems))
	text := fmt.Sprintf("%s\nThe details, for the owner of the images, are %s", terminal.Harmless(private.Summary), where)
	if problems == nil {
		return summary{text, problem.Redact(err)}
	}
	return summary{text, problems.Redacted()}
}

// summary is a refusal without its private details.
type summary struct {
	text  string
	cause error
}

func (s summary) Error() string { return s.text }
func (s summary) Unwrap() error { return s.cause }
