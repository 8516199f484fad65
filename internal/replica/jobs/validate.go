package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of one entry. They bound what the state can grow by.
const (
	MaxConfig = 256 << 10 // bytes of a resolved config
	MaxFiles  = 4096      // of one StageDone
	maxName   = 64        // bytes; of stages and phases too
	maxText   = 1000      // bytes of a sentence
	maxPath   = 300       // bytes of a file's path in a run folder
	maxFolder = 4096      // bytes of the data folder's path
)

func (e Submit) validate() error {
	switch {
	case e.Job == ID{}:
		return errors.New("a job needs an id")
	case !validName(e.Name):
		return checkName("a job", e.Name)
	case e.Kind != Run && e.Kind != Pretrain && !e.Kind.PostProcesses():
		return fmt.Errorf("a job of the kind %q: it is %q, %q, %q or %q", e.Kind, Run, Pretrain, Sample, Retrain)
	case e.Kind.PostProcesses() && (e.Data != "" || e.TestSeed != nil):
		return fmt.Errorf("job %s reads released files alone: it takes no data folder and no test seed", e.Name)
	case e.Kind == Pretrain && !e.Public:
		return fmt.Errorf("job %s is a pre-training, which adds no noise, and its images are not declared public (data.public)", e.Name)
	case e.Kind == Pretrain && e.TestSeed != nil:
		return fmt.Errorf("job %s is a pre-training, whose draws follow from its config's seed: it takes no test seed", e.Name)
	case len(e.Data) > maxFolder || !plainText(e.Data):
		return fmt.Errorf("the data folder of job %s is not the path of a folder", e.Name)
	}
	return cmp.Or(checkNode("an operator", e.By), checkConfig(e.Name, e.Config), checkTime(e.Time))
}

func checkConfig(job, config string) error {
	switch {
	case config == "":
		return fmt.Errorf("job %s has no config", job)
	case len(config) > MaxConfig:
		return fmt.Errorf("the config of job %s has %d bytes, %d are allowed", job, len(config), MaxConfig)
	case !utf8.ValidString(config) || strings.ContainsRune(config, 0):
		return fmt.Errorf("the config of job %s is not text", job)
	}
	return nil
}

func (e Begin) validate() error { return checkJob(e.Job) }

func (e StageDone) validate() error {
	if err := cmp.Or(checkJob(e.Job), checkName("a stage", e.Stage)); err != nil {
		return err
	}
	if len(e.Files) > MaxFiles {
		return fmt.Errorf("stage %s names %d files at once, %d are allowed; name them in several entries", e.Stage, len(e.Files), MaxFiles)
	}
	if e.Files == nil {
		return fmt.Errorf("stage %s has no list of files", e.Stage)
	}
	return checkFiles(e.Files)
}

func checkFiles(files []File) error {
	for i, f := range files {
		switch {
		case !validPath(f.Path):
			return fmt.Errorf("%q is not the path of a file in a run folder", f.Path)
		case inPrivate(f.Path):
			return fmt.Errorf("%s is private, and no part of the cluster's log", f.Path)
		case f.Size < 0:
			return fmt.Errorf("file %s has a negative size", f.Path)
		case i > 0 && files[i-1].Path >= f.Path:
			return fmt.Errorf("file %s is out of order, or named twice", f.Path)
		}
	}
	return nil
}

func (e NameCheckpoint) validate() error { return cmp.Or(checkJob(e.Job), e.Checkpoint.check()) }

func (c Checkpoint) check() error {
	switch {
	case !validName(c.Phase):
		return checkName("a phase", c.Phase)
	case c.Charges != 0 && c.Charges < c.Commits:
		return fmt.Errorf("a checkpoint of phase %s with fewer charges than commits", c.Phase)
	case c.Size < 0:
		return fmt.Errorf("a checkpoint of phase %s with a negative size", c.Phase)
	}
	return nil
}

