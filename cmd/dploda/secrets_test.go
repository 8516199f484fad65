package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/system/logs"
)

func TestNoHelpErrorOrLogShowsASecret(t *testing.T) {
	secret := strings.Repeat("Secret12", 10)
	t.Setenv("DPLODA_TOKEN", secret)
	t.Setenv("HF_TOKEN", secret)
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		if strings.Contains(helpOf(t, append([]string{"help"}, strings.Fields(cmd.CommandPath())[1:]...)...), secret) {
			t.Errorf("the help of %s shows a token", cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(newRoot())

	for _, text := range []string{"dploda-join-1." + secret, "dploda-worker-1." + secret, "dploda-coordinator-1." + secret, "hf_" + secret, "nats://user:" + secret + "@host:4222"} {
		_, _, stderr := run(t, "worker", text)
		var log bytes.Buffer
		logs.JSON.New(&log).Warn("refused", "cause", text)
		for _, shown := range []string{stderr, log.String()} {
			if strings.Contains(shown, secret[:8]) || !strings.Contains(shown, "[redacted]") {
				t.Errorf("a misplaced secret is shown as %s", shown)
			}
		}
	}
}
