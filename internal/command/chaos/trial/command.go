package trial

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// stopTime is from SIGTERM to SIGKILL.
const stopTime = 10 * time.Second

// Environment returns the environment of a site's commands. It keeps the user's own overrides, cluster and ledgers out,
// and the sites off a GPU, which they could not share.
func (t *Trial) Environment(s Site) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "DPLODA_") && !strings.HasPrefix(v, "DPLODA_CPU")
	})
	return append(env, "DPLODA_DEVICE=cpu", "XDG_STATE_HOME="+t.Path(s, State))
}

// do says a command and runs it in a site's folder. see, unless it is nil, is given each line that it prints.
func (t *Trial) do(ctx context.Context, s Site, secrets map[string]string, see func(line string), args ...string) error {
	cmd := exec.CommandContext(ctx, t.Program, args...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr, cmd.WaitDelay = t.Path(s), t.Environment(s), t.Attr, stopTime
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	line := s.Name + "$ dploda " + strings.Join(args, " ")
	for name, value := range secrets {
		cmd.Env, line = append(cmd.Env, name+"="+value), line+" # with $"+name
	}
	t.Say(line)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}
	var complaint string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if text, ok := strings.CutPrefix(lines.Text(), "dploda: "); ok {
			complaint = text
		} else if see != nil {
			see(lines.Text())
		}
	}
	_, _ = io.Copy(io.Discard, out) // after a line that is too long
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%q has failed: %s", line, cmp.Or(complaint, err.Error()))
	}
	return nil
}

func (t *Trial) show(line string) { t.Say(strings.TrimRight("  "+line, " ")) }
