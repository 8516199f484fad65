package config

import (
	"encoding/hex"
	"net/url"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
)

// Sites makes the run this site's part of a joint run of several. 'dploda sites host' and 'dploda sites join' write it.
type Sites struct {
	// Run is the random id that the run has in every site's ledger.
	Run string `yaml:"run"`
	// Relay is the URL of the NATS server to which this site connects. It may change while the run lasts.
	Relay string `yaml:"relay"`
	// Self is this site's name in Roster.
	Self string `yaml:"self"`
	// Trusted is the number of sites that must add their part of the noise and keep it secret, for ε to hold.
	Trusted int `yaml:"trusted"`
	// Roster lists all sites. Each has the keys name, key (its public one) and units (the declared number that it trains on).
	Roster []Site `yaml:"roster"`
	// JointScore makes the score one count over the held-out units of all sites. Each then needs the section score.
	JointScore bool `yaml:"joint_score,omitempty"`
	// Classes lists the classes of all sites together.
	Classes []string `yaml:"classes"`
	// Label is the name of the classes' column in the synthetic images' table, in a run with several labels.
	Label string `yaml:"label,omitempty"`
	// Attributes lists the further labels of all sites together, as data.attributes does.
	Attributes attributes.Columns `yaml:"attributes,omitempty"`
	// Kinds lists the categories of masks or boxes of all sites together.
	Kinds []string `yaml:"kinds,omitempty"`
	// Names lists this site's classes, kinds, labels and values that have another name in the joint run. Each entry has
	// the keys own, joint and in. The key in is classes, kinds, labels or "values of COLUMN"; without it, the entry
	// holds for all of these.
	Names Names `yaml:"names,omitempty"`
	// GroupKey is the key by which sites check the relay's totals, encrypted under this site's run secret.
	GroupKey string `yaml:"group_key"`
	// Approved is the code of the agreement, as 'dploda sites approve' has written it.
	Approved string `yaml:"approved,omitempty"`
	// Without lists the sites that the run goes on without, as 'dploda sites continue' has written it. It may grow
	// while the run lasts.
	Without []string `yaml:"without,omitempty"`
}

// Site is an entry of Sites.Roster.
type Site struct {
	Name  string `yaml:"name"`
	Key   string `yaml:"key"`
	Units int    `yaml:"units"`
}

// MaxSites is plan.MaxSites.
const MaxSites = 64

// Index is this site's place in the roster.
func (s *Sites) Index() int {
	return slices.IndexFunc(s.Roster, func(site Site) bool { return site.Name == s.Self })
}

// SharesScore reports whether the run has one score over the units of several sites.
func (r *RunSpec) SharesScore() bool { return r.Sites != nil && r.Sites.JointScore }

// Hosts reports whether this site has proposed the run, and so chosen its budget.
func (s *Sites) Hosts() bool { return s.Index() == 0 }

// Units returns the declared number of training units at all sites together.
func (s *Sites) Units() (n int) {
	for _, site := range s.Roster {
		n += site.Units
	}
	return n
}

// LeftOut returns Without as a set, with bit i for site i of Roster.
func (s *Sites) LeftOut() (set uint64) {
	for i, site := range s.Roster {
		if slices.Contains(s.Without, site.Name) {
			set |= 1 << i
		}
	}
	return set
}

// ID returns Run as bytes. The section must be valid.
func (s *Sites) ID() (id [16]byte) {
	b, _ := hex.DecodeString(s.Run)
	copy(id[:], b)
	return id
}

// JointData returns Data with the classes, labels and categories of the synthetic images, which in a joint run are
// those of all sites. Do not use the result to read images.
func (r *RunSpec) JointData() Data {
	d, s := r.Data, r.Sites
	if s == nil {
		return d
	}
	d.ClassNames, d.Table.Label, d.Attributes = s.Classes, s.Label, s.Attributes
	if d.Annotations != nil {
		d.Annotations = &Annotations{Kinds: s.Kinds, Boxes: d.Annotations.Boxes}
	}
	return d
}

