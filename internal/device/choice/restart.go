package choice

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/system/safeguard"
)

// NVIDIA's driver promises a process nothing after a fault within a kernel, on any of its GPUs. So when
// one of several fails, the program begins again on the others, and its command resumes.

// restartVariable is set by dploda itself when it restarts after a GPU has failed: how often it has, and the GPUs that remain.
const restartVariable = "DPLODA_GPU_RESTART"

// mostRestarts ends a command whose GPU keeps failing at work, though it passes the self-check.
const mostRestarts = 8

// AfterRestart is the choice with the GPUs that [Device.Restart] left, if that began this program.
func (c Choice) AfterRestart() Choice {
	count, remaining, _ := strings.Cut(os.Getenv(restartVariable), ":")
	c.restarts, _ = strconv.Atoi(count)
	c.remaining = remaining
	os.Unsetenv(restartVariable) // worker processes are told their own GPUs
	return c
}

// MayRestart reports whether other GPUs would take over from one that fails.
func (d *Device) MayRestart() bool { return len(d.cards) > 1 && d.Choice.restarts < mostRestarts }

// Remaining checks the GPUs. It returns why one is lost, if any is, and the UUIDs of those to go on with. If this
// process has lost all, the next one's self-check must tell which are sound.
func (d *Device) Remaining() (uuids string, lost error) {
	var all, sound []string
	for i, err := range d.checkEach() {
		if all, lost = append(all, d.cards[i].UUID), cmp.Or(lost, err); err == nil {
			sound = append(sound, d.cards[i].UUID)
		}
	}
	return cmp.Or(strings.Join(sound, ","), strings.Join(all, ",")), lost
}

// Restart begins this program again on the GPUs that [Device.Remaining] named. It returns only if it cannot.
func (d *Device) Restart(uuids string) error {
	return safeguard.Restart(restartVariable, fmt.Sprintf("%d:%s", d.Choice.restarts+1, uuids))
}
