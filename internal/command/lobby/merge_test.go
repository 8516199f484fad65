package lobby

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
)

var siteNames = []string{"north", "south", "east"}

// specOf reads a site's labels from a text such as "dx=a,b sex=F,M smoker?no,yes findings|edema,mass age#40 ~polyp".
// The first column gives the classes. What follows " --" are mappings.
func specOf(text string) (spec *config.RunSpec, mappings []string) {
	text, flags, _ := strings.Cut(text, " --")
	spec = &config.RunSpec{Data: config.Data{NominalSize: 100}}
	for i, field := range strings.Fields(text) {
		at := strings.IndexAny(field, "=?|#~")
		c := attributes.Column{Name: field[:at], Kind: attributes.Category, Values: strings.Split(field[at+1:], ",")}
		switch field[at] {
		case '?':
			c.Kind = attributes.Binary
		case '|':
			c.Kind = attributes.Items
			c.Separator = "|"
		case '#':
			c = attributes.Column{Name: c.Name, Kind: attributes.Binned}
			_ = json.Unmarshal([]byte("["+field[at+1:]+"]"), &c.Bins)
		case '~':
			spec.Data.Annotations = &config.Annotations{Kinds: c.Values}
			continue
		}
		if i == 0 {
			spec.Data.Table.Label = c.Name
			spec.Data.ClassNames = c.Values
		} else {
			spec.Data.Attributes = append(spec.Data.Attributes, c)
		}
	}
	return spec, strings.Fields(flags)
}

// agree returns the config of the last site.
func agree(texts ...string) (spec *config.RunSpec, m *Merged, err error) {
	var proposals []Proposal
	var party Party
	for i, text := range texts {
		var mappings []string
		spec, mappings = specOf(text)
		own := Describe(spec)
		own.Name = siteNames[i]
		own.Key = proposal(own.Name).Key
		if party, err = NewParty(own, mappings); err != nil {
			return nil, nil, err
		}
		proposals = append(proposals, party.Proposal)
	}
	if m, err = party.Merge(Terms{Sites: len(texts), Host: proposals[0]}, proposals); err != nil {
		return nil, nil, err
	}
	spec.Sites = m.Sites
	return spec, m, nil
}

// describe lists the joint names, and after a colon the numbers that the site's classes and values get.
func describe(spec *config.RunSpec) string {
	n, err := spec.Renumbering()
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprint(spec.Sites.Classes)
	for _, c := range spec.Sites.Attributes {
		text += fmt.Sprintf(" %s%v", c.Name, append(c.Values, strings.Fields(strings.Trim(fmt.Sprint(c.Bins), "[]"))...))
	}
	text += fmt.Sprint(": ", n.Classes)
	for i, values := range n.Values {
		text += fmt.Sprintf(" %d%v", n.Attributes[i], values)
	}
	return text
}