// checkCharges: a pre-training is charged nothing, and every commit of a run was
// charged.
func (j *Job) checkCharges(c Checkpoint) error {
	switch {
	case j.Kind == Pretrain && c.Charges != 0:
		return fmt.Errorf("a checkpoint of pre-training %s with charges", j.Job.Short())
	case j.Kind != Pretrain && c.Charges < c.Commits:
		return fmt.Errorf("a checkpoint of phase %s with fewer charges than commits", c.Phase)
	}
	return nil
}

func (e Finish) validate() error {
	if err := checkJob(e.Job); err != nil {
		return err
	}
	if e.Outcome != Complete && e.Outcome != Failed && e.Outcome != Stopped {
		return fmt.Errorf("a job ends %s, %s or %s, not %q", Complete, Failed, Stopped, e.Outcome)
	}
	return checkText(e.Text)
}

func (e StopJob) validate() error  { return checkJob(e.Job) }
func (e StartJob) validate() error { return checkJob(e.Job) }

func (e AddToken) validate() error {
	switch {
	case e.Worker != "" && !validNode(e.Worker):
		return checkNode("a worker", e.Worker)
	case !validNode(e.By):
		return checkNode("an operator", e.By)
	case e.Expires <= e.Time:
		return errors.New("a token that expires before it is made")
	case e.Expires > e.Time+MaxTokenLife:
		return fmt.Errorf("a token may be valid for %d days, not longer", MaxTokenLife/day)
	}
	return checkTime(e.Time)
}

func (e UseToken) validate() error {
	if err := checkNode("a worker", e.Worker); err != nil {
		return err
	}
	if e.Key == (Hash{}) {
		return fmt.Errorf("worker %s has no key", e.Worker)
	}
	return checkTime(e.Time)
}

func (e Meet) validate() error { return checkNode("a worker", e.Worker) }

func (e Evict) validate() error { return cmp.Or(checkNode("a worker", e.Worker), checkText(e.Reason)) }

func (e Readmit) validate() error { return checkNode("a worker", e.Worker) }

func checkJob(id ID) error {
	if id == (ID{}) {
		return errors.New("an entry names no job")
	}
	return nil
}

// The times that a clock may show; a later one is no clock's.
const lastTime = 1 << 40

func checkTime(t int64) error {
	if t <= 0 || t > lastTime {
		return errors.New("an entry's time is not one that a clock shows")
	}
	return nil
}

func checkText(s string) error {
	if s == "" || len(s) > maxText || !plainText(s) {
		return fmt.Errorf("a sentence for people must have 1 to %d bytes of plain text", maxText)
	}
	return nil
}

// plainText reports whether s is one line of text, which may be shown on a
// terminal.
func plainText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

// validName is the rule of names of runs in a config file, stages and phases.
func validName(s string) bool { return validNode(strings.ReplaceAll(s, ".", "_")) }

// validNode is certs' rule: a node's name is one token of a subject.
func validNode(s string) bool {
	for _, c := range []byte(s) {
		if !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '_') {
			return false
		}
	}
	return 1 <= len(s) && len(s) <= maxName
}

func checkName(what, name string) error {
	if !validName(name) {
		return fmt.Errorf("%q cannot name %s: use 1 to %d letters, digits, '.', '-' or '_'", name, what, maxName)
	}
	return nil
}

func checkNode(what, name string) error {
	if !validNode(name) {
		return fmt.Errorf("%q cannot name %s: use 1 to %d letters, digits, '-' or '_'", name, what, maxName)
	}
	return nil
}

// validPath reports whether p names a file below a folder, in the one way that
// there is.
func validPath(p string) bool {
	return p != "" && len(p) <= maxPath && plainText(p) && !strings.ContainsRune(p, '\\') &&
		path.Clean(p) == p && p != "." && p != ".." && p[0] != '/' && !strings.HasPrefix(p, "../")
}

func inPrivate(p string) bool {
	first, _, _ := strings.Cut(p, "/")
	return strings.EqualFold(first, "private")
}
