package tags

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"
)

func small(bytes ...byte) (sorted []Tag) {
	slices.Sort(bytes)
	for _, b := range bytes {
		sorted = append(sorted, Tag{b})
	}
	return sorted
}

// write attaches a version, as a process does that does not end meanwhile.
func write(t *testing.T, s *Store, version [16]byte, sorted []Tag) {
	t.Helper()
	if err := s.Prepare(version, Record{Tags: sorted}); err != nil {
		t.Fatal(err)
	}
	if err := s.Confirm(version); err != nil {
		t.Fatal(err)
	}
}

func TestWriteAndRead(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	version, want := [16]byte{9}, small(3, 1, 3, 200)
	write(t, s, version, want)
	again, err := Open(dir, 1)
	if err != nil {
		t.Fatal(err)
	}
	got, err := again.Read(version)
	if diff := cmp.Diff(want, got.Tags); diff != "" || err != nil {
		t.Fatal(diff, err)
	}
	for _, path := range []string{filepath.Join(dir, "site.key"), s.path(version)} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", path, info, err)
		}
	}
	if text := fmt.Sprintf("%v %+v %#v %s %x", s, s, s, s, s); strings.Contains(text, fmt.Sprintf("%x", s.key)) || !strings.Contains(text, "redacted") {
		t.Errorf("the key is printed: %s", text)
	}
}

// What was lost or changed is refused in a sentence, and never read as fewer
// images.
func TestDamageIsRefused(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	a, b := [16]byte{1}, [16]byte{2}
	for _, v := range [][16]byte{a, b} {
		write(t, s, v, small(1, 2, v[0]))
	}
	whole, err := os.ReadFile(s.path(a))
	if err != nil {
		t.Fatal(err)
	}
	refuse := func(name string, content []byte) {
		t.Helper()
		if err := os.WriteFile(s.path(a), content, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Read(a); err == nil || !strings.Contains(err.Error(), "restore the file") {
			t.Errorf("%s: %v", name, err)
		}
	}
	for i := range whole {
		if i > 200 && i < len(whole)-40 && i%4099 > 0 {
			continue // zeros between the tags and the checksum
		}
		changed := bytes.Clone(whole)
		changed[i] ^= 1
		refuse(fmt.Sprint("byte ", i), changed)
		refuse(fmt.Sprint("cut at ", i), whole[:i])
	}
	other, err := os.ReadFile(s.path(b))
	if err != nil {
		t.Fatal(err)
	}
	refuse("another version's", other)
	refuse("longer", append(bytes.Clone(whole), 0))
	refuse("made under another key", encode(make([]byte, 32), a, Record{Tags: small(1, 2, 3)}))
	if err := os.Remove(s.path(a)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Read(a); err == nil || !strings.Contains(err.Error(), "missing") {
		t.Errorf("a missing file: %v", err)
	}
}

// A lost key is not replaced while a version is known under it.
func TestKeyIsNotReplaced(t *testing.T) {
	dir := t.TempDir()
	if _, err := Open(dir, 1); err == nil || !strings.Contains(err.Error(), "site.key") {
		t.Errorf("a missing key: %v", err)
	}
	first, err := Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	second, err := Open(dir, 0)
	if err != nil || !bytes.Equal(first.Key(), second.Key()) {
		t.Error("opening again changes the key")
	}
	if err := os.WriteFile(filepath.Join(dir, "site.key"), first.Key()[:31], 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir, 0); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("a short key: %v", err)
	}
}

// Share is a comparison of all pairs.
func TestShare(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		list := rapid.SliceOfN(rapid.Byte(), 0, 12)
		a, b := small(list.Draw(rt, "a")...), small(list.Draw(rt, "b")...)
		want := slices.ContainsFunc(a, func(x Tag) bool { return slices.Contains(b, x) })
		if Share(a, b) != want {
			rt.Fatalf("%v and %v: %v", a, b, !want)
		}
	})
}

// A process may end between Prepare and Confirm: if the ledger has the version,
// its tags are there, else they mean nothing. Confirmed tags of a version that
// the ledger does not know are found.
func TestPreparedTags(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	version, want := [16]byte{9}, small(3, 1)
	if err := s.Prepare(version, Record{Tags: want}); err != nil {
		t.Fatal(err)
	}
	if path, err := Unknown(dir, nil); path != "" || err != nil {
		t.Errorf("prepared tags are taken for confirmed ones: %s, %v", path, err)
	}
	if got, err := s.Read(version); err != nil || !slices.Equal(got.Tags, want) {
		t.Errorf("prepared tags of an attached version: %v, %v", got, err)
	}
	if path, err := Unknown(dir, [][16]byte{{1}, version}); path != "" || err != nil {
		t.Errorf("a known version's tags: %s, %v", path, err)
	}
	if path, err := Unknown(dir, [][16]byte{{1}}); path != s.path(version) || err != nil {
		t.Errorf("a forgotten version's tags: %q, %v", path, err)
	}
}

func FuzzDecode(f *testing.F) {
	key, version := bytes.Repeat([]byte{1}, 32), [16]byte{5}
	units := []Unit{
		{Name: OfName(key, "ann"), CountsOnce: true, Images: []Image{{Stored: Tag{1}, Path: Tag{2}, Likenesses: small(3)}, {Stored: Tag{4}, Flat: true}}},
		{Unread: true, Conflicting: true, Images: []Image{{Stored: Tag{5}, PassedOver: true}}},
	}
	for _, r := range []Record{{Tags: small(1, 2, 2), Partial: true}, NewRecord(units, []byte("settings"))} {
		whole := encode(key, version, r)
		if got, err := decode(key, version, whole); err != nil || !cmp.Equal(got, r, cmpopts.EquateEmpty()) {
			f.Errorf("%v is read as %v: %v", r, got, err)
		}
		f.Add(whole[:len(whole)-32])
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		b := append(bytes.Clone(body), checksum(key, body)...) // else no mutation would pass it
		r, err := decode(key, version, b)
		if err != nil {
			return
		}
		if again, err := decode(key, version, encode(key, version, r)); err != nil || !slices.Equal(r.Tags, again.Tags) {
			t.Fatalf("tags that were read and written again are others: %v", err)
		}
	})
}

// Who sees how long a file is, as on the network between coordinators, does not learn whether
// one image more is in it.
func TestLengthsTellNoCount(t *testing.T) {
	length := func(images int) int {
		units := slices.Repeat([]Unit{{Images: []Image{{Stored: Tag{1}, Path: Tag{2}}}}}, images)
		return len(encode(make([]byte, 32), [16]byte{}, NewRecord(units, nil)))
	}
	for _, images := range []int{0, 1, 300, 3600} {
		if length(images) != block || length(images+3640) != 2*block {
			t.Errorf("the tags of %d images take %d bytes, of 3,640 more %d", images, length(images), length(images+3640))
		}
	}
}
