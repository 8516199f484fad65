package salvage

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

// bundleMagic opens an exported checkpoint; its number is the version. Sections
// follow, and the SHA-256 hash of all that.
const bundleMagic = "dploda checkpoint bundle 1\n"

// Names of a bundle's sections. Those of tags and earlier phases' checkpoints
// begin so.
const (
	aboutSection      = "about" // JSON
	checkpointSection = "checkpoint"
	keySection        = "site.key"
	identitySection   = "identity.json"
	withdrawnSection  = "withdrawn" // JSON
	listsSection      = "lists"     // JSON
	configSection     = "config.yaml"
	earlierPrefix     = "earlier/"
	tagsPrefix        = "tags/"
	jointPrefix       = "joint/"
)

// Bundle is one checkpoint with what new machines need to go on from it. It holds
// the keyed tags of private images with their key, and lists with ids and labels: it is private. It does not hold
// the run's secret; a restored run gets a new one.
type Bundle struct {
	About      About
	Checkpoint coordinator.Checkpoint
	View       ledger.View // of the checkpoint's ledger
	Earlier    map[string]coordinator.Checkpoint
	SiteKey    []byte                      // of the image tags; nil if the ledger knows no version
	Tags       map[ledger.VersionID][]byte // files
	Joint      map[string][]byte           // by their endings, those of jointFiles that the state folder had
	Withdrawn  map[string][]byte           // the files that record withdrawn patients, by their paths
	Lists      map[string][]byte           // init's manifest and list of a cohort, by their files' names
	RunFiles
}

// jointFiles are the endings of the files with which a site of a joint run withdraws.
var jointFiles = []string{"withdrawal", "login"}

func jointPath(state, run, ending string) string {
	return filepath.Join(state, "sites", run+"."+ending)
}

// About is what the exporting site knew beside the checkpoint.
type About struct {
	// Follow is, for each phase, the most charges that may have followed the
	// checkpoint if nothing newer than what lay in the exporting state folder was
	// made.
	Follow map[string]int `json:"may_have_followed"`
	// Seen is, for each phase, how many charges are known to have followed.
	Seen map[string]int `json:"known_to_have_followed"`
	// Exported and State say when the file was written, and from which folder. A stored file may not tell.
	Exported time.Time `json:"exported,omitzero"`
	State    string    `json:"state,omitempty"`
}

// Encode returns the bundle's bytes.
func (b *Bundle) Encode() ([]byte, error) {
	about, err := json.Marshal(b.About)
	if err != nil {
		return nil, err
	}
	sections := []checkpoint.Section{{Name: aboutSection, Data: about}}
	add := func(name string, c coordinator.Checkpoint) error {
		parts, err := coordinator.EncodeCheckpoint(c)
		if err != nil {
			return err
		}
		data, err := checkpoint.Encode(parts)
		sections = append(sections, checkpoint.Section{Name: name, Data: data})
		return err
	}
	if err := add(checkpointSection, b.Checkpoint); err != nil {
		return nil, err
	}
	for _, phase := range slices.Sorted(maps.Keys(b.Earlier)) {
		if err := add(earlierPrefix+phase, b.Earlier[phase]); err != nil {
			return nil, err
		}
	}
	if b.SiteKey != nil {
		sections = append(sections, checkpoint.Section{Name: keySection, Data: b.SiteKey})
	}
	for _, v := range slices.SortedFunc(maps.Keys(b.Tags), func(x, y ledger.VersionID) int { return bytes.Compare(x[:], y[:]) }) {
		sections = append(sections, checkpoint.Section{Name: tagsPrefix + v.String(), Data: b.Tags[v]})
	}
	addFiles := func(name string, files map[string][]byte) { // in one section, since a file has few
		if len(files) > 0 {
			content, _ := json.Marshal(files) // texts and bytes: never fails
			sections = append(sections, checkpoint.Section{Name: name, Data: content})
		}
	}
	addFiles(withdrawnSection, b.Withdrawn)
	addFiles(listsSection, b.Lists)
	if b.Identity != nil {
		sections = append(sections, checkpoint.Section{Name: identitySection, Data: b.Identity})
	}
	if b.Config != nil {
		sections = append(sections, checkpoint.Section{Name: configSection, Data: b.Config})
	}
	for _, ending := range slices.Sorted(maps.Keys(b.Joint)) {
		sections = append(sections, checkpoint.Section{Name: jointPrefix + ending, Data: b.Joint[ending]})
	}
	encoded, err := checkpoint.Encode(sections)
	if err != nil {
		return nil, err
	}
	out := append([]byte(bundleMagic), encoded...)
	sum := sha256.Sum256(out)
	return append(out, sum[:]...), nil
}

// Decode reads what Encode wrote, and replays the ledgers in it.
func Decode(raw []byte) (*Bundle, error) {
	switch {
	case len(raw) == 0:
		return nil, errors.New("the file is empty")
	case disk.NewerVersion(raw, bundleMagic) != nil:
		return nil, disk.NewerVersion(raw, bundleMagic)
	case !bytes.HasPrefix(raw, []byte(bundleMagic)):
		return nil, errors.New("the file is no exported checkpoint of this version of dploda")
	case len(raw) < len(bundleMagic)+sha256.Size:
		return nil, errDamaged
	}
	body, sum := raw[:len(raw)-sha256.Size], raw[len(raw)-sha256.Size:]
	if sha256.Sum256(body) != [32]byte(sum) {
		return nil, errDamaged
	}
	return decodeBody(body)
}

