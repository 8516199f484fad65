package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestCheck: what breaks a program is found, what only this module can use is not.
func TestCheck(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module example.org/m\n\ngo 1.26\n")
	write(t, "internal/own/own.go", "package own\n\ntype Key int\n")
	write(t, "inner/inner.go", `package inner

import "example.org/m/internal/own"

type Box[T any] struct{ Secret own.Key }

func (b *Box[T]) Open(k own.Key) {}
func (b *Box[T]) Weigh() int     { return 0 }
func Make(k own.Key)             {}
func Lost(k own.Key)             {}
func Count() int                 { return 0 }
func Gone()                      {}
`)
	if err := record("old"); err != nil {
		t.Fatal(err)
	}
	if broken, err := check("old"); err != nil || len(broken) > 0 {
		t.Errorf("against itself: %v %v", broken, err)
	}
	write(t, "inner/inner.go", `package inner

import "example.org/m/internal/own"

type Box[T any] struct{ Secret *own.Key }

func (b *Box[T]) Open(k *own.Key)    {}
func (b *Box[T]) Weigh(fast bool) int { return 0 }
func Make(k *own.Key)                {}
func Count() int64                   { return 0 }
func Added()                         {}
`)
	broken, err := check("old")
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(broken)
	want := []string{
		"example.org/m/inner.(*Box[T]).Weigh: changed from func() int to func(bool) int",
		"example.org/m/inner.Count: changed from func() int to func() int64",
		"example.org/m/inner.Gone: removed",
	}
	if !slices.Equal(broken, want) {
		t.Errorf("got  %q\nwant %q", broken, want)
	}
}

func TestGrowthFailsUntilItIsAccepted(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module example.org/m\n\ngo 1.26\n")
	write(t, "a/a.go", "package a\n\ntype inner struct{}\ntype Box struct{ *inner }\ntype Lid interface{}\n")
	if err := errors.Join(record("old"), accept("old", "list")); err != nil {
		t.Fatal(err)
	}
	expect := func(want ...string) {
		t.Helper()
		problems, err := unreviewed("old", "list")
		for i := range problems {
			problems[i], _, _ = strings.Cut(strings.TrimPrefix(problems[i], "example.org/m/"), ":")
		}
		if err != nil || !slices.Equal(problems, want) {
			t.Errorf("got  %q (%v)\nwant %q", problems, err, want)
		}
	}
	write(t, "a/internal/own/own.go", "package own\n\nfunc Free() {}\n")
	write(t, "tools/gen/gen.go", "package gen\n\nfunc Free() {}\n")
	expect()

	write(t, "b/b.go", "package b\n\nconst New = 1\n")
	write(t, "a/a.go", `package a

type inner struct{ Promoted, hidden int }
type Box struct {
	*inner
	Field int
}
type Lid interface{ Lift() }

func (*Box) Open() {}
func (Box) shut()  {}
func Make()        {}
`)
	expect("a.Box.Field", "a.Box.Open", "a.Box.Promoted", "a.Lid.Lift", "a.Make", "b.New")
	if err := accept("old", "list"); err != nil {
		t.Fatal(err)
	}
	expect()

	write(t, "b/b.go", "package b\n\nconst Renamed = 1\n")
	expect("b.Renamed", "b.New")
}

func write(t *testing.T, name, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}
