package privacy

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"text/template"
	"unicode"
	"unicode/utf8"

	"github.com/dploda/dploda/dp/ledger"
)

// Up writes an ε with four decimals, rounded up: a claim must not be smaller
// than what holds.
func Up(epsilon float64) string { return UpTo(4, epsilon) }

// UpTo is Up with another number of decimals, also for a noise that is needed.
func UpTo(decimals int, epsilon float64) string {
	unit := math.Pow10(decimals)
	n := math.Ceil(epsilon * unit)
	if (n-1)/unit >= epsilon { // the product was rounded up
		n--
	}
	return strconv.FormatFloat(n/unit, 'f', decimals, 64)
}

// sentence turns a line of OtherUses into a sentence. A file's name keeps its case.
func sentence(line string) string {
	if word, _, _ := strings.Cut(line, " "); word != "" && !strings.Contains(word, ".") {
		first, size := utf8.DecodeRuneInString(line)
		line = string(unicode.ToUpper(first)) + line[size:]
	}
	return line + "."
}

var markdown = template.Must(template.New("PRIVACY.md").Funcs(template.FuncMap{"up": Up, "sentence": sentence}).Parse(
	`# Privacy statement

This folder was made by one run of dploda, which used private images to train {{if .Direct}}a classifier{{else}}a model that generates synthetic images{{end}}.

## The guarantee

The run is (ε, δ)-differentially private with **ε = {{up .EpsilonGranted}}** at **δ = {{printf "%g" .Delta}}**.

{{if eq .Unit "image"}}**The unit of protection is one image.** Wherever this statement says "unit", it means one image.
A person who has several images in the data is protected less.
{{else}}**The guarantee protects all images of one unit together**, however many they are.
A unit is {{or .UnitRule "a set of images that belong together, such as one patient's"}}.
A person who has several units in the data is protected less.
{{end}}{{with .Several}}At the same δ, that person's ε is {{.Of (print $.Protected "s")}}. Exact copies under another name count among these.
{{end}}{{.Declaration}}

{{.Definition}}
{{if .Membership}}
{{.InWords}}
{{end}}
## What is covered

The guarantee covers every file that the run wrote into this folder, and whatever is computed from these files, apart from the exceptions below. That includes {{if .Direct}}the classifier{{else}}the model files, the {{or .Images "images"}}{{end}} and the report.
These files are computed from noised sums over the private images, and from public
data{{if .EarlierAdapters}}, and from adapters that earlier runs trained on private images. **What those runs spent adds to this
run's ε**, for the images that they were trained on. Their own statements say how much.{{else}}.{{end}}
{{if .DataPublic}}
The accuracies in report.json were measured exactly, on real images{{if not .Direct}} and with classifiers trained on real images{{end}}.
Those figures are not covered.
{{end}}
` + settingsText + checksText + `## Assumptions and limits

The guarantee has this scope:

{{range .ThreatModel}}- It {{.}}.
{{end}}
` + sitesText + `## The budget

dploda keeps a *ledger*, a record of every step in which a run learns from private images or tests on them. The ledger lets a run start only if its budget can pay for all
its planned steps, and for its spare steps, which repeat any that are lost in a crash.

- The run's budget was ε = {{printf "%g" .EpsilonBudget}}.
- All planned and spare steps together come to ε = {{up .EpsilonGranted}}. This is the *granted* ε, the figure that is guaranteed above.
{{- if gt .EpsilonGranted .EpsilonBudget}} **It exceeds the run's budget.** The ledger was lost and restored from a
  checkpoint, so every step that might have been taken after that checkpoint had to be counted too.{{end}}
- The steps that the ledger has recorded come to ε = {{up .EpsilonSpent}}. This is the *spent* ε.

{{if .Domain.Public}}The images are declared public. Other runs on the same images have budgets of
their own, and what they spent adds to this run's ε.
{{else}}The private images are registered in the ledger as a *data domain*. The domain has one total budget. Every run on these images that uses this ledger spends from that budget.
{{if .Domain.Overdrawn}}The data domain is **overdrawn**: the ledger was restored from a checkpoint, and the
steps that may have been lost with it cost more than the domain's budget allowed. The total that
the domain's runs spent is in 'dploda domain show {{.Domain.Domain}}'.
{{else}}All these runs together stay within the domain's ε = {{printf "%g" .Domain.Limit}} at δ = {{printf "%g" .Domain.Delta}}. Any ε that another ledger has spent on these images comes on top.
The owner of the images can raise the domain's budget later. A newer copy of the ledger, which you can ask the owner for, would show that.
{{end}}{{end}}
## How the private images were used

A run has one or more *phases*, each of which trains one model or takes one measurement in a series of steps.
In each step, every sampled {{.Protected}} contributes a vector, such as a gradient. That vector is first clipped to the clip norm. For exact arithmetic, it is then multiplied by a large factor and
rounded to integers. Δ is the largest L2 norm that such an integer vector can have, which is about the clip norm times that factor. The vectors are added up exactly. The sum gets Gaussian noise with the standard deviation σ, also rounded to integers.
Each step is recorded in the ledger before its noised sum is used.

| phase | mechanism | sampling rate | noise multiplier (σ / Δ) | σ | Δ | clip norm | length of the vector | steps recorded | steps planned | spare steps |
|---|---|---|---|---|---|---|---|---|---|---|
{{range .Mechanisms}}| {{.Phase}} | {{.Mechanism}} | {{printf "%.6g" .SampleRate}} | {{printf "%.6g" .NoiseMultiplier}} | {{.SigmaGrid}} | {{.DeltaGrid}} | {{printf "%g" .ClipNorm}} | {{.Coordinates}} | {{.StepsCharged}} | {{.StepsPlanned}} | {{.StepsReserved}} |
{{end}}{{range $phase := .Mechanisms}}{{with $phase.SideCoordinates}}
In the phase "{{$phase.Phase}}", {{.}}.
{{end}}{{if $phase.Parallel}}
The phase "{{$phase.Phase}}" is composed in parallel with the others. It reads only units that were held out for testing, and no other phase reads those units.
Whether a unit is held out does not depend on any other unit. Adding or removing a unit therefore affects either this phase or the other phases, but never both.
So the run's ε is the larger of two figures: the ε of this phase, and the ε of the other phases together.
{{end}}{{with $phase.Restoration}}
In the phase "{{$phase.Phase}}", {{.}}.
{{end}}{{end}}{{with .Kinds}}
Workers with {{len .}} kinds of device could take part ({{range $i, $k := .}}{{if $i}}, {{end}}{{$k}}{{end}}), which round
differently. Each step was computed on one kind, or each contribution was assigned to a kind
independently at random, so the guarantee is the same. The results may differ in their last bits
from those of a run on one kind.
{{end}}
This is what the run computed from the private images:

{{range .OtherUses}}- {{sentence .}}
{{end}}
## Details

| detail | value |
|---|---|
| adjacency | {{.Adjacency}} |
| unit | {{.Unit}} |
| accountant (the method that computed ε) | {{.Accountant}} |
| cross-check by Rényi DP | granted ε ≤ {{up .RDPEpsilonGranted}}, spent ε ≤ {{up .RDPEpsilonSpent}}. This method is less tight, so its bounds are expected to lie above the figures in this statement |
| nominal number of units (declared by the owner, not counted by dploda) | {{if .HoldsOut}}{{.DeclaredSize}} declared, and {{.NominalSize}} in training. The second number is the first one minus the fraction that is not trained on{{else}}{{.NominalSize}} in training{{end}} |
| base model that the run started from | sha256 {{.Base.SHA256}}{{with .Base.PublicData}}, trained on {{.}}{{end}}{{if not .Direct}} (by its own files){{end}} |
{{with .Base.Autoencoder}}| autoencoder, public | sha256 {{.SHA256}}, trained on {{.PublicData}}; not changed by the run. The guarantee holds only if it has not learned from the private images |
{{end}}| earlier private training that is recorded in the base model | {{range $i, $a := .EarlierAdapters}}{{if $i}}; {{end}}{{$a}}{{else}}none{{end}} |
{{with .Domain}}| data domain | {{if .Public}}{{.Summary}}{{else}}the domain named "{{.Domain}}", with a total budget of ε = {{printf "%g" .Limit}} at δ = {{printf "%g" .Delta}}{{end}} |
| runs in the data domain, including this one | {{len .Runs}} |
{{range .Revisions}}| revised | to ε {{printf "%g" .Epsilon}}: {{.Reason}} |
{{end}}{{end}}| id of this run | {{.RunID}} |
| ledger | {{.LedgerEntries}} entries; the last one has the hash {{.LedgerHead}} |
{{range $name, $hash := .Files}}| {{$name}} | sha256 {{$hash}} |
{{end}}| made by | dploda {{.Version}} |

## Check it

The file SHA256SUMS lists all other files of this folder with their hashes. This command fails if a file is extra, missing or changed:

    dploda ledger verify .

Without dploda, 'sha256sum -c SHA256SUMS' finds missing and changed files, but no extra ones.

To check this statement too, ask the owner of the images for an export of the ledger. They have it as private/ledger.export in the run's folder, or can make one with
'dploda ledger export'. Then run this command, on any machine:

    dploda ledger verify privacy.json --ledger ledger.export

privacy.json is the machine-readable form of this statement. The command recomputes its figures from the ledger.
{{with .FileList}}{{if .InLedger}}The ledger also has the hash of the run's own SHA256SUMS, so the command finds a list that was rewritten to fit other files.
A folder that 'dploda sample' or 'export' made later has a list of its own, which no ledger has.
{{else}}The ledger could not record the hash of SHA256SUMS, so the command does not find a list that was rewritten to fit other files.
{{end}}{{end}}`))

