package config

// This file has the owner's own text on the page for an ethics board. It is published without noise, and changes no result.

// noticeText is one such key. Its limit keeps the page on one sheet.
type noticeText struct {
	key, text string
	limit     int
}

func (r *RunSpec) notice() []noticeText {
	return []noticeText{
		{"about", r.About, 500}, {"owner", r.Owner, 100}, {"contact", r.Contact, 100},
		{"licence", r.Licence, 200}, {"withdrawal", r.Withdrawal, 200},
	}
}

// Unstated lists the keys of the page for an ethics board that are empty.
func (r *RunSpec) Unstated() []string {
	var keys []string
	for _, t := range r.notice() {
		if t.text == "" {
			keys = append(keys, t.key)
		}
	}
	return keys
}

func (r *RunSpec) checkNotice(c *checker) {
	for _, t := range r.notice() {
		length := len([]rune(t.text))
		c.require(t.key, length <= t.limit, "has %d characters; the report's first page has room for %d", length, t.limit)
	}
}

func (r *RunSpec) clearNotice() {
	r.About = ""
	r.Owner = ""
	r.Contact = ""
	r.Licence = ""
	r.Withdrawal = ""
}
