package privacy

import (
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
)

// This file chooses the sentences on what was computed and on what the guarantee assumes, by what the ledger has.

// usesOf says what a run has computed from the images, apart from its phases' files.
func usesOf(run ledger.RunView, public bool) []string {
	if public {
		return []string{
			"a keyed hash of each image (HMAC-SHA256) is kept in the run's private folder",
			"report.json has exact accuracies on the images, which are declared public. They are not covered by this statement",
		}
	}
	const kept = "the owner's machines keep keyed hashes (HMAC-SHA256) of the images and units, so that later runs can recognise them, " +
		"and may cache the decoded images. None of that is in this folder"
	scored := slices.ContainsFunc(run.Phases, func(p ledger.PhaseView) bool { return p.Mechanism.Phase == domain.PhaseScore && p.Commits > 0 })
	if !scored {
		return []string{kept, "no exact accuracy, picture or count of the private images was computed for this folder"}
	}
	return []string{kept, `the phase "` + domain.PhaseScore + `" tested the run's models on held-out images, and counted their right and wrong answers with noise. ` +
		"Every accuracy, recall and class size that the report gives for real images comes from this phase's noised counts"}
}

// threatModel returns the scope of the guarantee of some runs of one domain. Each line continues "The guarantee".
func threatModel(public bool, runs ...ledger.RunView) []string {
	lines := []string{
		"holds against anyone who reads this folder, even if they know all the other images in the data set",
		"assumes that the machines that made this folder, and their disks, can be trusted",
		aboutSecret(runs),
		"does not cover other uses of the same images. For example, dploda may also have trained on them on another machine, which keeps its own record of runs. The ε of those runs would add to this run's ε",
		"does not cover the settings that the owner declared public, such as the names of the classes, any prompts, and the size of the images. They are published without noise",
		"does not cover the owner's decisions, such as to end a run or its sampling early, or what they reveal",
		"covers more than the pixels of each image. The path, the labels and annotations, the patient id that an image is filed under, and its use for training or testing are covered too. " +
			"dploda lists these facts in a private table, the manifest, with one row for each image. " +
			"The guarantee compares two such tables that differ in one unit only. " +
			"The owner can print the manifest with 'dploda inspect data --list'",
		"takes the manifest as given. If the owner's preparation of the manifest let one unit influence another unit's rows, that influence is not covered",
		"does not cover timing: anyone who watched the machines during the run could see how long each step took",
	}
	if public { // such runs share no budget, and no check refuses them
		return lines
	}
	return append(lines,
		"does not cover runs on edited copies of these images. Within one record of runs, dploda limits the total ε that is spent on an image. But it recognises the image only by its exact pixels. A scaled, cropped or re-encoded copy could escape that limit, and so could another image of the same person",
		"assumes that a person is at most one unit in each run of the data domain. dploda refuses a run that merges or splits the units of images that it recognises from a run whose units it has recorded",
		"covers whether a person has withdrawn. No step reads a person whose withdrawal was recorded before the run began or was resumed, and this statement never says whether there was one",
		"does not hide that the images passed those input checks that were enforced, because a run starts only if they do")
}

// aboutSecret says what has become of the sampling secrets. A restored run had several.
func aboutSecret(runs []ledger.RunView) string {
	line := "assumes that nobody copied the run's sampling secret. This is the random key that decided which units each step read"
	if slices.ContainsFunc(runs, func(r ledger.RunView) bool { return !r.Ended() }) {
		return line + ". The run has not ended, so the secret still exists"
	}
	if slices.ContainsFunc(runs, func(r ledger.RunView) bool { return len(r.Restores) > 0 }) {
		return line + ". The last secret was destroyed at the end of the run. " +
			"The secret of the steps before a restore stays in the state folder that was lost, until that folder's owner destroys it"
	}
	return line + ", and it was destroyed at the end of the run, except in backups and on coordinators that were down at that time"
}

// BaseUnseen is what the guarantee assumes of the model that a run starts from. earlier are the runs on private images
// that this model is known to hold.
func BaseUnseen(earlier []string) string {
	line := "holds only if the base model, from which the run started, has not seen the private images"
	if len(earlier) > 0 {
		line += " except in the earlier runs that this statement names"
	}
	return line + ". dploda cannot check that"
}

// AssumeOfEarlier adds what dploda could not enforce against some runs of the domain, since it has no record of their units.
func (s *Statement) AssumeOfEarlier(runs []string) {
	if len(runs) == 0 {
		return
	}
	s.Describe("", "assumes, for the budget of the data domain, that these runs took their images as its other runs did: "+strings.Join(runs, ", ")+
		". They must have grouped them into the same units, and left out the same ones as conflicting copies. "+
		"dploda has no record of their units, and could compare at most the units' names and number. This run's own ε does not depend on it")
}
