package privacy

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"text/template"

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

var markdown = template.Must(template.New("PRIVACY.md").Funcs(template.FuncMap{"up": Up}).Parse(
	`# Privacy statement

{{if eq .Unit "image"}}**The unit of protection is one image.** A person with m images in the data is
protected correspondingly less: for that person the bound is m·ε, with a larger δ.
{{else}}**The unit of protection is all images of one unit**, however many they are.
{{with .UnitRule}}A unit is {{.}}.
{{end}}A person with several units in the data is protected correspondingly less.
{{end}}
This run is (ε, δ)-differentially private with **ε = {{up .EpsilonGranted}}** at
**δ = {{printf "%g" .Delta}}**. This figure, called the *granted* ε, covers every planned step and a few spare
steps that replace any lost in a crash. The run's budget was {{printf "%g" .EpsilonBudget}}{{if gt .EpsilonGranted .EpsilonBudget}}, **which charges counted after a restore exceed**: the
cluster was restored from a checkpoint, and every step that its lost records could have held was counted{{end}}.
The steps that the run actually took amount to ε = {{up .EpsilonSpent}}, according to the *ledger*, dploda's record of
every step that spent privacy budget.

In words: {{.InWords}}
{{if .Membership}}
These probabilities are for this run alone, and are computed for all planned and spare steps.
By the definition of (ε, δ), {{.Definition}}
{{end}}
Terms used below:

- A *unit* is what the guarantee protects: here, {{if eq .Unit "image"}}one image{{else}}a set of images that belong together, such as one patient's{{end}}.
- The *nominal number* is the rough number of units that the owner of the images declared publicly.
- A *data domain* is a named set of images with one privacy budget, which all runs on those images share.
- A *phase* is a part of the run that reads the private images, such as the training of one model.
- The *workers* are the processes that read the images. The *coordinator* adds the noise and keeps the ledger.

| detail | value |
|---|---|
| adjacency | {{.Adjacency}} |
| unit | {{.Unit}} |
| accountant (how ε was computed) | {{.Accountant}} |
| cross-check by Rényi DP | ε ≤ {{up .RDPEpsilonGranted}} granted, {{up .RDPEpsilonSpent}} spent (a second method, whose bound is usually looser) |
| nominal number of units | {{with .DeclaredSize}}{{.}} declared, and {{end}}{{.NominalSize}} in training (public; the true number is not used) |
| base model{{if not .EarlierAdapters}}, public{{end}} | sha256 {{.Base.SHA256}}{{with .Base.PublicData}}, trained on {{.}}{{end}} |
{{with .Base.Autoencoder}}| autoencoder, public | sha256 {{.SHA256}}, trained on {{.PublicData}}; not changed by the run. The promise holds only if it has not learned from the private images |
{{end}}| earlier private adapters | {{range $i, $a := .EarlierAdapters}}{{if $i}}; {{end}}{{$a}}{{else}}none: the run began from public values{{end}} |
| data domain | {{.Domain.Summary}} |
{{range .Domain.Revisions}}| revised | to ε {{printf "%g" .Epsilon}}: {{.Reason}} |
{{end}}| run | {{.RunID}} |
| ledger | {{.LedgerEntries}} entries, head {{.LedgerHead}} |
{{range $name, $hash := .Files}}| {{$name}} | sha256 {{$hash}} |
{{end}}| made by | dploda {{.Version}} |

## What touched the private images

| phase | mechanism | sampling rate | noise multiplier | σ / Δ on the grid | clip norm | coordinates | steps charged / planned + reserve |
|---|---|---|---|---|---|---|---|
{{range .Mechanisms}}| {{.Phase}} | {{.Mechanism}} | {{printf "%.6g" .SampleRate}} | {{printf "%.6g" .NoiseMultiplier}} | {{.SigmaGrid}} / {{.DeltaGrid}} | {{printf "%g" .ClipNorm}} | {{.Coordinates}} | {{.StepsCharged}} / {{.StepsPlanned}} + {{.StepsReserved}} |
{{end}}{{range $phase := .Mechanisms}}{{with $phase.SideCoordinates}}
In {{$phase.Phase}}, {{.}}.
{{end}}{{if $phase.Parallel}}
The phase {{$phase.Phase}} is composed in parallel: it reads only held-out units, which no other phase reads. Whether a unit
is held out depends on that unit alone. Adding or removing one unit therefore changes the input of {{$phase.Phase}} or the input of
the other phases, never both. So the run's ε is the larger of two figures: the ε of {{$phase.Phase}}, and the ε of the other phases together.
{{end}}{{with $phase.Restoration}}
In {{$phase.Phase}}, {{.}}.
{{end}}{{end}}
In each step, every sampled {{.Protected}} contributes a vector of integers whose norm is at most Δ.
The vectors are added up exactly, and the coordinator adds Gaussian noise of standard deviation σ,
rounded to integers. The column "σ / Δ on the grid" gives these two integers, and "coordinates" is the length of the vector.
A step is *charged*, that is, recorded in the ledger, before its noised sum leaves the
coordinator's memory. The *reserve* is the number of spare steps for crashes.
{{with .Kinds}}
Workers with {{len .}} kinds of device could take part ({{range $i, $k := .}}{{if $i}}, {{end}}{{$k}}{{end}}), which round
differently. Each step was computed on one kind, or each contribution was assigned to a kind
independently at random, so the guarantee is the same. The results may differ in their last bits
from those of a run on one kind.
{{end}}
What else was computed from the images, and what the files hold:

{{range .OtherUses}}- {{.}}
{{end}}
` + sitesText + settingsText + checksText + `## What the statement covers

ε covers everything in this folder except the settings that are declared public:
{{if .Direct}}the classifier{{else}}the adapter, the {{or .Images "images"}}{{end}}, the
pictures and the figures are computed from the noised sums and from public
data{{if .EarlierAdapters}}, and from the earlier private adapters: **what those runs spent adds to this
run's ε**, for the images that they were trained on. Their own statements say how much.{{else}} alone.{{end}}

The guarantee has this scope and these limits:

{{range .ThreatModel}}- {{.}}
{{end}}
{{if .Domain.Public}}The images are declared public: other runs on the same images keep budgets of
their own, and what they spent adds to this run's.
{{else if .Domain.Overdrawn}}The data domain is **overdrawn**: a cluster was restored from a checkpoint, and the
steps that its lost ledger may have recorded cost more than the domain's budget allowed. The total that
the domain's runs spent is in 'dploda domain show {{.Domain.Domain}}'.
{{else}}Every other run that this ledger allows on the same images is charged to the same data domain, even a trial
of settings or a run under another name. All these runs together stay within its ε = {{printf "%g" .Domain.Limit}} at δ = {{printf "%g" .Domain.Delta}}.
Any ε that another ledger has spent on these images comes on top. If the owner has raised the budget
since this statement was written, a newer export of the ledger shows that.
{{end}}{{if .DataPublic}}
The accuracies in report.json were measured exactly, on real images{{if not .Direct}} and with classifiers trained on real images{{end}}:
those figures are not covered.
{{end}}
## Check it

    dploda ledger verify privacy.json --ledger ledger.export

This command recomputes every figure above from the exported ledger, on any machine, and checks
the hashes of the model's files. The export is in the run's private folder; on a cluster, get it with
'dploda ledger export'. The command does not read this text, so compare the figures that it prints with those above.`))

