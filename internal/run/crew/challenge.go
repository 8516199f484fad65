package crew

import (
	"crypto/hmac"
	"crypto/sha256"

	"github.com/dploda/dploda/internal/inputs/config"
)

// Challenge tells a machine which images to read and digest. Any certified worker may get it, so
// it holds settings and a key, and nothing that depends on the images.
type Challenge struct {
	Config   string   `json:"config"`             // resolved YAML
	Pretrain bool     `json:"pretrain,omitempty"` // of a pre-training
	Data     string   `json:"data"`               // folder, absolute
	Key      [32]byte `json:"key"`                // of dataset.Sequence
}

// Spec parses the config. For a pre-training, it has only the data section.
func (c Challenge) Spec() (*config.RunSpec, error) {
	const name = "the job's config"
	if !c.Pretrain {
		return config.ParseRun(name, []byte(c.Config), nil)
	}
	spec, err := config.ParsePretrain(name, []byte(c.Config), nil)
	if err != nil {
		return nil, err
	}
	return &config.RunSpec{Data: spec.Data}, nil
}

// ChallengeKey derives a run's Challenge.Key from its Job.DataKey. All leaders use the same one, so
// a failover reads no image. It differs from DataKey, so that Job.Fingerprint, which a worker
// may know without the images, proves nothing.
func ChallengeKey(dataKey []byte) [32]byte {
	mac := hmac.New(sha256.New, dataKey)
	mac.Write([]byte("dploda challenge key 1"))
	return [32]byte(mac.Sum(nil))
}

// A Verifier is a Replica that admits only workers that prove that they hold a run's private images.
type Verifier interface {
	// RequireProof is called before Fleet, with an encoded Challenge.
	RequireProof(challenge []byte, admit Admit)
}

// Admit returns the encoded Job for a worker whose answer proves one of the digests that it accepts. It must not block.
type Admit = func(proves func(digest [32]byte) bool) (job []byte, ok bool)
