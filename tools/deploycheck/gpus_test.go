package deploycheck

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
	core "k8s.io/api/core/v1"
)

func TestNoImageAsksForGPUs(t *testing.T) {
	for _, file := range []string{"Dockerfile", "release/Dockerfile"} {
		if text := string(read(t, file)); strings.Contains(text, "NVIDIA_VISIBLE_DEVICES") || !strings.Contains(text, "XDG_RUNTIME_DIR=/run/dploda") {
			t.Errorf("%s names GPUs, or has its locks where no other container sees them", file)
		} else if !strings.Contains(text, "ENV LD_LIBRARY_PATH=/usr/local/nvidia/lib64\n") {
			t.Errorf("%s finds no driver on GKE", file)
		}
	}
}

// TestTheGPUUnitKeepsItsSandbox: root makes the device files, which the worker could not.
func TestTheGPUUnitKeepsItsSandbox(t *testing.T) {
	values, problems := unit(string(read(t, "systemd", "dploda-worker.service")) + string(read(t, "systemd", "gpu.conf")))
	if len(problems) > 0 || values["NoNewPrivileges"] != "yes" || !strings.Contains(values["ExecStartPre"], "+/usr/bin/nvidia-modprobe -u") ||
		!strings.Contains(values["Environment"], "DPLODA_DEVICE=cuda ") {
		t.Errorf("%q in %q", problems, values)
	}
}

func TestWhoHoldsAGPUDoesNotTakeTheProcessor(t *testing.T) {
	scripts := regexp.MustCompile(`(?m)^#SBATCH .*--gpus.*\nsrun .*`).FindAllString(string(read(t, "README.md")), -1)
	if len(scripts) == 0 || slices.ContainsFunc(scripts, func(s string) bool { return !strings.Contains(s, " --device cuda") }) {
		t.Errorf("Slurm's scripts are %q", scripts)
	}
	pod := sets(t)["dploda-gpu"].Spec.Template.Spec
	if !slices.Contains(pod.Containers[0].Env, core.EnvVar{Name: "DPLODA_DEVICE", Value: "cuda"}) || pod.RuntimeClassName == nil || len(pod.Tolerations) == 0 {
		t.Errorf("the pod is %+v", pod)
	}
	p, err := project("compose.yaml", "compose.gpu.yaml")
	if err != nil {
		t.Fatal(err)
	}
	w := p.Services["w1"]
	locks := slices.ContainsFunc(w.Volumes, func(v types.ServiceVolumeConfig) bool { return v.Target == "/run/dploda" && v.Source == "gpu-locks" })
	if *w.Environment["DPLODA_DEVICE"] != "cuda" || !locks || len(w.Volumes) != 4 || p.Services["c1"].Deploy != nil {
		t.Errorf("Compose's worker is %+v", w)
	}
}

func TestAPodGetsTheGPUsThatItNames(t *testing.T) {
	for want, limits := range map[string]map[string]any{
		"[memory=32Gi nvidia.com/gpu=1]":         {},
		"[memory=32Gi nvidia.com/gpu=8]":         {"nvidia.com/gpu": 8},
		"[memory=32Gi nvidia.com/mig-3g.40gb=1]": {"nvidia.com/mig-3g.40gb": 1},
		"[memory=32Gi nvidia.com/mig-1g.10gb=1]": {"nvidia.com/mig-1g.10gb": 1, "nvidia.com/gpu": nil},
	} {
		files, err := rendered(loadChart(t), map[string]any{
			"data": map[string]any{"claim": "c"}, "gpuWorkers": map[string]any{"count": 1, "resources": map[string]any{"limits": limits}},
		})
		if err != nil {
			t.Fatal(err)
		}
		all := objects{}
		for _, text := range files {
			all.add(t, []byte(text))
		}
		var got []string
		for name, amount := range all.set(t, "dploda-gpu").Spec.Template.Spec.Containers[0].Resources.Limits {
			got = append(got, fmt.Sprintf("%s=%s", name, &amount))
		}
		if slices.Sort(got); fmt.Sprint(got) != want {
			t.Errorf("%v gives %v", limits, got)
		}
	}
}

// TestThePodsAskForARuntimeClassThatExists puts a cluster's answers in the place of the chart's lookup.
func TestThePodsAskForARuntimeClassThatExists(t *testing.T) {
	for answer, want := range map[string]bool{
		`{}`: true, `{"items": []}`: false, `{"items": [{"metadata": {"name": "gvisor"}}]}`: false, `{"items": [{"metadata": {"name": "nvidia"}}]}`: true,
	} {
		c := loadChart(t)
		for _, file := range c.Templates {
			file.Data = []byte(strings.Replace(string(file.Data), `lookup "node.k8s.io/v1" "RuntimeClass" "" ""`, fmt.Sprintf("fromJson %q", answer), 1))
		}
		files, err := rendered(c, map[string]any{"data": map[string]any{"claim": "c"}, "gpuWorkers": map[string]any{"count": 1}})
		if got := strings.Contains(fmt.Sprint(files), `runtimeClassName: "nvidia"`); err != nil || got != want {
			t.Errorf("with the classes %s, the pods ask for nvidia: %v (%v)", answer, got, err)
		}
	}
}
