package survey

import (
	"regexp"
	"slices"
	"strings"
)

// No list holds all surnames. So values that are written like names count as names, unless they are ordinary words.

var (
	// properName matches Okonkwo, OKONKWO, O'Dwyer, van der Meulen and Thiruvengadam, R.; but no abbreviation such as MLO.
	properName = regexp.MustCompile(`^((van|von|de[nrl]?|d[aiu]|dos|l[ae]|al|el|bin|te[nr]|zu)[ -])*(\p{Lu}['’])?(\p{Lu}\p{Ll}{2}|\p{Lu}{5}|Ma?c\p{Lu})[\pL ,.'’-]*$`)

	// ordinaryEnding matches endings that many nouns and adjectives have, and few surnames.
	ordinaryEnding = regexp.MustCompile(`..(oma|omata|itis|osis|asis|a?emia|pathy|plasia|trophy|megaly|cyte|phil|blast|thorax|ectomy|scopy|graphy|logy|[st]ion|ment|ness|[ae]nce|ity|ure|ism|` +
		`ous|ive|ular|[ao]ry|[ai]ble|oid|less|[ae]nt|ior|ical|ial|[nrt]al|[nrt]ic|[^e]ed|ate|ung|heit|keit|lich)s?$`)

	// ordinaryWords are frequent in the values or the names of labels.
	ordinaryWords = strings.Fields(`yes no not non none other unknown true false good bad poor fair pass fail low medium high mild severe early late small large big
		short tall thin thick weak strong soft hard wet dry hot cold new old young adult child infant alive dead healthy ill sick normal abnormal benign acute stable
		male female man men woman women boy girl sex gender race asian african american european caucasian latino smoker former never
		left right both upper lower middle top bottom front back rear side inner outer up down north south east west supine prone erect upright oblique view plane
		red green blue yellow orange pink purple brown black white grey gray dark light bright clear blurry sharp colour color tone round oval square flat smooth rough dense solid shape size
		day night dawn dusk spring summer autumn winter sunny cloudy overcast rain rainy snow snowy fog foggy indoor outdoor urban season weather scene
		head neck face scalp eye ear nose chest breast abdomen pelvis spine trunk torso arm hand wrist elbow shoulder hip leg knee ankle foot skin bone brain heart lung liver kidney colon organ tissue cell blood body part site
		mass nodule cyst polyp ulcer cancer tumor tumour edema oedema hernia pneumonia covid emphysema nevus naevus stroma stain stage grade type subtype status state finding disease
		rust dent crack scratch pore hole spot patch patches scale crazing chip burr blight rot mold mould leaf fruit flower plant tree crop defect damage steel metal wood glass paper
		cat dog bird fish horse cow sheep deer frog car truck bus bike ship plane object species breed
		siemens philips canon toshiba hitachi fuji fujifilm hologic olympus zeiss leica nikon sony topcon aperio hamamatsu manufacturer vendor scanner device camera model brand`)
)

func ordinary(text string) bool {
	return slices.ContainsFunc(wordsOf(text), func(word string) bool {
		return slices.Contains(ordinaryWords, word) || slices.Contains(ordinaryWords, strings.TrimSuffix(word, "s")) || ordinaryEnding.MatchString(word)
	})
}

// properNames returns the values that are written like people's names. It returns nil unless they are most of the
// column's values, or if the column's own name is an ordinary word that explains them.
func properNames(column string, values []string) []string {
	names := slices.DeleteFunc(slices.Clone(values), func(value string) bool { return !properName.MatchString(value) || ordinary(value) })
	explains := slices.ContainsFunc(wordsOf(column), func(word string) bool { return slices.Contains(ordinaryWords, word) || labelName.MatchString(word) })
	if len(names) < 2 || 2*len(names) <= len(values) || explains || labelName.MatchString(plain(column)) {
		return nil
	}
	slices.Sort(names)
	return names
}
