package terminal

import "testing"

// A large network draws less than an image a second: 0 would say that it draws none.
func TestRate(t *testing.T) {
	for perSecond, want := range map[float64]string{0.0372: "0.037", 0.4: "0.4", 9.94: "9.9", 9.96: "10", 811.6: "812"} {
		if got := Rate(perSecond); got != want {
			t.Errorf("%v is %q, want %q", perSecond, got, want)
		}
	}
}

func TestQuote(t *testing.T) {
	for path, want := range map[string]string{"/data/train-1.d": "/data/train-1.d", "Öl fleck": `Öl\ fleck`, "O\u0308l": "O\u0308l", `a"b'c$(d)`: `a\"b\'c\$\(d\)`} {
		if got := Quote(path); got != want {
			t.Errorf("%q is %s, want %s", path, got, want)
		}
	}
}

func TestCount(t *testing.T) {
	for _, tc := range []struct {
		n          int
		what, want string
	}{{1, "run", "1 run"}, {0, "run", "0 runs"}, {2, "array", "2 arrays"}, {2, "entry", "2 entries"}, {1, "class", "1 class"}, {10, "class", "10 classes"}} {
		if got := Count(tc.n, tc.what); got != tc.want {
			t.Errorf("%d of %q is %q, want %q", tc.n, tc.what, got, tc.want)
		}
	}
}
