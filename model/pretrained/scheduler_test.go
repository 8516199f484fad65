package pretrained

import (
	"testing"

	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/unet"
)

// ddpmScheduler is what diffusers' DDPMScheduler saves.
const ddpmScheduler = `{
  "_class_name": "DDPMScheduler", "_diffusers_version": "0.35.1", "beta_end": 0.015, "beta_schedule": "scaled_linear",
  "beta_start": 0.0002, "clip_sample": true, "clip_sample_range": 1.0, "dynamic_thresholding_ratio": 0.995,
  "num_train_timesteps": 500, "prediction_type": "v_prediction", "rescale_betas_zero_snr": false, "sample_max_value": 1.0,
  "steps_offset": 0, "thresholding": false, "timestep_spacing": "leading", "trained_betas": null, "variance_type": "fixed_small"
}`

func elsewhere() Traits {
	return Traits{Format: 1, Prediction: diffusion.Epsilon, Schedule: diffusion.Linear, Timesteps: 1000}
}

func TestSchedulerConfigs(t *testing.T) {
	for content, want := range map[string]Traits{
		ddpmScheduler:               {Format: 1, Prediction: diffusion.Velocity, Schedule: diffusion.ScaledLinear, Timesteps: 500, BetaStart: 0.0002, BetaEnd: 0.015},
		`{}`:                        elsewhere(), // diffusers' defaults
		`{"predict_epsilon": true}`: elsewhere(),
		`{"predict_epsilon": false, "prediction_type": "v_prediction"}`: {Format: 1, Prediction: diffusion.Velocity, Schedule: diffusion.Linear, Timesteps: 1000},
		`{"_class_name": "PNDMScheduler", "beta_schedule": "squaredcos_cap_v2", "timestep_values": null}`: {
			Format: 1, Prediction: diffusion.Epsilon, Schedule: diffusion.Cosine, Timesteps: 1000,
		},
	} {
		got := elsewhere()
		if err := parseScheduler([]byte(content), &got); err != nil || got != want {
			t.Errorf("%s:\n got %+v, %v\nwant %+v", content, got, err, want)
		}
	}
}

// TestSchedulerConfig: what is written for diffusers says what was read.
func TestSchedulerConfig(t *testing.T) {
	for _, want := range []Traits{
		{Prediction: diffusion.Velocity, Schedule: diffusion.ScaledLinear, Timesteps: 500, BetaStart: 0.0002, BetaEnd: 0.015},
		{Prediction: diffusion.Epsilon, Schedule: diffusion.Cosine, Timesteps: 1000, BetaStart: diffusion.FirstBeta, BetaEnd: diffusion.LastBeta},
	} {
		said := want
		if want.BetaStart == diffusion.FirstBeta { // not said: as by default
			said.BetaStart, said.BetaEnd = 0, 0
		}
		content, err := said.SchedulerConfig()
		if err != nil {
			t.Fatal(err)
		}
		var got Traits
		if err := parseScheduler(content, &got); err != nil || got != want {
			t.Errorf("%s\nis read as %+v (error %v), want %+v", content, got, err, want)
		}
	}
}

func TestSchedulersThatAreRefused(t *testing.T) {
	for content, want := range map[string]string{
		``:                              "it is not a JSON object",
		`[]`:                            "it is not a JSON object",
		`{"beta_start": "small"}`:       "beta_start must not be a string",
		`{"beta_start": 0}`:             "beta_start is 0; it must lie between 0 and 1",
		`{"beta_end": 1}`:               "beta_end is 1; it must lie between 0 and 1",
		`{"beta_start": 0.1}`:           "a noise schedule's β must rise between 0 and 1, not from 0.1 to 0.02",
		`{"beta_schedule": "sigmoid"}`:  `unknown noise schedule "sigmoid": use linear, scaled_linear or squaredcos_cap_v2`,
		`{"prediction_type": "sample"}`: `prediction_type is "sample"; dploda takes networks that predict epsilon or v_prediction`,
		`{"predict_epsilon": false}`:    "predict_epsilon is false: the network predicts the image itself, and dploda takes networks that predict epsilon or v_prediction (with a prediction_type that says so)",
		`{"predict_epsilon": false, "prediction_type": "epsilon"}`: "predict_epsilon is false: the network predicts the image itself, and dploda takes networks that predict epsilon or v_prediction (with a prediction_type that says so)",
		`{"num_train_timesteps": 1}`:                               "a noise schedule needs 2 to 65536 timesteps, but has 1",
		`{"trained_betas": [0.1]}`:                                 "trained_betas holds a schedule of its own; dploda takes beta_schedule linear, scaled_linear and squaredcos_cap_v2",
		`{"rescale_betas_zero_snr": true}`:                         "rescale_betas_zero_snr is true; dploda takes schedules as they are, without the rescaling to zero signal",
		`{"beta_end": NaN}`:                                        "beta_end must not be a string",
		`{"snr_shift_scale": 3}`:                                   "snr_shift_scale is not 1; dploda takes schedules as they are, without a shift of the signal",
		`{"use_flow_sigmas": true}`:                                "use_flow_sigmas is true; dploda takes denoising networks, not flows",
		`{"_class_name": "FlowMatchEulerDiscreteScheduler"}`:       `_class_name is "FlowMatchEulerDiscreteScheduler", which is for flow matching; dploda takes networks that were trained with DDPMScheduler or one like it`,
		`{"_class_name": "ScoreSdeVeScheduler"}`:                   `_class_name is "ScoreSdeVeScheduler", whose noise dploda does not know; it takes networks that were trained with DDPMScheduler or one like it`,
	} {
		traits := elsewhere()
		if err := parseScheduler([]byte(content), &traits); err == nil || err.Error() != want {
			t.Errorf("%s:\n got %v\nwant %s", content, err, want)
		}
	}
}

func TestPublicClassesOfABase(t *testing.T) {
	for _, c := range []struct {
		rows    int
		noLabel bool
		want    int
	}{{0, false, 0}, {0, true, 0}, {11, true, 10}, {10, false, 10}, {1, false, 1}} {
		b := &Base{Base: &denoiser.Base{Config: unet.Config{NumClassEmbeds: c.rows}}, Traits: Traits{NoLabelRow: c.noLabel}}
		if got := b.PublicClasses(); got != c.want {
			t.Errorf("%d rows, no-label row %v: %d classes, want %d", c.rows, c.noLabel, got, c.want)
		}
	}
}

// FuzzParseScheduler: no input panics, and what is accepted has tables.
func FuzzParseScheduler(f *testing.F) {
	f.Add([]byte(ddpmScheduler))
	f.Add([]byte(`{"beta_start": 1e-300, "beta_end": 0.999, "num_train_timesteps": 3}`))
	f.Add([]byte(`{"trained_betas": [], "prediction_type": null}`))
	f.Add([]byte(`{"beta_schedule": 3}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		traits := elsewhere()
		if parseScheduler(content, &traits) != nil {
			return
		}
		tables, err := traits.Tables()
		if err != nil || tables.Timesteps() != traits.Timesteps {
			t.Fatalf("accepted %+v has no tables: %v", traits, err)
		}
	})
}
