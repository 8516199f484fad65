package report

import (
	"regexp"
	"strconv"

	"github.com/dploda/dploda/internal/format/sums"
)

// The names of the files that a run writes into share/.
var (
	ownFile = regexp.MustCompile(`^([a-z_]+\.(safetensors|py)|(vae|text_encoder|tokenizer)/[a-z_]+\.(json|safetensors|txt)|` +
		`(privacy|report|classifier|sampling|devices-[a-z]+|config|scheduler_config|model_index|dploda)\.json|` +
		`(README|PRIVACY)\.md|LICENSE-BASE\.txt|report\.html|samples\.npz|(samples|curve|confusion)\.png|events\.out\.tfevents\.0+\.dploda|` +
		`boxes\.csv|metadata\.jsonl|images/(origins\.csv|metadata\.(csv|jsonl)))$`)
	ownImage = regexp.MustCompile(`^(images|masks)/[^/]+/(\d{6,})\.png$`)
)

// WriteList lists the run's files in share/, and returns the list's hash. It leaves out, and counts, what somebody else
// has put there meanwhile, so that such a share does not verify.
func (r *Run) WriteList() (hash sums.Hash, foreign int, _ error) {
	names, err := sums.Names(r.Folder.Share())
	if err != nil {
		return hash, 0, err
	}
	own, list := ownFiles(names, r.SyntheticImages()), sums.List{}
	if err := list.Add(r.Folder.Share(), own...); err != nil {
		return hash, 0, err
	}
	return list.Hash(), len(names) - len(own), list.Write(r.Folder.Share())
}

// ownFiles returns those of the names that a run with so many images writes. Each image has one number.
func ownFiles(names []string, images int) (own []string) {
	type numbered struct {
		folder string
		number int
	}
	seen := map[numbered]bool{}
	for _, name := range names {
		if m := ownImage.FindStringSubmatch(name); m != nil {
			if n, err := strconv.Atoi(m[2]); err == nil && n < images && !seen[numbered{m[1], n}] {
				seen[numbered{m[1], n}], own = true, append(own, name)
			}
		} else if ownFile.MatchString(name) {
			own = append(own, name)
		}
	}
	return own
}
