package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

// The keys of the first release, in its order, by section. These lists never change: a coordinator
// that does not report its keys is assumed to know exactly these.
var (
	FirstRunKeys = map[string]string{
		"":                       "name seed data base privacy prototypes adapter finetune sample evaluate workers checkpoint_every",
		"data":                   firstDataKeys,
		"data.transform":         firstTransformKeys,
		"privacy":                "domain epsilon delta adjacency",
		"prototypes":             "clusters rounds noise_multiplier size",
		"adapter":                "kind rank alpha nonlinearity targets",
		"finetune":               "batch steps copies clip optimizer learning_rate final_learning_rate beta1 beta2 ema time_range label_drop training_curve loss_bound adaptive_clip",
		"finetune.adaptive_clip": "quantile learning_rate",
		"sample":                 "images sampler steps guidance eta",
		"evaluate":               "classifiers epochs batch learning_rate augment hold_out choose features",
		"workers":                "count min processes threads kinds speeds micro_batch",
	}
	FirstPretrainKeys = map[string]string{
		"":                    "name seed data start classes broad_classes unet codec prototype_channel prediction schedule train grids",
		"data":                firstDataKeys,
		"data.transform":      firstTransformKeys,
		"unet":                "sample_size block_out_channels layers_per_block down_block_types up_block_types norm_num_groups norm_eps attention_head_dim add_attention downsample_padding flip_sin_to_cos freq_shift",
		"codec":               "unshuffle",
		"train":               "images batch learning_rate weight_decay ema warmup condition_mix prototype_clusters handwriting",
		"train.condition_mix": "none class both prototype",
		"train.handwriting":   "copies ink_box degrees shear scale shift stroke ink",
	}
)

const (
	firstDataKeys      = "kind public folder images labels class_names transform corrupt train_images test_images classes seed units nominal_size"
	firstTransformKeys = "channels resize crop pad"
)

// textOf is a spec as the text that stands for it in run folders, in a cluster's log and in
// hashes, which every version must write alike: first the keys of the first release, whatever
// their values; then, by name, each later key that differs from its default. So a key that a
// version adds changes the text of those configs alone that use it, and an earlier version
// reads all others. It follows that a default never changes: what a file does not say has one
// meaning for ever. Tuned values are filled in before a spec has a text (see WithTuned).
//
// Sections that a config may leave out have in defaults the values that their keys begin with.
func textOf(spec, defaults any, first map[string]string) yaml.MapSlice {
	return sectionText(reflect.ValueOf(spec), reflect.ValueOf(defaults), first, "")
}

func sectionText(spec, defaults reflect.Value, first map[string]string, path string) yaml.MapSlice {
	text := yaml.MapSlice{}
	known := strings.Fields(first[path])
	for _, f := range inOrder(spec.Type(), known) {
		key, options, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		value, usual := spec.FieldByIndex(f.Index), defaults.FieldByIndex(f.Index)
		released, optional := slices.Contains(known, key), f.Type.Kind() == reflect.Pointer
		if optional && value.IsNil() {
			continue
		}
		if section(f.Type) != nil {
			inner := sectionText(reflect.Indirect(value), reflect.Indirect(usual), first, strings.TrimPrefix(path+"."+key, "."))
			if len(inner) > 0 || optional || released && options != "omitempty" {
				text = append(text, yaml.MapItem{Key: key, Value: inner})
			}
			continue
		}
		unsaid := reflect.DeepEqual(value.Interface(), usual.Interface())
		if released {
			unsaid = options == "omitempty" && isEmpty(value)
		}
		if !unsaid {
			text = append(text, yaml.MapItem{Key: key, Value: value.Interface()})
		}
	}
	return text
}

// inOrder are a section's fields: those of the first release in its order, then the others by
// their keys, wherever the struct has them.
func inOrder(t reflect.Type, known []string) []reflect.StructField {
	place := func(f reflect.StructField) int {
		if i := slices.Index(known, yamlName(f)); i >= 0 {
			return i
		}
		return len(known)
	}
	return slices.SortedFunc(fields(t), func(a, b reflect.StructField) int {
		if byPlace := place(a) - place(b); byPlace != 0 {
			return byPlace
		}
		return strings.Compare(yamlName(a), yamlName(b))
	})
}

// isEmpty is what omitempty leaves out: also a list that is there and empty.
func isEmpty(v reflect.Value) bool {
	return v.IsZero() || v.Kind() == reflect.Slice && v.Len() == 0
}
