package deploycheck

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	apps "k8s.io/api/apps/v1"
	policy "k8s.io/api/policy/v1"
	"sigs.k8s.io/yaml"
)

// objects are decoded documents by "Kind/name".
type objects map[string]any

func (o objects) add(t *testing.T, documents []byte) {
	t.Helper()
	for _, document := range bytes.Split(documents, []byte("\n---\n")) {
		if len(bytes.TrimSpace(document)) == 0 {
			continue
		}
		object, err := decode(document)
		if err != nil {
			t.Fatalf("%v\n%s", err, document)
		}
		var head struct {
			Kind     string
			Metadata struct{ Name string }
		}
		if err := yaml.Unmarshal(document, &head); err != nil {
			t.Fatal(err)
		}
		o[head.Kind+"/"+head.Metadata.Name] = object
	}
}

func (o objects) set(t *testing.T, name string) *apps.StatefulSet {
	t.Helper()
	set, ok := o["StatefulSet/"+name].(*apps.StatefulSet)
	if !ok {
		t.Fatalf("there is no set %s among %q", name, slices.Sorted(maps.Keys(o)))
	}
	return set
}

// installed returns the objects of the chart with these values, and with a claim for the images unless they name a class.
func installed(t *testing.T, values map[string]any) objects {
	t.Helper()
	all := map[string]any{"data": map[string]any{"claim": "c"}}
	maps.Copy(all, values)
	files, err := rendered(loadChart(t), all)
	if err != nil {
		t.Fatal(err)
	}
	found := objects{}
	for _, text := range files {
		found.add(t, []byte(text))
	}
	return found
}

// rendered is what `helm install` makes of the chart with these values.
func rendered(c *chart.Chart, values map[string]any) (map[string]string, error) {
	with, err := util.ToRenderValues(c, values, common.ReleaseOptions{Name: "dploda", Namespace: "dploda", IsInstall: true}, common.DefaultCapabilities)
	if err != nil {
		return nil, err
	}
	files, err := engine.Render(c, with)
	delete(files, "dploda/templates/NOTES.txt")
	return files, err
}

