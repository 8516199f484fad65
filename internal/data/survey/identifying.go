package survey

import (
	"regexp"
	"slices"
	"strings"
)

// A label's values are published. Counting units does not catch a value that identifies somebody but is shared by many
// images, such as a physician's name, so this file looks at the words.

var (
	wordStart = regexp.MustCompile(`(\p{Ll})(\p{Lu})`)
	nonWord   = regexp.MustCompile(`\PL+`)

	// identifyingName matches the end of a column's name, in words.
	identifyingName = regexp.MustCompile(`(^| )(` +
		`(sur|last|first|family|given|maiden|full|middle|fore|nick|user|employee|staff|account|author) ?name|initials|` +
		`physician|doctor|dr|gp|(radio|patho|dermato|onco|cardio|ophthalmo|techno)logist|surgeon|clinician|consultant|attending|referrer|nurse|dentist|` +
		`provider|practitioner|midwife|(thera|endosco)pist|` +
		`(sono|radio|photo)grapher|technician|operator|inspector|annotator|reader|rater|grader|reviewer|examiner|rad|employee|clerk|teller|(signed|read|reviewed|reported|created|checked|referred|performed|acquired|taken|annotated|labell?ed|approved|entered) by|` +
		`post(al)? ?code|zip ?(code)?|address|street|city|town|village|county|municipality|neighbou?rhood|birthplace|e ?mail|(tele)?phone|iban|ssn|passport|` +
		`dob|birth ?(date|day)|date of birth|` +
		`(nach|vor|familien)name|\pL*(arzt|ärztin)|befunder|prüfer|plz|postleitzahl|wohnort|stra(ß|ss)e|geburtsdatum|` +
		`pr[ée]nom|nom de famille|m[ée]decin|code postal|apellidos?|m[ée]dico|c[óo]digo postal|cognome|achternaam` +
		`)s?( (on|in|of|at)( \pL+)+| first| last| full)?( (name|id|no|nr|number|code))?$`)
	// mayIdentify matches column names such as "name" or "date", which may or may not be about people.
	mayIdentify = regexp.MustCompile(`^(name|nom|nombre|naam|cap|cp)$|(^| )(date|datum|time(stamp)?)( |$)`)

	identifyingValue = regexp.MustCompile(`^((Dr|Prof|Mr|Mrs|Ms|Herr|Frau|Mme)(\. ?| )\p{Lu}.*|.*\pL,? (MD|M\.D\.|PhD)|\pL+\^[\pL^ ]*|` + // people
		`\S+@\S+\.\pL+|\+\d[\d ()/-]{7,}|` +
		`[A-Z]{1,2}\d[A-Z\d]? \d[A-Z]{2}|[A-Z]\d[A-Z] \d[A-Z]\d|\d{5}-\d{4}|\d{4} [A-Z]{2})$`) // postcodes
	mayIdentifyValue = regexp.MustCompile(`^(\d{5}|\d{4}-\d\d-\d\d.*|\d\d?[./]\d\d?[./]\d{4}|\p{Lu}\p{Ll}+, \p{Lu}(\p{Ll}+|\.)|\p{Lu}\. ?\p{Lu}\p{Ll}+)$`)

	// personalNames are common surnames and given names that mean little else.
	personalNames = strings.Fields(`smith johnson williams jones miller davis wilson anderson taylor thomas moore jackson thompson harris clark lewis robinson
		walker wright allen scott adams baker nelson evans roberts davies hughes murphy kelly brien garcia garcía rodriguez rodríguez martinez martínez hernandez
		lopez lópez gonzalez gonzález perez pérez sanchez sánchez fernandez silva santos müller mueller muller schmidt schneider fischer weber meyer meier maier wagner
		becker schulz hoffmann huber keller martin bernard dubois dupont durand rossi russo bianchi jansen novak nowak kowalski ivanov hansen nielsen andersson
		wang li zhang liu chen yang huang kim lee nguyen tran sato suzuki tanaka singh kumar patel sharma khan ali ahmed cohen okafor yilmaz
		james john robert michael david richard joseph charles daniel matthew paul andrew peter george william stephen steven kevin brian eric hans klaus jürgen pierre jean luis carlos
		josé jose juan marco giovanni mohammed muhammad ivan mary patricia jennifer linda elizabeth barbara susan sarah sara karen lisa nancy emily emma laura julia anna ann anne jane maria
		marie sophie petra fatima priya`)
)

func wordsOf(text string) []string {
	return strings.Fields(nonWord.ReplaceAllString(strings.ToLower(wordStart.ReplaceAllString(text, "$1 $2")), " "))
}

// identifies reports whether a column's name or values point to people, or to where they live. named says that the
// owner named the column; if not, weaker signs are enough.
func identifies(name string, values []string, named bool) bool {
	words := strings.Join(wordsOf(name), " ")
	if identifyingName.MatchString(words) || !named && mayIdentify.MatchString(words) {
		return true
	}
	doubts, telling := !named && !labelName.MatchString(plain(name)), 0
	for _, value := range values {
		if identifyingValue.MatchString(value) ||
			doubts && (mayIdentifyValue.MatchString(value) || slices.ContainsFunc(wordsOf(value), func(word string) bool { return slices.Contains(personalNames, word) })) {
			telling++
		}
	}
	return 3*telling > len(values)
}
