package pretrained

import (
	"bytes"
	_ "embed"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
)

//go:embed licences/apache-2.0.txt
var apache []byte

// A paragraph stands in for a licence whose text is missing. It travels with the base as that text would.
const standIn = "This is not a licence. A model card names the licence (%s), and its text was missing. Whoever passes this folder on must add that text."

var standInPattern = regexp.MustCompile(fmt.Sprintf(regexp.QuoteMeta(standIn), "(.*)"))

// loadLicence reads the licence of a base, and notes a text that is missing.
func (b *Base) loadLicence(place location) error {
	if IsBuiltin(b.Source) {
		b.Licence = apache
		return nil
	}
	err := b.AddLicence(slices.DeleteFunc([]string{pipelineOf(place.network), place.network, place.coder}, func(f string) bool { return f == "" })...)
	if missing := b.MissingLicence(); missing != "" {
		b.Notes = append(b.Notes, terminal.Harmless("a share must carry the base's licence ("+missing+"), and the base's folder lacks its text: save that there as LICENSE"))
	}
	return err
}

// AddLicence adds the licences and notices in the folders of one model. Without a licence, it goes by the first one's card.
func (b *Base) AddLicence(folders ...string) error {
	var licences, notices []string
	for _, folder := range folders {
		l, n := bases.LegalFiles(folder)
		licences, notices = append(licences, l...), append(notices, n...)
	}
	if licences == nil {
		b.addText(licenceOfCard(folders[0]))
	}
	for _, path := range slices.Concat(licences, notices) {
		text, err := disk.ReadRegular(path, bases.MaxLicenceBytes)
		if err != nil {
			return fmt.Errorf("the base's licence, which every share carries, cannot be read: %w", err)
		}
		if len(licences) > 1 { // the owner has added the text
			text = standInPattern.ReplaceAll(text, nil)
		}
		b.addText(text)
	}
	return nil
}

func (b *Base) addText(text []byte) {
	if bytes.Contains(b.Licence, text) {
		return
	}
	if len(b.Licence) > 0 {
		text = slices.Concat(b.Licence, []byte("\n\n"), text)
	}
	b.Licence = text
}

func licenceOfCard(folder string) []byte {
	said := bases.CardLicence(folder)
	switch {
	case said == nil:
		return nil
	case said[0] == "apache-2.0":
		return apache
	}
	for _, path := range bases.LicencesOnHub[said[0]] {
		said = append(said, "https://huggingface.co/"+path)
	}
	return fmt.Appendf(nil, standIn, strings.Join(said, ", "))
}

// MissingLicence names a licence of the base whose text Licence lacks; "" if there is none.
func (b *Base) MissingLicence() string {
	if m := standInPattern.FindSubmatch(b.Licence); m != nil {
		return string(m[1])
	}
	return ""
}

func (b *Base) saveLicence(folder string) error {
	if len(b.Licence) == 0 {
		return nil
	}
	return disk.Write(filepath.Join(folder, bases.LicenceFile), b.Licence)
}