func TestSitesWithEqualLabelsAgree(t *testing.T) {
	for _, c := range []struct{ sites, want string }{
		{"=01_TUMOR,02_STROMA; =Stroma,tumor", "[01_TUMOR 02_STROMA]: [1 0]"},
		{"=cyst,no_tumor; =2-No-Tumor,1.cyst", "[cyst no_tumor]: [1 0]"},
		{"=bénin,malin; =malin," + norm.NFD.String("bénin"), "[bénin malin]: [1 0]"},
		{"=Straße,b; =STRASSE,ｂ", "[Straße b]: [0 1]"},
		{"=1,2; =2.0,01", "[1 2]: [1 0]"},
		{"=normal,cyst; =normal,Tumour; =tumour,normal", "[normal cyst Tumour]: [2 0]"},
		{"=1_grade,2_grade; =2_grade,3_grade", "[1_grade 2_grade 3_grade]: [1 2]"},
		{"=class0,class1; =class1,class2", "[class0 class1 class2]: [1 2]"},
		{"=Cyst,cyst; =cyst", "[Cyst cyst]: [1]"},
		{"=a,tumor; =a,tumour --tumour=tumor", "[a tumor]: [0 1]"},
		{"=a,tumor; =a,tumour --tumour=tumour", "[a tumor tumour]: [0 2]"},
		{"=a,cyst; =a,Cyst --Cyst=Cyst", "[a cyst Cyst]: [0 2]"},
		{"=a; =x,y --x=b y=b b=b", "[a b]: [1 1]"},
		{"=a,b; =a,k:x=y --k:x=y=b", "[a b]: [0 1]"},
		{"label=a,b; dx=a,b", "[a b]: [0 1]"},
		{"grade=1,2; stage=1,2 --stage=grade", "[1 2]: [0 1]"},
		{"dx=a sex=female,male size=S,M; dx=a Size=M,S sex=M,F --F=female sex:M=male",
			"[a] sex[female male] size[S M]: [0] 1[1 0] 0[1 0]"},
		{"dx=a sex=F,M; dx=a Geschlecht=m,w --Geschlecht=sex w=F", "[a] sex[F M]: [0] 0[1 0]"},
		{"dx=a sex=F,M; dx=a sex?0,1 --0=M 1=F", "[a] sex[F M]: [0] 0[1 0]"},
		{"dx=a sex?0,1; dx=a sex=F,M --F=1 M=0", "[a] sex[0 1]: [0] 0[1 0]"},
		{"dx=a p?0,1 q?0,1; dx=a p=ja,nein q=ja,nein --*:ja=yes *:nein=no", "[a] p[0 1] q[0 1]: [0] 0[1 0] 1[1 0]"},
		{"dx=a p?No,Yes; dx=a p?0,1 --0=1 1=0", "[a] p[No Yes]: [0] 0[1 0]"},
		{"dx=a p?No,Yes; dx=a p?no,x", "[a] p[No Yes]: [0] 0[0 1]"},
		{"dx=a grade=0,1,2; dx=a grade?0,1", "[a] grade[0 1 2]: [0] 0[0 1]"},
		{"dx=a f|edema,mass; dx=a Mass?0,1 edema?no,yes", "[a] f[edema mass]: [0] 1[0 1] 0[0 1]"},
		{"dx=a mass?0,1; dx=a f|edema,mass", "[a] mass[0 1] f[edema]: [0] 1[0 1] 0[0 1]"},
		{"dx=a f|edema; dx=a Befunde|mass,edema", "[a] f[edema mass]: [0] 1[0 1] 0[0 1]"},
		{"dx=a f|edema,mass; dx=a f|mass", "[a] f[edema mass]: [0] 1[0 1]"},
		{"dx=a age#40; dx=a age=old,young --young=<40 old=40+", "[a] age[40]: [0] 0[1 0]"},
		{"dx=a age=old,young; dx=a age#40 --<40=young 40+=old", "[a] age[old young]: [0] 0[1 0]"},
	} {
		spec, _, err := agree(strings.Split(c.sites, "; ")...)
		if err != nil {
			t.Errorf("%s: %v", c.sites, err)
		} else if got := describe(spec); got != c.want {
			t.Errorf("%s: got %s, want %s", c.sites, got, c.want)
		}
	}
}

func TestADoubtStopsTheAgreement(t *testing.T) {
	for _, c := range []struct{ sites, want string }{
		{"=a,tumor; =a,tumour", "at south, give --map tumour=tumor if they mean the same, and --map tumour=tumour"},
		{"=a,benin; =a,bénin", "--map bénin=benin"},
		{"=a,glioma; =a,glioma_tumor", "--map glioma_tumor=glioma"},
		{"=a,her2+; =a,HER2-", "--map HER2-=her2+"},
		{"=a,1_grade; =a,2_grade", "--map 2_grade=1_grade"},
		{"=a,1_grade,2_grade; =a,grade", "--map grade=1_grade"},
		{"=a,Cyst,cyst; =a,CYST", "--map CYST=Cyst"},
		{"=a,b; =a,b,tumor; =a,b,tumour", "at east"},
		{"=ill,well; =0,1", `site south has ["0" "1"] where site north has ["ill" "well"]`},
		{"=normal,benign,malignant; =normal,gutartig,bösartig", `["gutartig" "bösartig"]`},
		{"=a ~1,2; =a ~region", "--kind"},
		{"grade=1,2; stage=1,2", `column "stage", and site north from "grade"`},
		{"dx=a,b sex=F,M; sex=F,M dx=a,b", "name the same column first"},
		{"dx=a sex=F,M; dx=a sex=m,w", `the values of "sex", site south has ["w"] where site north has ["F"]`},
		{"dx=a sex=F,M; dx=a sex?0,1", `site south has ["0" "1"]`},
		{"dx=a sex=F,M; dx=a gender=F,M", `the labels, site south has ["gender"] where site north has ["sex"]`},
		{"dx=a f|edema,mass; dx=a f=edema,mass", "--separator f="},
		{"dx=a f|edema; dx=a edema=mild,severe", "yes or no"},
		{"dx=a age#40; dx=a age#50", "give the same --bins"},
		{"dx=a sex=F,M; dx=a", "--values"},
		{"dx=a sex=F,M size=S,M --M=male", "sex:M=male or size:M=male"},
		{"dx=a,b --c=a", `one of ["a" "b" "dx"]`},
		{"dx=a,b --a=x a=y", `both "x" and "y"`},
		{"dx=a p?0,1 q?0,1 --q=p", "two of its labels"},
	} {
		if _, _, err := agree(strings.Split(c.sites, "; ")...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", c.sites, err, c.want)
		}
	}
}

