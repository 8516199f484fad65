package cluster

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// diskSymptoms are how a bad disk shows in the notes on its coordinator, the most telling first.
// Notes are compared as text because those of other coordinators come as text.
var diskSymptoms = []string{
	"cannot write its ledger", "waits for room on its disk", "has trouble with its disk",
	"no space left on device", "disk quota exceeded", "read-only file system", "file too large", "the disk is full",
	"does not take what the others write",
}

// subject splits a note on one coordinator; name is empty for other notes.
func subject(note string) (name, rest string) {
	if about, ok := strings.CutPrefix(note, "coordinator "); ok {
		name, rest, _ = strings.Cut(about, " ")
	}
	return name, rest
}

// symptom returns the rank of a note on a coordinator's disk, and -1 for any other note.
func symptom(note string) int {
	_, rest := subject(note)
	return slices.IndexFunc(diskSymptoms, func(words string) bool { return strings.Contains(rest, words) })
}

// onePerCause keeps one note on each coordinator's disk, and merges notes that say the same of
// several coordinators.
func onePerCause(notes []string) []string {
	best := map[string]string{} // by coordinator
	for _, note := range notes {
		name, _ := subject(note)
		if symptom(note) >= 0 && (best[name] == "" || symptom(note) < symptom(best[name])) {
			best[name] = note
		}
	}
	kept := []string{}
	likewise := map[int][]string{}
	for i, note := range notes {
		name, rest := subject(note)
		if symptom(note) >= 0 && note != best[name] || slices.Contains(notes[:i], note) {
			continue
		}
		same := slices.IndexFunc(kept, func(other string) bool {
			_, says := subject(other)
			return name != "" && says == rest
		})
		if same < 0 {
			kept = append(kept, note)
		} else {
			likewise[same] = append(likewise[same], name)
		}
	}
	for i, names := range likewise {
		kept[i] += " (likewise " + strings.Join(names, ", ") + ")"
	}
	return kept
}

// obstacle is what holds the queue up on this coordinator, for the status. The log has the earlier ones.
type obstacle struct {
	log  *slog.Logger
	mu   sync.Mutex
	text string
}

func (o *obstacle) set(text string) {
	o.log.Warn("status", "note", text)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text = text
}

func (o *obstacle) clear() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text = ""
}

func (o *obstacle) get() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text
}

// maxSentence is how many bytes of a job's outcome the cluster's state takes.
const maxSentence = 900

// sentence returns an error as oneLine. Errors hold nothing that only the images' owner may read.
func sentence(err error) string { return oneLine(err.Error()) }

// oneLine makes of any text one that the cluster's state accepts. Otherwise a job could not be ended.
func oneLine(text string) string {
	text = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "?"))
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > maxSentence {
		text = strings.ToValidUTF8(text[:maxSentence], "") + "…"
	}
	return cmp.Or(text, "it failed without a word")
}
