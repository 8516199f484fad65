package jobs

import (
	"errors"
	"fmt"
	"slices"
)

// Times in seconds.
const (
	day = 24 * 60 * 60
	// MaxTokenLife is how long a token may be valid.
	MaxTokenLife = 30 * day
	// forgetAfter is how long after its end a token is remembered, unless another one
	// needs its place, so that who tries it learns why it is refused.
	forgetAfter = 30 * day
)

func (m *Machine) addToken(e AddToken) (bool, error) {
	for _, t := range m.s.Tokens {
		if t.Token == e.Token {
			if t.Worker != e.Worker || t.By != e.By || t.SamplingOnly != e.SamplingOnly {
				return false, errors.New("a token that was made before, for something else")
			}
			return false, nil // a repetition, whose clock is another
		}
	}
	kept := slices.DeleteFunc(slices.Clone(m.s.Tokens), func(t Token) bool { return t.Expires < e.Time-forgetAfter })
	if len(kept) >= maxTokens {
		ended := slices.IndexFunc(kept, func(t Token) bool { return t.UsedBy != "" || t.Expires < e.Time })
		if ended < 0 {
			return false, fmt.Errorf("%d tokens wait for their workers; use some, or wait until they expire", maxTokens)
		}
		kept = slices.Delete(kept, ended, ended+1)
	}
	m.s.Tokens = append(kept, Token{AddToken: e})
	return true, nil
}

// ErrNoToken is why a token is refused that was never made, or is forgotten.
var ErrNoToken = errors.New("this cluster does not know the token; make one with 'dploda token create', or with 'dploda token create --sampling-only' for a machine that may not see the images")

// KnowsToken reports whether the token with this hash was made and is not forgotten.
func (v View) KnowsToken(token Hash) bool {
	return slices.ContainsFunc(v.Tokens, func(t Token) bool { return t.Token == token })
}

func (m *Machine) useToken(e UseToken) (bool, error) {
	i := slices.IndexFunc(m.s.Tokens, func(t Token) bool { return t.Token == e.Token })
	if i < 0 {
		return false, ErrNoToken
	}
	t := &m.s.Tokens[i]
	key, known := m.s.Workers[e.Worker]
	reason, evicted := m.s.Evicted[e.Worker]
	create := "dploda token create"
	if t.SamplingOnly { // or following the advice would make the machine a trusted one
		create += " --sampling-only"
	}
	switch {
	case evicted:
		return false, fmt.Errorf("worker %s was evicted: %s", e.Worker, reason)
	case t.UsedBy == e.Worker && t.Key == e.Key:
		return false, nil
	case t.UsedBy != "":
		return false, fmt.Errorf("the token was used before, by worker %s; make a new one with '%s'", t.UsedBy, create)
	case e.Time > t.Expires:
		return false, fmt.Errorf("the token has expired; make a new one with '%s'", create)
	case t.Worker != "" && t.Worker != e.Worker:
		return false, fmt.Errorf("the token is for worker %s, not for %s", t.Worker, e.Worker)
	case known && key != e.Key && t.Worker == "":
		// A token made for this very name is the operator's word that the old
		// worker is gone.
		return false, fmt.Errorf("there is another worker %s; choose another name, or replace it with '%s --name %[1]s'", e.Worker, create)
	}
	t.UsedBy, t.Key = e.Worker, e.Key
	m.s.Workers[e.Worker] = e.Key
	return true, nil
}

func (m *Machine) meet(e Meet) bool {
	if _, known := m.s.Workers[e.Worker]; known {
		return false
	}
	m.s.Workers[e.Worker] = Hash{}
	return true
}

func (m *Machine) evict(e Evict) bool {
	if _, ok := m.s.Evicted[e.Worker]; ok {
		return false // the first reason stands
	}
	m.s.Evicted[e.Worker] = e.Reason
	return true
}

func (m *Machine) readmit(e Readmit) (bool, error) {
	if _, ok := m.s.Evicted[e.Worker]; !ok {
		return false, fmt.Errorf("worker %s is not evicted", e.Worker)
	}
	delete(m.s.Evicted, e.Worker)
	return true, nil
}