// Protected is what the promise is for, as the text calls it: "group" would be taken for
// a group of people.
func (s *Statement) Protected() string {
	if s.Unit == ledger.UnitGroup.String() {
		return "unit"
	}
	return s.Unit
}

// InWords is what the statement promises, for a reader who does not know ε.
func (s *Statement) InWords() string {
	if s.Membership == nil {
		return s.Definition()
	}
	question := "was in the data"
	if s.Adjacency == ledger.ReplaceOne.String() {
		question += ", rather than another one in its place"
	}
	return fmt.Sprintf("someone who has this folder, and even knows all the other images, wants to tell whether one %s %s. "+
		"The best possible test %s. A blind guess would detect it exactly as often as it raises a false alarm. "+
		"This hides only the presence of one %[1]s: what many people in the data have in common can still show.", s.Protected(), question, s.Membership)
}

// Definition is what (ε, δ) means, in one sentence.
func (s *Statement) Definition() string {
	change := "been absent from the data (or been added)"
	if s.Adjacency == ledger.ReplaceOne.String() {
		change = "been exchanged for any other"
	}
	return fmt.Sprintf("had any single %s %s, the probability of anything that is computed from this folder "+
		"would have changed by at most the factor e^ε, plus δ.", s.Protected(), change)
}

// UnitInWords says whom the promise protects.
func (s *Statement) UnitInWords() string {
	text := "The unit of protection is one image, not one person: someone with several images in the data is protected less."
	if s.Unit == ledger.UnitGroup.String() {
		text = "The unit of protection is " + cmp.Or(s.UnitRule, "all images of one unit, as their owner grouped them") + ": someone with several units in the data is protected less."
	}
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
	text := fmt.Sprintf("(ε, δ)-differentially private with **ε = %s** at **δ = %g**.\n%s\nIn words: %s", Up(s.EpsilonGranted), s.Delta, s.UnitInWords(), s.InWords())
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
