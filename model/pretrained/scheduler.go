package pretrained

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/diffusion"
)

// SchedulerFile is where diffusers saves a scheduler's settings.
const SchedulerFile = "scheduler_config.json"

// maxSchedulerBytes bounds scheduler_config.json and dploda.json; real ones have less than 1 kB.
const maxSchedulerBytes = 1 << 20

// betaSchedulers are the schedulers of diffusers that have DDPM's defaults for β. Any other is taken
// if its file states a beta_schedule: it then differs only in how it samples, which a run's config chooses.
var betaSchedulers = []string{
	"DDPMScheduler", "DDPMParallelScheduler", "DDIMScheduler", "DDIMParallelScheduler", "PNDMScheduler",
	"DPMSolverMultistepScheduler", "DPMSolverSinglestepScheduler", "DEISMultistepScheduler", "UniPCMultistepScheduler",
	"EulerDiscreteScheduler", "EulerAncestralDiscreteScheduler", "LMSDiscreteScheduler",
}

// otherModels names the kinds of model whose schedulers begin so.
var otherModels = map[string]string{"FlowMatch": "flow matching", "CMStochastic": "consistency models", "EDM": "EDM's variance-exploding noise"}

// scheduler is what scheduler_config.json says of the noise that the network
// was trained on; keys of how to sample have no effect here. A key that is
// missing or null has diffusers' default.
type scheduler struct {
	Class      string                `json:"_class_name"`
	Prediction *diffusion.Prediction `json:"prediction_type"`
	Schedule   *diffusion.Schedule   `json:"beta_schedule"`
	Timesteps  *int                  `json:"num_train_timesteps"`
	Start      *float64              `json:"beta_start"`
	End        *float64              `json:"beta_end"`
	Trained    json.RawMessage       `json:"trained_betas"`
	Rescaled   bool                  `json:"rescale_betas_zero_snr"`
	Shift      *float64              `json:"snr_shift_scale"`
	Flow       bool                  `json:"use_flow_sigmas"`
	// PredictEpsilon is what diffusers had before prediction_type: false is "sample".
	PredictEpsilon *bool `json:"predict_epsilon"`
}

// stringOrNonFinite matches a JSON string, or a word that Python's json writes for a number that is not finite.
var stringOrNonFinite = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|-?Infinity|NaN`)

// quoteNonFinite turns such words into strings. DPMSolver's lambda_min_clipped is -Infinity by default.
func quoteNonFinite(content []byte) []byte {
	return stringOrNonFinite.ReplaceAllFunc(content, func(word []byte) []byte {
		if word[0] == '"' {
			return word
		}
		return fmt.Appendf(nil, "%q", word)
	})
}

// parseScheduler sets in t what a scheduler_config.json says. Its errors name
// the key.
func parseScheduler(content []byte, t *Traits) error {
	var s scheduler
	if err := json.Unmarshal(quoteNonFinite(content), &s); err != nil {
		if mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && mistyped.Field != "" {
			return fmt.Errorf("%s must not be a %s", mistyped.Field, mistyped.Value)
		}
		return errors.New("it is not a JSON object")
	}
	for prefix, kind := range otherModels {
		if strings.HasPrefix(s.Class, prefix) {
			return fmt.Errorf("_class_name is %q, which is for %s; dploda takes networks that were trained with %s or one like it", s.Class, kind, betaSchedulers[0])
		}
	}
	if s.Class != "" && s.Schedule == nil && !slices.Contains(betaSchedulers, s.Class) {
		return fmt.Errorf("_class_name is %q, whose noise dploda does not know; it takes networks that were trained with %s or one like it", s.Class, betaSchedulers[0])
	}
	if len(s.Trained) > 0 && string(s.Trained) != "null" {
		return errors.New("trained_betas holds a schedule of its own; dploda takes beta_schedule linear, scaled_linear and squaredcos_cap_v2")
	}
	if s.Rescaled {
		return errors.New("rescale_betas_zero_snr is true; dploda takes schedules as they are, without the rescaling to zero signal")
	}
	if s.Shift != nil && *s.Shift != 1 {
		return errors.New("snr_shift_scale is not 1; dploda takes schedules as they are, without a shift of the signal")
	}
	if s.Flow {
		return errors.New("use_flow_sigmas is true; dploda takes denoising networks, not flows")
	}
	if s.PredictEpsilon != nil && !*s.PredictEpsilon && (s.Prediction == nil || *s.Prediction == diffusion.Epsilon) {
		return fmt.Errorf("predict_epsilon is false: the network predicts the image itself, and dploda takes networks that predict %s or %s (with a prediction_type that says so)",
			diffusion.Epsilon, diffusion.Velocity)
	}
	for key, beta := range map[string]*float64{"beta_start": s.Start, "beta_end": s.End} {
		if beta != nil && !(*beta > 0 && *beta < 1) {
			return fmt.Errorf("%s is %v; it must lie between 0 and 1", key, *beta)
		}
	}
	fill(&t.Prediction, s.Prediction)
	fill(&t.Schedule, s.Schedule)
	fill(&t.Timesteps, s.Timesteps)
	fill(&t.BetaStart, s.Start)
	fill(&t.BetaEnd, s.End)
	if err := t.Prediction.Validate(); err != nil {
		return fmt.Errorf("prediction_type is %q; dploda takes networks that predict %s or %s", t.Prediction, diffusion.Epsilon, diffusion.Velocity)
	}
	_, err := t.Tables()
	return err
}

// SchedulerConfig is the scheduler_config.json with which diffusers draws images with the
// network: the inverse of what is read here, and DDIM from the last timestep on.
func (t *Traits) SchedulerConfig() ([]byte, error) {
	first, last := t.betas()
	content, err := json.MarshalIndent(map[string]any{
		"_class_name":         "DDIMScheduler",
		"beta_schedule":       t.Schedule,
		"beta_start":          first,
		"beta_end":            last,
		"clip_sample":         t.Autoencoder == "",
		"num_train_timesteps": t.Timesteps,
		"prediction_type":     t.Prediction,
		"timestep_spacing":    "trailing",
	}, "", "  ")
	return append(content, '\n'), err
}

func fill[T any](dst, given *T) {
	if given != nil {
		*dst = *given
	}
}

// WithoutScheduler are the traits of the same network if nothing says how it was trained: diffusers'
// own defaults.
func (t Traits) WithoutScheduler() Traits {
	t.Prediction, t.Schedule, t.Timesteps, t.BetaStart, t.BetaEnd = diffusion.Epsilon, diffusion.Linear, 1000, 0, 0
	return t
}

// saysDefaults reports whether a scheduler_config.json says what is assumed of a base without one.
func saysDefaults(path string) bool {
	usual := Traits{}.WithoutScheduler()
	t := usual
	if loadScheduler(path, &t) != nil {
		return false
	}
	first, last := t.betas()
	t.BetaStart, t.BetaEnd = 0, 0
	return t == usual && first == diffusion.FirstBeta && last == diffusion.LastBeta
}

// loadScheduler reads a scheduler_config.json into t.
func loadScheduler(path string, t *Traits) error {
	content, err := disk.ReadRegular(path, maxSchedulerBytes)
	if err != nil {
		return err
	}
	if err := parseScheduler(content, t); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
