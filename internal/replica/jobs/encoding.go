package jobs

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
)

// entryMagic opens every entry; its number is the version of the format. A
// ledger's entry begins with other bytes.
const entryMagic = "dploda cluster 1\n"

// MaxEntry bounds an encoded entry, in bytes.
const MaxEntry = 1 << 20

// envelope is an entry as it is written. The id makes every proposal's bytes
// its own, so that applying them a second time can be told from a new proposal.
type envelope struct {
	ID    ID              `json:"id"`
	Kind  string          `json:"kind"`
	Entry json.RawMessage `json:"entry"`
}

// Encode returns the bytes of a new proposal of e. A proposer that does not know
// what became of them proposes the same bytes again.
func Encode(e Entry) ([]byte, error) {
	var id ID
	_, _ = rand.Read(id[:]) // never fails
	return encode(id, e)
}

func encode(id ID, e Entry) ([]byte, error) {
	if err := e.validate(); err != nil {
		return nil, err
	}
	body, err := marshal(e)
	if err != nil {
		return nil, err
	}
	raw, err := marshal(envelope{id, e.kind(), body})
	if err != nil {
		return nil, err
	}
	raw = append([]byte(entryMagic), raw...)
	if len(raw) > MaxEntry {
		return nil, fmt.Errorf("an entry of %d bytes is longer than the %d allowed", len(raw), MaxEntry)
	}
	return raw, nil
}

// IsEntry reports whether raw begins as an entry of this package does.
func IsEntry(raw []byte) bool { return bytes.HasPrefix(raw, []byte(entryMagic)) }

// Decode reads what Encode wrote and nothing else: any changed, missing or
// additional byte that gives another entry is seen by its meaning, any other
// spelling of the same entry is an error.
func Decode(raw []byte) (ID, Entry, error) {
	if !IsEntry(raw) || len(raw) > MaxEntry {
		return ID{}, nil, errors.New("these bytes are not an entry of a cluster of this version")
	}
	var v envelope
	if err := unmarshal(raw[len(entryMagic):], &v); err != nil {
		return ID{}, nil, fmt.Errorf("an entry cannot be read: %w", err)
	}
	e, err := decodeEntry(v.Kind, v.Entry)
	if err != nil {
		return ID{}, nil, err
	}
	again, err := encode(v.ID, e)
	if err != nil {
		return ID{}, nil, err
	}
	if !bytes.Equal(raw, again) {
		return ID{}, nil, errors.New("an entry is not written as this version writes it")
	}
	return v.ID, e, nil
}

// entryTypes has a value of every type of Entry.
var entryTypes = []Entry{
	Submit{}, Begin{}, StageDone{}, NameCheckpoint{}, Finish{}, StopJob{}, StartJob{}, Resubmit{},
	AddToken{}, UseToken{}, Meet{}, Evict{}, Readmit{},
	Agree{}, Announce{}, Forget{}, Destroyed{}, Allow{}, Requirement{},
}

func decodeEntry(kind string, body []byte) (Entry, error) {
	i := slices.IndexFunc(entryTypes, func(e Entry) bool { return e.kind() == kind })
	if i < 0 {
		return nil, fmt.Errorf("an entry has the unknown kind %q", kind)
	}
	e := reflect.New(reflect.TypeOf(entryTypes[i]))
	if err := unmarshal(body, e.Interface()); err != nil {
		return nil, fmt.Errorf("an entry of the kind %s cannot be read: %w", kind, err)
	}
	return e.Elem().Interface().(Entry), nil
}

// marshal writes JSON on one line without a line break.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

func unmarshal(b []byte, v any) error {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	if _, err := dec.Token(); err != io.EOF {
		return errors.New("there is more after its end")
	}
	return nil
}