func TestTheNotesSayWhatASiteLacks(t *testing.T) {
	_, m, err := agree("dx=a,b organ=lung,skin f|edema,mass ~polyp,tool", "dx=a,c organ=lung,liver,skin f|mass ~tool")
	if err != nil {
		t.Fatal(err)
	}
	notes := strings.Join(m.Differences(), "\n")
	for _, want := range []string{
		`site north lacks the classes ["c"], the values of organ ["liver"]`,
		`site south lacks the classes ["b"], the categories ["polyp"], the labels ["edema"]`,
		`only site south has the class "c"`,
	} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes lack %s:\n%s", want, notes)
		}
	}
}

func TestRenameJoinsTwoNamesOfAnAgreement(t *testing.T) {
	for mappings, want := range map[string]string{
		"Geschwulst=tumour":  "[cyst tumour] sex[F M] p[0 1]: [0 1] 0[1 0] 1[0 1]",
		"sex=gender F=woman": "[cyst tumour Geschwulst] gender[woman M] p[0 1]: [0 2] 0[1 0] 1[0 1]",
		"p=sex":              `has no place for the label "p"`,
		"0=F":                "count by their places",
		"cyst=cyst":          "must differ",
	} {
		spec, _, err := agree("dx=cyst,tumour sex=F,M p?0,1", "dx=Cyst,Geschwulst Sex=m,w p?no,yes --w=F")
		if err != nil {
			t.Fatal(err)
		}
		spec.Sites.Approved = "CODE"
		got := ""
		if spec.Sites, err = Rename(spec, strings.Fields(mappings)); err != nil {
			got = err.Error()
		} else {
			got = spec.Sites.Approved + describe(spec)
		}
		if !strings.Contains(got, want) || strings.Contains(got, "CODE") {
			t.Errorf("%s: got %s, want %s", mappings, got, want)
		}
	}
}

func TestAllSitesHoldOutAlikeForAJointScore(t *testing.T) {
	merged := func(change func(*Proposal)) *Merged {
		all := []Proposal{proposal("north", "a"), proposal("south", "a")}
		all[0].Size = 100
		all[1].Size = 100
		change(&all[1])
		m, err := Merge(Terms{}, all)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	m := merged(func(p *Proposal) { p.TestImages = true })
	if err := m.ShareScore(&config.Score{HeldOut: 0.05}); err != nil || !m.Sites.JointScore || m.Sites.Units() != 195 {
		t.Errorf("got %+v, %v", m.Sites, err)
	}
	if m.ShareScore(&config.Score{HeldOut: 0.5}) == nil {
		t.Error("the host takes half of the units")
	}
	if merged(func(p *Proposal) { p.OwnScore = true }).ShareScore(&config.Score{HeldOut: 0.05}) == nil {
		t.Error("a site's own score becomes joint")
	}
}

func TestMergeRefusesWhatDoesNotFit(t *testing.T) {
	host := proposal("north", "a")
	host.Kinds = []string{"polyp"}
	for want, change := range map[string]func(*Proposal){
		"same unit of privacy":          func(p *Proposal) { p.Grouped = true },
		"has boxes, and the host masks": func(p *Proposal) { p.Boxes = true },
		"both have classes":             func(p *Proposal) { p.Classless = true },
		"malformed":                     func(p *Proposal) { p.Key = "00" },
		"control character":             func(p *Proposal) { p.Kinds[0] = "a\r  approved:" },
		"names of classes":              func(p *Proposal) { p.Kinds = make([]string, maxNames) },
		"KiB of names":                  func(p *Proposal) { p.Classes[0] = strings.Repeat("x", maxProposals) },
	} {
		guest := proposal("south", "a")
		guest.Kinds = []string{"polyp"}
		change(&guest)
		if _, err := Merge(Terms{}, []Proposal{host, guest}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// FuzzMerge gives the host what a guest with the invitation could send.
func FuzzMerge(f *testing.F) {
	spec, _ := specOf("dx=a sex=f,m p?0,1 f|edema,mass age#40")
	host := Describe(spec)
	host.Name = "north"
	host.Key = proposal("north").Key
	seed, _ := json.Marshal(host)
	f.Add(seed, "sex:f=w")
	f.Fuzz(func(t *testing.T, text []byte, mapping string) {
		_, _, _ = host.Map([]string{mapping})
		var p Proposal
		if json.Unmarshal(text, &p) != nil {
			return
		}
		if m, err := Merge(Terms{}, []Proposal{host, p}); err == nil {
			m.Differences()
			if after, _ := json.Marshal(host); m.Sites.Classes[0] != "a" || string(after) != string(seed) {
				t.Errorf("the guest has changed the host's names: %+v", m.Sites)
			}
		}
	})
}
