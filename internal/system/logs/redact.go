package logs

import (
	"io"
	"regexp"
	"strings"
)

var (
	tokens   = regexp.MustCompile(`(dploda-(?:join|worker|coordinator|sites)-\d+\.)[\w-]{16,}|\b(hf_)[A-Za-z0-9]{30,}`)
	userinfo = regexp.MustCompile(`(://)[^/\s"]+@`)
)

// Redact hides tokens and the credentials in URLs. Messages quote their input, and a secret may
// have been pasted in the place of any argument.
func Redact(text string) string {
	return userinfo.ReplaceAllString(tokens.ReplaceAllStringFunc(text, redactToken), "${1}[redacted]@")
}

// redactToken spares a coordinator's host name in Kubernetes, which begins like a token.
func redactToken(token string) string {
	if strings.HasSuffix(token, ".dploda-coordinator") {
		return token
	}
	return tokens.ReplaceAllString(token, "${1}${2}[redacted]")
}

// redacting applies Redact to each write, which for package slog is one record.
type redacting struct{ w io.Writer }

func (r redacting) Write(record []byte) (int, error) {
	if _, err := io.WriteString(r.w, Redact(string(record))); err != nil {
		return 0, err
	}
	return len(record), nil
}
