"""judge.py SHARE DATA [--side 128] [--sheet FILE]: what a run's images teach classifiers that dploda does not know.

DATA has train/CLASS/* and test/CLASS/*. Figures are balanced accuracies on real test images, from hard labels, each
beside that of as many real training images (where there are that many). Needs torch, timm, scikit-learn and pillow.

  cnn     a small CNN from scratch at 32 pixels, on 4,000 images
  probe   a linear model on a pretrained MobileNetV3, on 1,500 images; real ones are first reduced to --side
  reverse the CNN that learnt from real images, tested on the synthetic ones: far below its own accuracy, they are
          mislabelled; far above, they are only the easy cases
  distance the Fréchet distance of the probe's features from those of 1,000 real test images
"""

import argparse
import json
import pathlib
from collections.abc import Callable, Iterable

import numpy as np
import timm
import torch
from PIL import Image
from sklearn.linear_model import LogisticRegression
from torch import Tensor, nn
from torch.nn import functional as F


def tensor(images: Iterable[Image.Image], side: int) -> Tensor:
    x = np.stack([np.array(i.convert("RGB").resize((side, side), Image.Resampling.BICUBIC)) for i in images])
    return torch.tensor(x).permute(0, 3, 1, 2) / 127.5 - 1


def real(folder: pathlib.Path, names: list[str], most: int, side: int) -> tuple[Tensor, Tensor]:
    files = sorted(f for f in folder.glob("*/*") if f.parent.name in names)
    files = [files[i] for i in np.random.default_rng(0).permutation(len(files))[:most]]
    return tensor(map(Image.open, files), side), torch.tensor([names.index(f.parent.name) for f in files])


def at(x: Tensor, side: int) -> Tensor:
    return x if x.shape[2] == side else F.interpolate(x, side, mode="bicubic", antialias=x.shape[2] > side).clamp(-1, 1)


def balanced(guess: Tensor, y: Tensor) -> float:
    return round(100 * float(np.mean([(guess[y == c] == c).float().mean() for c in y.unique()])), 1)


def block(i: int, o: int) -> list[nn.Module]:
    return [nn.Conv2d(i, o, 3, padding=1), nn.MaxPool2d(2), nn.GroupNorm(1, o), nn.ReLU()]


def cnn(x: Tensor, y: Tensor, classes: int, steps: int = 900) -> Callable[[Tensor, Tensor], float]:
    torch.manual_seed(0)
    net = nn.Sequential(*block(3, 16), *block(16, 32), *block(32, 64), nn.Flatten(), nn.Dropout(0.3), nn.Linear(1024, classes))
    net = net.to(memory_format=torch.channels_last)
    adam = torch.optim.Adam(net.parameters())
    rate = torch.optim.lr_scheduler.OneCycleLR(adam, 3e-3, total_steps=steps)
    x, weights = F.pad(at(x, 32), (2, 2, 2, 2), mode="replicate"), 1 / torch.bincount(y)[y].float()
    for _ in range(steps):
        i, (a, b) = torch.multinomial(weights, 48, True), torch.randint(5, (2,))
        adam.zero_grad()
        F.cross_entropy(net(x[i, :, a : a + 32, b : b + 32]), y[i], label_smoothing=0.05).backward()
        adam.step()
        rate.step()
    net.eval().requires_grad_(False)
    return lambda x, y: balanced(torch.cat([net(at(c, 32)).argmax(1) for c in x.split(200)]), y)


def pretrained() -> nn.Module:
    return timm.create_model("mobilenetv3_small_100.lamb_in1k", pretrained=True).eval().to(memory_format=torch.channels_last)


@torch.no_grad()
def features(net: nn.Module, x: Tensor) -> Tensor:
    mean, std = (torch.tensor(net.pretrained_cfg[k]).view(3, 1, 1) for k in ("mean", "std"))
    return torch.cat([net.forward_features(((at(c, 128) + 1) / 2 - mean) / std).mean((2, 3)) for c in x.split(32)])


def probe(f: Tensor, y: Tensor, test: Tensor, labels: Tensor) -> float:
    mean, scale = f.mean(0), f.std(0).mean()
    model = LogisticRegression(C=30 / len(f), class_weight="balanced", max_iter=200).fit((f - mean) / scale, y)
    return balanced(torch.tensor(model.predict((test - mean) / scale)), labels)


def frechet(a: Tensor, b: Tensor) -> int:
    A, B = ((v - v.mean(0)).double() / len(v) ** 0.5 for v in (a, b))
    return round(float((a.mean(0) - b.mean(0)).square().sum() + A.square().sum() + B.square().sum() - 2 * torch.linalg.svdvals(A @ B.T).sum()))


def synthetic(share: pathlib.Path, side: int) -> tuple[tuple[Tensor, Tensor], list[str]]:
    z = np.load(share / "samples.npz")
    some = np.random.default_rng(0).permutation(len(z["arr_1"]))[:4000]
    images = tensor((Image.fromarray(i.squeeze()) for i in z["arr_0"][some]), side)
    return (images, torch.tensor(z["arr_1"][some])), [str(n) for n in z["class_names"]]


def sheet(sets: list[tuple[Tensor, Tensor]], side: int) -> Image.Image:
    """Has a row for each of the first classes, with each set's first images side by side."""
    columns = 12 // len(sets)
    rows = [
        torch.cat([i for x, y in sets for i in at(x[(y == c).nonzero()[:, 0].repeat(columns)[:columns]], side)], 2)
        for c in sets[0][1].unique()[:12]
    ]
    return Image.fromarray(((torch.cat(rows, 1) + 1) * 127.5).byte().permute(1, 2, 0).numpy())


class Judge:
    """Holds what n real images teach, so that it can judge several sets of n synthetic ones."""

    def __init__(self, data: pathlib.Path, names: list[str], n: int, side: int) -> None:
        self.classes = len(names)
        self.train, self.test = real(data / "train", names, n, side), real(data / "test", names, 2000, side)
        self.encoder = pretrained()
        self.held = features(self.encoder, self.test[0][:1000])
        self.real, self.reverse = self.figures(*self.train)

    def figures(self, x: Tensor, y: Tensor) -> tuple[dict[str, float], Callable[[Tensor, Tensor], float]]:
        score, f = cnn(x, y, self.classes), features(self.encoder, x[:1500])
        return {"cnn": score(*self.test), "probe": probe(f, y[:1500], self.held, self.test[1][:1000]), "distance": frechet(f, self.held)}, score

    def __call__(self, x: Tensor, y: Tensor) -> dict[str, object]:
        return {"synthetic": self.figures(x, y)[0], "real": self.real, "reverse": self.reverse(x, y)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("share", type=pathlib.Path)
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("--side", type=int, default=32)
    parser.add_argument("--sheet", help="writes real beside synthetic images")
    args = parser.parse_args()
    drawn, names = synthetic(args.share, args.side)
    judge = Judge(args.data, names, len(drawn[1]), args.side)
    if args.sheet:
        sheet([judge.train, drawn], 96).save(args.sheet)
    print(json.dumps(judge(*drawn)))


if __name__ == "__main__":
    main()
