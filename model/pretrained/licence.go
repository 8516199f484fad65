package pretrained

import (
	"bytes"
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/system/disk"
)

// licences has the texts of licences that a model's card may name, by their names on the Hugging Face Hub.
//
//go:embed licences
var licences embed.FS

const maxLicenceBytes = 1 << 18

var (
	licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|notice|copying)([-_][\w-]+)?(\.(md|txt|rst))?$`)
	cardLicence = regexp.MustCompile(`(?m)^license(_name|_link)?: *["']?([ -~]+?)["']? *\r?$`)
)

// loadLicence joins the licences and notices in the base's folders. Without any, it goes by the model's card.
func (b *Base) loadLicence(place location) error {
	if IsBuiltin(b.Source) {
		b.Licence, _ = licences.ReadFile("licences/apache-2.0.txt") // embedded: cannot fail
		return nil
	}
	folders := slices.DeleteFunc([]string{pipelineOf(place.network), place.network, place.coder}, func(f string) bool { return f == "" })
	var texts [][]byte
	for _, folder := range folders {
		entries, _ := os.ReadDir(folder) // the network has been read from it
		for _, e := range entries {
			if !licenceFile.MatchString(e.Name()) || e.IsDir() {
				continue
			}
			text, err := disk.ReadRegular(filepath.Join(folder, e.Name()), maxLicenceBytes)
			if err != nil {
				return fmt.Errorf("the base's licence, which every share carries, cannot be read: %w", err)
			}
			if len(text) > 0 && !slices.ContainsFunc(texts, func(other []byte) bool { return bytes.Equal(other, text) }) {
				texts = append(texts, text)
			}
		}
	}
	if b.Licence = bytes.Join(texts, []byte("\n\n")); len(texts) == 0 {
		b.licenceOfCard(filepath.Join(folders[0], "README.md"))
	}
	return nil
}

func (b *Base) licenceOfCard(path string) {
	card, _ := disk.ReadRegular(path, 1<<20) // a base needs none
	head, _, _ := strings.Cut(string(card), "\n---")
	var named []string
	for _, m := range cardLicence.FindAllStringSubmatch(head, -1) {
		named = append(named, m[2])
	}
	if named == nil || !strings.HasPrefix(head, "---") {
		return
	}
	var err error
	if b.Licence, err = licences.ReadFile("licences/" + named[0] + ".txt"); err != nil {
		said := "the base's card names its licence (" + strings.Join(named, ", ") + "), but its folder lacks the text"
		b.Licence = []byte("This is not a licence: " + said + ".\nWhoever passes this folder on must get that text, and pass it on too.\n")
		b.Notes = append(b.Notes, said+": save it there as LICENSE, so that shares carry it")
	}
}

func (b *Base) saveLicence(folder string) error {
	if len(b.Licence) == 0 {
		return nil
	}
	return disk.Write(filepath.Join(folder, bases.LicenceFile), b.Licence)
}