var errDamaged = errors.New("the exported checkpoint does not have the hash that it ends with: it was cut off or changed; take another copy")

func decodeBody(body []byte) (*Bundle, error) {
	sections, err := checkpoint.Decode(body[len(bundleMagic):])
	if err != nil {
		return nil, err
	}
	b := &Bundle{Earlier: map[string]coordinator.Checkpoint{}, Tags: map[ledger.VersionID][]byte{}}
	for _, s := range sections {
		if err := b.take(s); err != nil {
			return nil, err
		}
	}
	if b.Checkpoint.Events == nil || b.About.Follow == nil {
		return nil, errors.New("an exported checkpoint lacks a part")
	}
	return b, b.check()
}

func (b *Bundle) take(s checkpoint.Section) (err error) {
	phase, earlier := strings.CutPrefix(s.Name, earlierPrefix)
	version, tagged := strings.CutPrefix(s.Name, tagsPrefix)
	ending, joint := strings.CutPrefix(s.Name, jointPrefix)
	switch {
	case joint && slices.Contains(jointFiles, ending):
		b.keepJoint(ending, s.Data)
	case s.Name == aboutSection:
		err = jsonfile.DecodeStrict(s.Data, &b.About)
	case s.Name == checkpointSection:
		b.Checkpoint, err = decodeCheckpoint(s.Data)
	case earlier:
		b.Earlier[phase], err = decodeCheckpoint(s.Data)
	case s.Name == keySection:
		b.SiteKey = s.Data
	case s.Name == identitySection:
		b.Identity = s.Data
	case s.Name == withdrawnSection:
		err = jsonfile.DecodeStrict(s.Data, &b.Withdrawn)
	case s.Name == listsSection:
		err = jsonfile.DecodeStrict(s.Data, &b.Lists)
	case s.Name == configSection:
		b.Config = s.Data
	case tagged:
		id, bad := hex.DecodeString(version)
		if bad != nil || len(id) != len(ledger.VersionID{}) || hex.EncodeToString(id) != version {
			return errors.New("an exported checkpoint has image tags of an impossible version")
		}
		b.Tags[ledger.VersionID(id)] = s.Data
	default:
		err = fmt.Errorf("an exported checkpoint has the unknown part %q", s.Name)
	}
	return err
}

func (b *Bundle) keepJoint(ending string, content []byte) {
	if b.Joint == nil {
		b.Joint = map[string][]byte{}
	}
	b.Joint[ending] = content
}

func decodeCheckpoint(data []byte) (coordinator.Checkpoint, error) {
	sections, err := checkpoint.Decode(data)
	if err != nil {
		return coordinator.Checkpoint{}, err
	}
	return coordinator.ParseCheckpoint(sections)
}

// check holds the parts against one another.
func (b *Bundle) check() (err error) {
	if b.View, err = checkPosition(b.Checkpoint); err != nil {
		return err
	}
	run, at := b.Run(), b.Checkpoint.Position
	for i, p := range run.Phases {
		name := p.Mechanism.Phase
		c, ok := b.Earlier[name]
		switch {
		case b.About.Follow[name] < 0 || b.About.Seen[name] < 0:
			return errors.New("an exported checkpoint counts fewer than no charges")
		case p.Complete && !ok:
			return fmt.Errorf("the exported checkpoint lacks the last checkpoint of the complete phase %q", name)
		case !ok:
			continue
		case !p.Complete || i >= run.Current() && run.Current() >= 0:
			return fmt.Errorf("the exported checkpoint has one of phase %q, which is not complete before it", name)
		}
		if q := c.Position; q.Run != at.Run || q.Phase != name || q.State != p.State.String() || q.Commits != p.Commits {
			return fmt.Errorf("the checkpoint of phase %q is not its last one", name)
		}
	}
	for name := range b.Earlier {
		if !slices.ContainsFunc(run.Phases, func(p ledger.PhaseView) bool { return p.Mechanism.Phase == name }) {
			return fmt.Errorf("the exported checkpoint has one of the unknown phase %q", name)
		}
	}
	for name := range b.Withdrawn {
		if !tags.IsWithdrawal(name) || !filepath.IsLocal(name) || b.SiteKey == nil {
			return errors.New("the exported checkpoint has a withdrawal of an impossible name, or lacks its key")
		}
	}
	for name := range b.Lists {
		if filepath.Base(name) != name || !strings.HasSuffix(name, config.ManifestEnding) {
			return errors.New("the exported checkpoint has a list of images of an impossible name")
		}
	}
	for _, v := range versions(b.View) {
		if b.Tags[v] == nil || b.SiteKey == nil {
			return errors.New("the exported checkpoint lacks the tags of images that its ledger knows, or their key")
		}
	}
	return nil
}

// Run is the run as of the checkpoint.
func (b *Bundle) Run() ledger.RunView {
	r, _ := runNamed(b.View, b.Checkpoint.Position.Run)
	return r
}

func versions(v ledger.View) (list []ledger.VersionID) {
	for _, d := range v.Domains {
		list = append(list, d.Versions...)
	}
	return list
}
