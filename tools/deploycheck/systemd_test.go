package deploycheck

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var units = []string{"dploda-coordinator.service", "dploda-worker.service", "dploda-relay.service"}

// sections are the keys that the units use, each looked up in systemd's manual:
// a misspelt key is a warning to systemd, and a hole in the fence to us.
var sections = map[string]string{
	"Unit": "Description Documentation Wants After StartLimitIntervalSec",
	"Service": "Type ExecStart ExecStartPre RuntimeDirectory RuntimeDirectoryPreserve Environment EnvironmentFile Restart RestartSec KillSignal KillMode TimeoutStopSec DynamicUser User Group StateDirectory StateDirectoryMode CacheDirectory CacheDirectoryMode UMask " +
		"LimitCORE LimitNOFILE MemorySwapMax NoNewPrivileges CapabilityBoundingSet AmbientCapabilities ProtectSystem ProtectHome ProtectProc ProcSubset " +
		"PrivateTmp PrivateDevices PrivateMounts ProtectClock ProtectControlGroups ProtectHostname ProtectKernelLogs ProtectKernelModules ProtectKernelTunables " +
		"RestrictAddressFamilies RestrictNamespaces RestrictRealtime RestrictSUIDSGID LockPersonality MemoryDenyWriteExecute RemoveIPC SystemCallArchitectures SystemCallFilter",
	"Install": "WantedBy",
}

// unit returns the values of a unit's keys, and what is no known key.
func unit(text string) (values map[string]string, problems []string) {
	values = map[string]string{}
	section := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if name, ok := strings.CutPrefix(line, "["); ok {
			section = strings.TrimSuffix(name, "]")
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok || !strings.Contains(" "+sections[section]+" ", " "+key+" ") {
			problems = append(problems, "["+section+"] "+line)
		}
		values[key] = value
	}
	return values, problems
}

func TestSystemd(t *testing.T) {
	for _, name := range []string{"dploda-coordinator.service", "dploda-worker.service"} {
		values, problems := unit(string(read(t, "systemd", name)))
		if len(problems) > 0 {
			t.Errorf("%s: %q", name, problems)
		}
		for key, want := range map[string]string{"LimitCORE": "0", "MemorySwapMax": "0", "NoNewPrivileges": "yes", "ProtectSystem": "strict", "User": "dploda", "UMask": "0077"} {
			if values[key] != want {
				t.Errorf("%s: %s is %q, want %q", name, key, values[key], want)
			}
		}
	}
	if _, problems := unit("[Service]\nLimitCores=0\n[Units]\nAfter=x\n"); len(problems) != 2 {
		t.Errorf("misspelt keys give %q", problems)
	}
}

// TestUnitsShareAMachine: the worker's identity can be another, and by default is where it was.
func TestUnitsShareAMachine(t *testing.T) {
	worker, _ := unit(string(read(t, "systemd", "dploda-worker.service")))
	if !strings.Contains(worker["ExecStart"], " --identity=${DPLODA_WORKER_IDENTITY} ") || worker["Environment"] != "DPLODA_WORKER_IDENTITY=/etc/dploda/identity" {
		t.Errorf("%s, with %s", worker["ExecStart"], worker["Environment"])
	}
}

// TestSystemdVerifies asks systemd itself, where it is.
func TestSystemdVerifies(t *testing.T) {
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("this machine has no systemd-analyze")
	}
	for _, name := range units {
		// It looks for the program, which is not installed here.
		path := filepath.Join(t.TempDir(), name)
		content := strings.ReplaceAll(string(read(t, "systemd", name)), "/usr/local/bin/dploda", "/bin/true")
		if name == "dploda-worker.service" { // with its drop-in, which only adds to it
			content += string(read(t, "systemd", "gpu.conf"))
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command(analyze, "verify", "--man=no", path).CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
