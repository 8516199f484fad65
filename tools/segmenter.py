"""segmenter.py PAIRS DATA [--no-real]: what synthetic masks teach a segmenter that dploda does not know.

PAIRS, DATA/train and DATA/test each have images/ and masks/, with files of the same stems. A mask's foreground is what exceeds half of the
largest value in its folder. A pretrained MobileNetV3 with a small decoder is fine-tuned at 128 pixels. Needs torch, timm and pillow.

  dice    the mean Dice on real test images whose mask is not empty, from the synthetic pairs and from as many real ones
  pooled  the Dice of all test pixels together, so that false alarms on empty images count
"""

import argparse
import json
import pathlib

import numpy as np
import timm
import torch
from PIL import Image
from torch import Tensor, nn
from torch.nn import functional as F

SIDE, WIDTH = 128, 24


def read(folder: pathlib.Path, most: int = 1000) -> tuple[Tensor, Tensor]:
    masks = {file.stem: file for file in (folder / "masks").rglob("*.*")}
    files = [file for file in sorted((folder / "images").rglob("*.*")) if file.stem in masks]
    files = [files[i] for i in np.random.default_rng(0).permutation(len(files))[:most]]
    x = np.stack([Image.open(file).convert("RGB").resize((SIDE, SIDE), Image.BICUBIC) for file in files])
    m = np.stack([Image.open(masks[file.stem]).convert("F").resize((SIDE, SIDE), Image.BILINEAR) for file in files])
    return torch.tensor(x).permute(0, 3, 1, 2) / 127.5 - 1, torch.tensor(m > m.max() / 2).float()[:, None]


class Segmenter(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.encoder = timm.create_model("mobilenetv3_small_100.lamb_in1k", pretrained=True, features_only=True, out_indices=(1, 2, 3, 4))
        self.sides = nn.ModuleList(nn.Sequential(nn.Conv2d(c, WIDTH, 1), nn.BatchNorm2d(WIDTH)) for c in self.encoder.feature_info.channels())
        self.mixes = nn.ModuleList(nn.Sequential(nn.Conv2d(WIDTH, WIDTH, 3, padding=1), nn.BatchNorm2d(WIDTH), nn.ReLU()) for _ in self.sides)
        self.head = nn.Conv2d(WIDTH, 1, 1)

    def forward(self, x: Tensor) -> Tensor:
        y = None
        for f, side, mix in reversed(list(zip(self.encoder(2.2 * x + 0.2), self.sides, self.mixes))):
            y = mix(side(f) + (0 if y is None else F.interpolate(y, f.shape[2:])))
        return F.interpolate(3 * self.head(y) - 2, SIDE, mode="bilinear")


def train(x: Tensor, m: Tensor, steps: int = 400, batch: int = 12) -> Segmenter:
    torch.manual_seed(0)
    net = Segmenter().to(memory_format=torch.channels_last)
    adam = torch.optim.Adam([{"params": part.parameters()} for part in net.children()])
    rate = torch.optim.lr_scheduler.OneCycleLR(adam, [5e-4, 5e-3, 5e-3, 5e-3], total_steps=steps, pct_start=0.15)
    for _ in range(steps):
        i, affine = torch.randint(len(x), (batch,)), torch.eye(2, 3) + 0.1 * torch.randn(batch, 2, 3)
        affine[:, :, 0] *= torch.randn(batch, 1).sign()
        images, masks = F.grid_sample(torch.cat([x[i], m[i]], 1), F.affine_grid(affine, [batch, 4, SIDE, SIDE], False), "bilinear", "border", False).split(3, 1)
        logits = net(((images + 1) * (0.15 * torch.randn(batch, 1, 1, 1)).exp() - 1).contiguous(memory_format=torch.channels_last))
        adam.zero_grad()
        (F.binary_cross_entropy_with_logits(logits, masks) - 2 * (logits.sigmoid() * masks).sum() / (logits.sigmoid() + masks).sum()).backward()
        adam.step()
        rate.step()
    return net.eval().requires_grad_(False)


def dice(net: Segmenter, x: Tensor, m: Tensor) -> dict[str, float]:
    guess = torch.cat([net(some) > 0 for some in x.split(32)])
    shared, sizes = 2 * (guess * m).sum((1, 2, 3)), (guess + m).sum((1, 2, 3))
    return {"dice": round(float((shared / sizes)[m.flatten(1).any(1)].mean()), 3), "pooled": round(float(shared.sum() / sizes.sum()), 3)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pairs", type=pathlib.Path)
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("--no-real", action="store_true", help="does not train on real pairs")
    args = parser.parse_args()
    drawn, test = read(args.pairs), read(args.data / "test")
    sets = {"synthetic": drawn} if args.no_real else {"synthetic": drawn, "real": read(args.data / "train", len(drawn[0]))}
    print(json.dumps({"pairs": len(drawn[0])} | {name: dice(train(*pairs), *test) for name, pairs in sets.items()}))


if __name__ == "__main__":
    main()
