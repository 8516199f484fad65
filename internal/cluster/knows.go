package cluster

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/bases"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/peer"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/process/buildinfo"
	"github.com/dploda/dploda/internal/storage/rundir"
)

// npzLabels is a key that release 0.1.0 knew, and refused for this kind of images.
const npzLabels = "data.labels for images of kind npz"

// guideFormat is a value that earlier releases refuse, of a key that they know.
func guideFormat(format int) string { return "guide.format " + strconv.Itoa(format) }

// headroom is asked for by Site.Lacks: see jobReplica.KnowsMechanisms.
const headroom = "grids with headroom and scores by class"

// unitCoins likewise: see jobReplica.KnowsUnitCoins.
const unitCoins = "a guide that selects units by all their images"

// thisProgram is what a coordinator tells the others of its program. Config keys are known by
// themselves; name here whatever else a cluster's log may hold that release 0.1.0 could
// not read, and ask coordinator.Store.Need for it before it is written.
func thisProgram() *peer.Introduction {
	knows := slices.Concat([]string{coordinator.BothModes, coordinator.ShortPhase, coordinator.ParallelPhase, coordinator.JointRun, otherKinds, severalKinds, npzLabels, guideFormat(config.TokenFormat), guideFormat(config.Format), proofRequired, headroom, unitCoins, chunkedArchives, sampleJobs, samplingTokens}, fileNeeds(bases.LaterFiles), keyNeeds(jobs.Run, keysOf("", reflect.TypeFor[config.RunSpec]())),
		keyNeeds(jobs.Pretrain, keysOf("", reflect.TypeFor[config.PretrainSpec]())), []string{rundir.KnowsEncoderSettings})
	return &peer.Introduction{Version: buildinfo.Version, Knows: knows}
}

// needsOf is what a job's config says that release 0.1.0 did not know. What a config
// says at its default is not in its text, so that earlier versions read all others.
func needsOf(e jobs.Submit) ([]string, error) {
	if e.Kind.PostProcesses() {
		return []string{sampleJobs}, nil
	}
	var text yaml.MapSlice
	var values struct {
		Data struct {
			Kind   string   `yaml:"kind"`
			Labels []string `yaml:"labels"`
		} `yaml:"data"`
		Guide, Mixture struct {
			Format int `yaml:"format"`
		}
	}
	err := yaml.UnmarshalWithOptions([]byte(e.Config), &text, yaml.UseOrderedMap())
	if err == nil {
		err = yaml.Unmarshal([]byte(e.Config), &values)
	}
	if err != nil {
		return nil, err
	}
	needs := keyNeeds(e.Kind, config.KeyPaths("", text))
	if values.Data.Kind == config.KindNPZ && len(values.Data.Labels) > 0 {
		needs = append(needs, npzLabels)
	}
	if format := max(values.Guide.Format, values.Mixture.Format); format >= config.TokenFormat { // both came with one release
		needs = append(needs, guideFormat(format))
	}
	return needs, nil
}

// fileNeeds is what the log needs that names a base with these files. Release 0.1.0
// refuses such a base whole.
func fileNeeds(names []string) (needs []string) {
	for _, name := range names {
		needs = append(needs, "the file "+name+" of a base")
	}
	return needs
}

// keyNeeds names those of a config's keys that came after release 0.1.0.
func keyNeeds(kind jobs.Kind, keys []string) (needs []string) {
	first, of := config.FirstRunKeys, "a run's config"
	if kind == jobs.Pretrain {
		first, of = config.FirstPretrainKeys, "a pre-training's config"
	}
	for _, key := range keys {
		section, name := "", key
		if i := strings.LastIndexByte(key, '.'); i >= 0 {
			section, name = key[:i], key[i+1:]
		}
		if !slices.Contains(strings.Fields(first[section]), name) {
			needs = append(needs, "the key "+key+" of "+of)
		}
	}
	return needs
}

// keysOf are the keys of a section's type, and of those in it.
func keysOf(path string, section reflect.Type) (keys []string) {
	for i := range section.NumField() {
		f := section.Field(i)
		name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		if name == "-" {
			continue
		}
		keys = append(keys, path+name)
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		if inner.Kind() == reflect.Struct {
			keys = append(keys, keysOf(path+name+".", inner)...)
		}
	}
	return keys
}
