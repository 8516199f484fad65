"""Prints FID, precision and recall of a share's images against real ones, as torch-fidelity computes them.

    pip install torch-fidelity
    python examples/python/fid.py RUN/share REAL --weights weights-inception-2015-12-05-6726825d.pth

REAL is a folder of 8-bit images, or an .npz file whose arr_0 has them. They are scaled to the synthetic images' size and
channels. The weights are those of torch-fidelity's release 0.2.0; it unpickles the file, so name only one that you trust.

No ε covers figures that are computed against private images. FID falls with the number of images, and papers draw
50,000 or more: `dploda sample` writes a folder that can stand for RUN/share. Precision and recall (Kynkäänniemi et al. 2019,
arXiv 1904.06991) are computed on Inception's features too, not on that paper's VGG-16.
"""

import argparse
import json
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import torch
import torch_fidelity
from PIL import Image


class Images(torch.utils.data.Dataset):
    """Bytes [3, height, width], as torch-fidelity takes them."""

    def __init__(self, images: Sequence[Path] | np.ndarray, like: np.ndarray) -> None:
        self.images, self.shape = images, like.shape

    def __len__(self) -> int:
        return len(self.images)

    def __getitem__(self, index: int) -> torch.Tensor:
        item = self.images[index]
        image = Image.open(item) if isinstance(item, Path) else Image.fromarray(item.squeeze())
        if image.mode.startswith(("I", "F")):
            raise ValueError("the real images have more than 8 bits: apply the run's window to them first")
        height, width, channels = self.shape
        image = image.convert("L" if channels == 1 else "RGB").resize((width, height), Image.Resampling.BICUBIC)
        return torch.from_numpy(np.array(image.convert("RGB"))).permute(2, 0, 1)


def measure(share: Path, real: Path, weights: Path, layer: str = "2048") -> dict[str, float]:
    synthetic = np.load(share / "samples.npz")["arr_0"]
    suffixes = {".png", ".jpg", ".jpeg", ".bmp", ".tif", ".tiff", ".webp", ".pgm", ".ppm"}
    files = sorted(path for path in real.rglob("*") if path.suffix.lower() in suffixes) if real.is_dir() else np.load(real)["arr_0"]
    if min(len(synthetic), len(files)) < 4:
        raise ValueError(f"precision and recall need 4 images of each kind, not {len(synthetic)} synthetic and {len(files)} real ones")
    figures = torch_fidelity.calculate_metrics(
        input1=Images(synthetic, synthetic[0]), input2=Images(files, synthetic[0]), fid=True, prc=True,
        feature_extractor="inception-v3-compat", feature_extractor_weights_path=str(weights), feature_layer_fid=layer, feature_layer_prc=layer,
        cuda=torch.cuda.is_available(), cache=False, save_cpu_ram=True, verbose=False,
    )
    return {"fid": figures["frechet_inception_distance"], "precision": figures["precision"], "recall": figures["recall"],
            "synthetic": len(synthetic), "real": len(files)}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("share", type=Path)
    parser.add_argument("real", type=Path)
    parser.add_argument("--weights", type=Path, required=True, help="Inception's, as a .pth file")
    parser.add_argument("--layer", default="2048", choices=["64", "192", "768", "2048"], help="the number of features; the standard FID has 2048")
    print(json.dumps(measure(**vars(parser.parse_args()))))
