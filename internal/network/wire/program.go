package wire

import "strings"

const versionKey = "Dploda-Version"

// VersionHeader returns the header of a worker's Hello, with the version of its program. That is for people, and is not signed.
func VersionHeader(version string) map[string][]string {
	return map[string][]string{versionKey: {version}}
}

// VersionIn returns the version in a header, or "" if it is not fit to be shown.
func VersionIn(header map[string][]string) string {
	version := strings.Join(header[versionKey], " ")
	if len(version) > MaxName || strings.ContainsFunc(version, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return ""
	}
	return version
}
