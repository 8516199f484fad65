package cluster

import (
	"slices"
	"strings"
)

// diskSymptoms are how a bad disk shows in the notes on its coordinator, the most telling first.
// Notes are compared as text because those of other coordinators come as text, from any release.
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

// symptom is the rank of a note on a coordinator's disk, -1 for another.
func symptom(note string) int {
	_, rest := subject(note)
	return slices.IndexFunc(diskSymptoms, func(words string) bool { return strings.Contains(rest, words) })
}

// onePerCause keeps one note on each coordinator's disk, and merges notes that say the same of
// several coordinators.
func onePerCause(notes []string) []string {
	best := map[string]string{} // by coordinator
	for _, note := range notes {
		if name, _ := subject(note); symptom(note) >= 0 && (best[name] == "" || symptom(note) < symptom(best[name])) {
			best[name] = note
		}
	}
	kept, likewise := []string{}, map[int][]string{}
	for i, note := range notes {
		name, rest := subject(note)
		if symptom(note) >= 0 && note != best[name] || slices.Contains(notes[:i], note) {
			continue
		}
		same := slices.IndexFunc(kept, func(other string) bool { _, says := subject(other); return name != "" && says == rest })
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
