package logs

import (
	"io"
	"regexp"
)

var (
	tokens   = regexp.MustCompile(`(dploda-(?:join|worker|coordinator|sites)-\d+\.)[\w-]{16,}|\b(hf_)[A-Za-z0-9]{30,}`)
	userinfo = regexp.MustCompile(`(://)[^/\s"]+@`)
)

// Redact hides tokens and the credentials in URLs. Messages quote their input, and a secret may
// have been pasted in the place of any argument.
func Redact(text string) string {
	return userinfo.ReplaceAllString(tokens.ReplaceAllString(text, "${1}${2}[redacted]"), "${1}[redacted]@")
}

// redacting applies Redact to each write, which for package slog is one record.
type redacting struct{ w io.Writer }

func (r redacting) Write(record []byte) (int, error) {
	if _, err := io.WriteString(r.w, Redact(string(record))); err != nil {
		return 0, err
	}
	return len(record), nil
}