func loadChart(t *testing.T) *chart.Chart {
	t.Helper()
	c, err := loader.Load(filepath.Join(deploy, "helm"))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestValuesReachThePods: all that a site may add to its pods.
func TestValuesReachThePods(t *testing.T) {
	added := map[string]any{
		"labels":      map[string]any{"team": "a", "app.kubernetes.io/name": "other"},
		"annotations": map[string]any{"note": "b"},
		"env":         []any{map[string]any{"name": "C", "value": "c"}},
		"sidecars":    []any{map[string]any{"name": "agent", "image": "agent"}},
		"volumes":     []any{map[string]any{"name": "more", "emptyDir": map[string]any{}}},
	}
	all := installed(t, map[string]any{
		"coordinators": added, "workers": added, "operator": added,
		"probes": map[string]any{"liveness": map[string]any{"periodSeconds": 77}},
	})
	for _, name := range []string{"coordinator", "worker", "operator"} {
		set := all.set(t, "dploda-"+name).Spec
		pod := set.Template
		first := pod.Spec.Containers[0]
		if pod.Labels["team"] != "a" || !selects(set.Selector.MatchLabels, pod.Labels) || pod.Annotations["note"] != "b" {
			t.Errorf("%s: %+v", name, pod.ObjectMeta)
		}
		lastVolume := pod.Spec.Volumes[len(pod.Spec.Volumes)-1]
		if first.Env[len(first.Env)-1].Name != "C" || pod.Spec.Containers[1].Name != "agent" || lastVolume.Name != "more" {
			t.Errorf("%s: %+v", name, pod.Spec)
		}
		if name != "operator" && first.LivenessProbe.PeriodSeconds != 77 {
			t.Errorf("%s: %+v", name, first.LivenessProbe)
		}
	}
}

// TestTheNumberOfWorkersChangesNoPod, and is Helm's only if it is given.
func TestTheNumberOfWorkersChangesNoPod(t *testing.T) {
	free := installed(t, nil).set(t, "dploda-worker").Spec
	none := installed(t, map[string]any{"workers": map[string]any{"count": 0}}).set(t, "dploda-worker").Spec
	if free.Replicas != nil || *none.Replicas != 0 {
		t.Errorf("%v and %v replicas", free.Replicas, none.Replicas)
	}
	if diff := cmp.Diff(free.Template, none.Template); diff != "" {
		t.Error(diff)
	}
}

// TestChart: values arrive, and wrong ones are refused by their names.
func TestChart(t *testing.T) {
	c := loadChart(t)
	claim := map[string]any{"claim": "pictures"}
	files, err := rendered(c, map[string]any{
		"data": claim, "logFormat": "json", "coordinators": map[string]any{"count": 5, "apart": false},
		"gpuWorkers": map[string]any{"count": 2},
	})
	if err != nil {
		t.Fatal(err)
	}
	got := objects{}
	for _, text := range files {
		got.add(t, []byte(text))
	}
	if _, made := got["PersistentVolumeClaim/dploda-data"]; made {
		t.Error("a claim is made beside the one that is there")
	}
	coordinators := got.set(t, "dploda-coordinator").Spec
	pod := coordinators.Template.Spec
	identities := 0
	for _, volume := range pod.Volumes {
		if volume.Projected != nil {
			identities += len(volume.Projected.Sources)
		}
	}
	if *coordinators.Replicas != 5 || pod.Affinity != nil || identities != 5 || !slices.Contains(pod.Containers[0].Args, "--log-format=json") {
		t.Errorf("five coordinators are %+v", coordinators)
	}
	for word, values := range map[string]map[string]any{
		"className": {},
		"replicas":  {"data": claim, "workers": map[string]any{"replicas": 3}},
		"count":     {"data": claim, "coordinators": map[string]any{"count": 2}},
		"logFormat": {"data": claim, "logFormat": "xml"},
	} {
		if _, err := rendered(c, values); err == nil || !strings.Contains(fmt.Sprint(err), word) {
			t.Errorf("%s: %v", word, err)
		}
	}
}

// TestScheduling: each set of pods has its own placement, and one coordinator may be evicted.
func TestScheduling(t *testing.T) {
	for count, kept := range map[int]int{1: 0, 3: 2, 5: 3} {
		placed := func(name string, count int) map[string]any {
			return map[string]any{
				"count": count, "runtimeClassName": name, "nodeSelector": map[string]any{"pool": name},
				"tolerations": []any{map[string]any{"key": name, "operator": "Exists"}},
			}
		}
		files, err := rendered(loadChart(t), map[string]any{
			"data": map[string]any{"claim": "c"}, "imagePullSecrets": []any{map[string]any{"name": "registry"}},
			"coordinators": placed("coordinator", count), "workers": placed("worker", 1), "gpuWorkers": placed("gpu", 1),
		})
		if err != nil {
			t.Fatal(err)
		}
		got := objects{}
		for _, text := range files {
			got.add(t, []byte(text))
		}
		for _, name := range []string{"coordinator", "worker", "gpu"} {
			pod := got.set(t, "dploda-"+name).Spec.Template.Spec
			if *pod.RuntimeClassName != name || pod.NodeSelector["pool"] != name || pod.Tolerations[0].Key != name || pod.ImagePullSecrets[0].Name != "registry" {
				t.Errorf("%s: %+v", name, pod)
			}
		}
		if budget := got["PodDisruptionBudget/dploda-coordinator"].(*policy.PodDisruptionBudget); budget.Spec.MinAvailable.IntValue() != kept {
			t.Errorf("of %d coordinators %v must stay, want %d", count, budget.Spec.MinAvailable, kept)
		}
	}
}