// Protected is what the promise is for, as the text calls it: "group" would be taken for
// a group of people.
func (s *Statement) Protected() string {
	if s.Unit == ledger.UnitGroup.String() {
		return "unit"
	}
	return s.Unit
}

// HoldsOut reports that only a part of the declared units is trained on.
func (s *Statement) HoldsOut() bool { return int64(s.DeclaredSize) > s.NominalSize }

// InWords is what the statement promises, for a reader who does not know ε.
func (s *Statement) InWords() string {
	if s.Membership == nil {
		return s.Definition()
	}
	question := "was in the data"
	if s.Adjacency == ledger.ReplaceOne.String() {
		question += ", rather than another one in its place"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Suppose that an attacker has this folder and knows all the other images, and tests whether one particular %s %s.", s.Protected(), question)
	for _, bound := range s.Membership {
		fmt.Fprintf(&b, " A test with a false-positive rate of %s has a true-positive rate of at most %s.", bound.Accused(), bound.Found())
	}
	b.WriteString(" For comparison, a blind guess has a true-positive rate equal to its false-positive rate. The rates above are computed from this run's own noise settings, which gives tighter bounds than ε and δ alone would. Other runs on the same images would help the attacker further. " +
		"The guarantee does not hide patterns that many people in the data share.")
	return b.String()
}

// Definition is what (ε, δ) means.
func (s *Statement) Definition() string {
	change := "adding or removing any single %s"
	if s.Adjacency == ledger.ReplaceOne.String() {
		change = "replacing any single %s by another"
	}
	return fmt.Sprintf("The guarantee means that "+change+" can raise the probability of any result from p to at most e^ε·p + δ.", s.Protected())
}

// Declaration says what the owner has declared of people and units.
func (s *Statement) Declaration() string {
	switch {
	case s.UnitDeclared == "image":
		return "The owner chose not to protect whole persons, or the images are not of people."
	case s.UnitDeclared == "":
		return fmt.Sprintf("The owner has not declared whether a person may have several %ss.", s.Protected())
	case !s.ProtectsPersons():
		return fmt.Sprintf("The owner declares that nobody has more than one %s in the data. The checks that could contradict this were not enforced, so this statement promises nothing for whole persons.", s.Protected())
	}
	return fmt.Sprintf("The owner declares that nobody has more than one %s in the data, so that each person is protected. dploda cannot prove that.", s.Protected())
}

// UnitInWords says whom the promise protects.
func (s *Statement) UnitInWords() string {
	text := "The unit of protection is one image, not one person: someone with several images in the data is protected less."
	if s.Unit == ledger.UnitGroup.String() {
		text = "The unit of protection is " + cmp.Or(s.UnitRule, "all images of one unit, as their owner grouped them") + ": someone with several units in the data is protected less."
	}
	text += " " + s.Declaration()
	if s.Sites != nil {
		text += fmt.Sprintf(" The data lie at %d sites (%s), and for someone who is a unit at two of them ε is at most %s.", len(s.Sites.Names), strings.Join(s.Sites.Names, ", "), UpTo(2, s.Sites.EpsilonAtTwo))
		if len(s.Sites.LeftOut) > 0 {
			text += " " + s.Sites.Participation()
		}
	}
	return text
}

// Assumptions returns the assumptions on the run's public inputs. Each continues a sentence that begins "The
// guarantee".
func (s *Statement) Assumptions() (all []string) {
	if a := s.Base.Autoencoder; a != nil {
		all = append(all, "holds only if the public autoencoder (sha256 "+a.SHA256+") has not learned from the private images")
	}
	for _, line := range s.ThreatModel {
		if strings.HasPrefix(line, "holds only if") {
			all = append(all, line)
		}
	}
	return all
}

// InShort is the promise for a page about something else, in Markdown.
func (s *Statement) InShort() string {
	text := fmt.Sprintf("(ε, δ)-differentially private with **ε = %s** at **δ = %g**.\n%s\n%s", Up(s.EpsilonGranted), s.Delta, s.UnitInWords(), s.InWords())
	for _, assumption := range s.Assumptions() {
		text += "\nThe guarantee " + assumption + "."
	}
	if len(s.EarlierAdapters) > 0 {
		text += "\nWhat earlier runs on private images spent, on whose models this one is built, **adds to this ε**."
	}
	return text
}

// Markdown is the statement as share/PRIVACY.md.
func (s *Statement) Markdown() ([]byte, error) {
	var b bytes.Buffer
	if err := markdown.Execute(&b, s); err != nil {
		return nil, fmt.Errorf("write the privacy statement: %w", err)
	}
	return b.Bytes(), nil
}
