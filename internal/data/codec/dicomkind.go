package codec

import (
	"regexp"
	"strings"
)

// The kinds of files in an exported study. Configs name them.
const (
	Acquired         = "acquired"
	SecondaryCapture = "secondary_capture"
	Localizer        = "localizer"
	ScreenSave       = "screen_save" // also dose and protocol pages
	Segmentation     = "segmentation"
	NonImage         = "non_image" // reports, presentation states, radiotherapy plans and dose grids
)

// Kinds begin with the one that is most likely meant to be trained on.
var Kinds = []string{Acquired, SecondaryCapture, Localizer, ScreenSave, Segmentation, NonImage}

var (
	// The ImageType of GE's, Philips' and Siemens' dose pages.
	screenType        = regexp.MustCompile(`(?i)SCREEN[ _]?(SAVE|SHOT)|DOSE[-_ ](INFO|REPORT)|CT_SOM\d PROT`)
	screenDescription = regexp.MustCompile(`(?i)dose[-_ ]?(report|info|record|summary)|patient protocol|screen[-_ ]?(save|shot)`)
	// ImageType defines LOCALIZER for CT (PS3.3, section C.8.2.1.1.1). In MR only the description tells.
	localizerDescription = regexp.MustCompile(`(?i)locali[sz]er|scout|topogram|scanogram|surview|^survey|3[-_ ]?pl(ane)?[-_ ]?loc`)
	// Scanners put WIP or a coil before the name of a protocol. Radiologists call some examinations surveys, too.
	furtherLocalizers = regexp.MustCompile(`(?i)(^|[^a-z])(survey|locator|scano|smartbrain)([^a-z]|$)|^(wip[-_ ]*)?loc[-_ \d]*$`)
	examination       = regexp.MustCompile(`(?i)skelet|bone|osseous|myelom|metasta|trauma`)
)

// unusualLocalizer reports a scout by a description that only some scanners give it.
func (f *dicomFile) unusualLocalizer() bool {
	modality, description := dicomText(f.facts[dicomModality]), []byte(dicomText(f.facts[dicomDescription]))
	return (modality == "CT" || modality == "MR") && furtherLocalizers.Match(description) && !examination.Match(description)
}

func (f *dicomFile) kind() string {
	class := strings.TrimPrefix(dicomText(f.facts[dicomClassUID]), "1.2.840.10008.5.1.4.1.1.") // PS3.6, annex A
	modality, imageType, description := dicomText(f.facts[dicomModality]), string(f.facts[dicomImageType]), f.facts[dicomDescription]
	switch {
	case !f.has(dicomRows) || class == "481.2":
		return NonImage
	case class == "66.4" || modality == "SEG":
		return Segmentation
	case screenType.MatchString(imageType) || screenDescription.Match(description):
		return ScreenSave
	case strings.Contains(imageType, "LOCALIZER") || (modality == "CT" || modality == "MR") && localizerDescription.Match(description):
		return Localizer
	case class == "7" || strings.HasPrefix(class, "7."):
		return SecondaryCapture
	}
	return Acquired
}

// burnedIn reads on from Rows. Damage there is left for the decoder to report.
func (f *dicomFile) burnedIn() bool {
	for {
		if e, err := f.unread.next(); err != nil || e.tag >= dicomBurnedIn {
			return e.tag == dicomBurnedIn && strings.EqualFold(dicomText(e.value), "YES")
		}
	}
}