// TakeSettings copies from another site's config the sections that decide the model, and the section evaluate, which
// must suit that model. They name no path, except for a base or an encoder in a folder.
func (r *RunSpec) TakeSettings(from *RunSpec) {
	r.Name, r.Seed, r.DataShare, r.Base, r.Image, r.Thumbnail = from.Name, from.Seed, from.DataShare, from.Base, from.Image, from.Thumbnail
	r.Privacy.Epsilon, r.Privacy.Delta, r.Privacy.Adjacency = from.Privacy.Epsilon, from.Privacy.Delta, from.Privacy.Adjacency
	r.Mixture, r.Guide, r.Regions, r.Labels = from.Mixture, from.Guide, from.Regions, from.Labels
	r.Adapter, r.Finetune, r.Sample, r.Evaluate = from.Adapter, from.Finetune, from.Sample, from.Evaluate
	r.Evaluate.Features = ""
}

// Agreed returns the text that all sites of a joint run must have in common. It leaves out the base and the encoder,
// which the sites compare by their hashes.
func (r *RunSpec) Agreed() []byte {
	common, s := defaultRun(), *r.Sites.hashed()
	common.TakeSettings(r)
	s.Self, s.Names, s.GroupKey, s.Approved = "", nil, "", ""
	common.Sites, common.Base, common.Evaluate = &s, "", Evaluate{}
	common.NameEncoder(elsewhere)
	return common.Resolved()
}

// hashed returns the section without what may change while the run lasts.
func (s *Sites) hashed() *Sites {
	if s == nil {
		return nil
	}
	rest := *s
	rest.Relay = ""
	rest.Without = nil
	return &rest
}

// RelayForm says what ValidRelay accepts.
const RelayForm = "a URL such as ws://HOST:PORT, with the scheme ws, wss, nats or tls, and without a login, which belongs into DPLODA_RELAY_LOGIN"

// ValidRelay reports whether an address can be sites.relay.
func ValidRelay(address string) bool {
	u, err := url.Parse(address)
	return err == nil && slices.Contains([]string{"ws", "wss", "nats", "tls"}, u.Scheme) && u.Hostname() != "" && u.User == nil
}

func isHex(text string, bytes int) bool {
	b, err := hex.DecodeString(text)
	return err == nil && len(b) == bytes && hex.EncodeToString(b) == text
}

func (r *RunSpec) checkSites(c *checker) {
	s := r.Sites
	if s == nil {
		return
	}
	const written = "must be as 'dploda sites' wrote it"
	c.require("sites.run", isHex(s.Run, 16), written)
	c.require("sites.group_key", isHex(s.GroupKey, 32), written)
	c.require("sites.relay", ValidRelay(s.Relay), "must be "+RelayForm)
	c.require("sites.roster", len(s.Roster) >= 2 && len(s.Roster) <= MaxSites, "must list 2 to %d sites, not %d", MaxSites, len(s.Roster))
	for i, site := range s.Roster {
		c.name("sites.roster", site.Name)
		c.require("sites.roster", site.Units >= 1 && site.Units <= maxImages, "must give site %s 1 to %d units, not %d", site.Name, maxImages, site.Units)
		c.require("sites.roster", !slices.ContainsFunc(s.Roster[:i], func(o Site) bool { return o.Name == site.Name || o.Key == site.Key }), "has the name or the key of site %s twice", site.Name)
	}
	c.require("sites.self", s.Index() >= 0, "must be a name in sites.roster, unlike %q", s.Self)
	for _, name := range s.Without {
		other := slices.ContainsFunc(s.Roster, func(site Site) bool { return site.Name == name && name != s.Self })
		c.require("sites.without", other, "must name other sites of sites.roster, unlike %q", name)
	}
	c.within("sites.trusted", s.Trusted, 1, len(s.Roster))
	c.require("privacy.delta", r.Privacy.Delta*float64(s.Units()) < 1, "must be less than one over the %d %s of all sites, not %v", s.Units(), r.Data.counted(), r.Privacy.Delta)

	const alone = "is for a run of one site: remove it, or sites"
	c.require("data.public", !r.Data.Public, "must be false in a joint run, whose other sites count on this one's noise")
	c.require("privacy.adjacency", r.Privacy.Adjacency == AddRemove, "must be %s in a joint run", AddRemove)
	c.require("direct", r.Direct == nil, alone)
	c.require("data_share", !r.Partial(), alone)
	c.require("score.parallel", r.Score == nil || r.Score.Parallel, "must be true in a joint run, so that it takes nothing from the other phases")
	c.require("sites.joint_score", !s.JointScore || r.Score != nil, "needs the section score and one of "+
		"evaluate.classifiers, since the other sites count on this one's part: bring them back, or propose "+
		"again with 'dploda sites host --own-score' or 'dploda sites join --own-score'")
	r.checkNames(c)
}
