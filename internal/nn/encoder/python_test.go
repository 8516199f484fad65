package encoder

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/testkit/pythontest"
)

// published downloads a model and writes its features of random images beside it.
const published = `
import sys
import timm
import torch
from huggingface_hub import snapshot_download
from safetensors.torch import save_file
from torch.nn.functional import interpolate
torch.manual_seed(1)
name, folder = sys.argv[1:]
snapshot_download(name, local_dir=folder, allow_patterns=["config.json", "model.safetensors", "README.md"])
model = timm.create_model("hf-hub:" + name, pretrained=True, num_classes=0).eval()
images = torch.randint(0, 256, (6, 3, 8, 8), dtype=torch.uint8).repeat_interleave(4, 2).repeat_interleave(4, 3)
x = interpolate(images.float() / 255, size=(96, 96), mode="bicubic", antialias=True, align_corners=False)
mean, std = (torch.tensor(model.pretrained_cfg[k]).view(1, 3, 1, 1) for k in ("mean", "std"))
with torch.inference_mode():
    y = model((x - mean) / std)
save_file({"images 3 32 32": images, "features 3 32 32": y}, folder + "/golden.safetensors", metadata={"side": "96"})
`

// TestPublishedModels: networks of the hub have here the features that timm gives them.
func TestPublishedModels(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with timm, torch and safetensors, and a way to the hub, to run this test")
	}
	folders := map[string]string{"timm/resnet18.a1_in1k": t.TempDir(), "timm/resnet50.a1_in1k": t.TempDir()}
	var programs [][]string
	for name, folder := range folders {
		programs = append(programs, []string{"-c", published, name, folder})
	}
	if output, err := pythontest.Run(t, python, ".", programs...); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	for name, folder := range folders {
		compareWithGolden(t, folder, filepath.Join(folder, "golden.safetensors"))
		if n, err := Load(folder, DefaultSide); err != nil || n.Licence != "apache-2.0" {
			t.Errorf("%s: licence %q (%v)", name, n.Licence, err)
		}
	}
}
