package crew

import (
	"strings"
	"testing"
)

// A worker's crash must not carry values into the log.
func TestLastWordsHoldNoTrace(t *testing.T) {
	for _, tc := range []struct{ text, want string }{
		{"dploda: this worker's images are not the coordinator's\n", "dploda: this worker's images are not the coordinator's"},
		{"a\n\n  b\n", "a; b"},
		{"", ""},
		{"dploda: hello\npanic: runtime error: index out of range [4711] with length 10\n\ngoroutine 1 [running]:\nmain.f(0x4711)\n", "dploda: hello; it crashed"},
		{"fatal error: concurrent map writes\n\ngoroutine 4711 [running]:\n", "it crashed"},
		{"SIGSEGV: segmentation violation\nPC=0x4711\n", "it crashed"},
		{"unexpected fault address 0x4711\nfatal error: fault\n", "it crashed"},
	} {
		if got := lastWords(tc.text); got != tc.want || strings.Contains(got, "4711") {
			t.Errorf("%q becomes %q, want %q", tc.text, got, tc.want)
		}
	}
}
