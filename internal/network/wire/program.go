package wire

import "strings"

const versionKey = "Dploda-Version"

// AddVersion returns the header of a worker's Hello, which may be nil, with the version of its program.
// The version is for people, and is not signed.
func AddVersion(header map[string][]string, version string) map[string][]string {
	if header == nil {
		header = map[string][]string{}
	}
	if version != "" {
		header[versionKey] = []string{version}
	}
	return header
}

// VersionIn returns the version in a header, or "" if it is not fit to be shown.
func VersionIn(header map[string][]string) string {
	version := strings.Join(header[versionKey], " ")
	if len(version) > MaxName || strings.ContainsFunc(version, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return ""
	}
	return version
}
