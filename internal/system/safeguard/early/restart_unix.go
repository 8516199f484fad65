//go:build unix

package early

import "github.com/dploda/dploda/internal/system/safeguard"

// On Windows the first process stays, and must catch Ctrl-C before it starts the second.
func init() {
	_ = safeguard.Process() // main calls it again, and warns
}
