package deploycheck

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
)

// commands are the dploda commands, as lists of arguments, that deploy/ starts,
// by where they stand.
func commands(t *testing.T) map[string][]string {
	t.Helper()
	found := map[string][]string{}
	found["relay.yaml"] = sitesObjects(t)["Deployment/dploda-relay"].(*apps.Deployment).Spec.Template.Spec.Containers[0].Args
	for file, set := range sets(t) {
		found[file] = set.Spec.Template.Spec.Containers[0].Args
	}
	for _, files := range [][]string{{"compose.yaml"}, {"compose.relay.yaml"}} {
		p, err := project(files...)
		if err != nil {
			t.Fatal(err)
		}
		for name, s := range p.Services {
			at := strings.Join(files, "+") + " " + name
			found[at] = s.Command
			if s.HealthCheck != nil && !s.HealthCheck.Disable {
				found[at+" health"] = s.HealthCheck.Test[2:]
			}
		}
	}
	for _, unit := range units {
		line := regexp.MustCompile(`(?m)^ExecStart=\S+ (.*)$`).FindSubmatch(read(t, "systemd", unit))
		if line == nil {
			t.Fatalf("%s starts nothing", unit)
		}
		found[unit] = strings.Fields(string(line[1]))
	}
	health := regexp.MustCompile(`(?m)^HEALTHCHECK .*"health", "(--\w+)"`).FindSubmatch(read(t, "Dockerfile"))
	if health == nil {
		t.Fatal("the image has no health check")
	}
	found["Dockerfile"] = []string{"health", string(health[1])}
	return found
}

// TestCoordinatorsListenOnNoName: a machine or pod may not know its own name, or as an
// address that nobody else reaches. A container of Compose's knows it.
func TestCoordinatorsListenOnNoName(t *testing.T) {
	for at, args := range commands(t) {
		if args[0] != "coordinator" || strings.HasPrefix(at, "compose") {
			continue
		}
		flags := strings.Join(args, " ")
		if !strings.Contains(flags, " --listen=:7400 --bus=:7401 --routes=:7402 --advertise=$") {
			t.Errorf("%s: %s", at, flags)
		}
	}
}

// TestFlagsExist asks the program itself which flags its commands have.
func TestFlagsExist(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "dploda")
	build := exec.Command("go", "build", "-o", binary, "./cmd/dploda")
	build.Dir = filepath.Join("..", "..")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	help := map[string]string{}
	for at, args := range commands(t) {
		command := args[0]
		text, asked := help[command]
		if !asked {
			out, _ := exec.Command(binary, "help", command).CombinedOutput()
			text = string(out)
			if strings.Contains(text, "there is no command") || !strings.Contains(text, " dploda "+command) {
				text = ""
			}
			help[command] = text
		}
		if text == "" {
			t.Errorf("%s: dploda has no command %q", at, command)
			continue
		}
		for _, a := range args[1:] {
			if flag, _, _ := strings.Cut(a, "="); strings.HasPrefix(flag, "--") && !has(text, flag) {
				t.Errorf("%s: dploda %s has no flag %s", at, command, flag)
			}
		}
	}
	if !has(help["health"], "--admin") || has(help["health"], "--adm") {
		t.Errorf("help is not understood:\n%s", help["health"])
	}
}

func has(help, flag string) bool {
	return regexp.MustCompile(`(?m)^\s+(-\w, )?` + flag + `([ []|$)`).MatchString(help)
}
