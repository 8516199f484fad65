"""judge.py SHARE DATA [--side 128] [--sheet FILE]: what a run's images teach classifiers that dploda does not know.

DATA has train/CLASS/* and test/CLASS/*. Figures are balanced accuracies on real test images, from hard labels, each
beside that of as many real training images (where there are that many). Needs torch, timm, scikit-learn and pillow.

  cnn     a small CNN from scratch at 32 pixels, on 4,000 images
  probe   a linear model on a pretrained MobileNetV3, on 1,500 images; real ones are first reduced to --side
  reverse the CNN that learnt from real images, tested on the synthetic ones: far below its own accuracy, they are
          mislabelled; far above, they are only the easy cases
  distance the Fréchet distance of the probe's features from those of 1,000 real test images

DATA may instead have labels.csv and images/ in train/ and test/, with the file names in the first column. A run with several
labels then also gets these, by a probe for each column, on 2,000 test images. Each cell is a category, or unknown if empty.

  auc          each column's macro one-vs-rest AUC, the class's too, and mean_auc, their mean
  within_class the same probe's AUC among the test images of one class, averaged over the classes. A value counts
               in a class that has at least 10 test images with it and 10 without
"""

import argparse
import csv
import json
import pathlib
from collections.abc import Callable, Iterable
from typing import Any

import numpy as np
import timm
import torch
from PIL import Image
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score
from torch import Tensor, nn
from torch.nn import functional as F

Table = dict[str, np.ndarray]  # the cells of each column
Labelled = tuple[Tensor, Tensor, Table]  # images, their classes, and all their labels if they have several


def tensor(images: Iterable[Image.Image], side: int) -> Tensor:
    x = np.stack([np.array(i.convert("RGB").resize((side, side), Image.Resampling.BICUBIC)) for i in images])
    return torch.tensor(x).permute(0, 3, 1, 2) / 127.5 - 1


def real_table(folder: pathlib.Path, names: list[str], most: int, side: int) -> Labelled:
    with (folder / "labels.csv").open(newline="", encoding="utf-8-sig") as file:
        header, *rows = csv.reader(file)
    files, *columns = np.array(rows)[np.random.default_rng(0).permutation(len(rows))].T
    classes = names * len(rows) if len(names) == 1 else next((c for c in columns if set(c) == set(names)), None)
    if classes is None:
        raise SystemExit(f"no column of {folder / 'labels.csv'} has the run's classes {names}")
    images = tensor((Image.open(folder / "images" / f) for f in files[:most]), side)
    return images, torch.tensor([names.index(c) for c in classes[:most]]), {name: c[:most] for name, c in zip(header[1:], columns, strict=True)}


def real(folder: pathlib.Path, names: list[str], most: int, side: int) -> Labelled:
    if (folder / "labels.csv").exists():
        return real_table(folder, names, most, side)
    files = sorted(f for f in folder.glob("*/*") if f.parent.name in names)
    files = [files[i] for i in np.random.default_rng(0).permutation(len(files))[:most]]
    return tensor(map(Image.open, files), side), torch.tensor([names.index(f.parent.name) for f in files]), {}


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


def probabilities(f: Tensor, y: np.ndarray, test: Tensor) -> np.ndarray:
    """Has a column for each value of y, in sorted order."""
    if len(set(y)) < 2:
        return np.ones((len(test), len(set(y))))
    mean, scale = f.mean(0), f.std(0).mean()
    model = LogisticRegression(C=30 / len(f), class_weight="balanced", max_iter=200).fit((f - mean) / scale, y)
    return np.asarray(model.predict_proba((test - mean) / scale))


def probe(f: Tensor, y: Tensor, test: Tensor, labels: Tensor) -> float:
    return balanced(y.unique()[probabilities(f, y.numpy(), test).argmax(1)], labels)


def average(values: Iterable[float | None]) -> float | None:
    known = [v for v in values if v is not None]
    return round(float(np.mean(known)), 4) if known else None


def macro_auc(scores: Table, truth: np.ndarray, among: np.ndarray, fewest: int) -> float | None:
    """A value that the probe never saw counts as 0.5."""
    truth = truth[among]
    values = [v for v in np.unique(truth) if fewest <= (truth == v).sum() <= len(truth) - fewest]
    return average(roc_auc_score(truth == v, scores[v][among]) if v in scores else 0.5 for v in values)


def by_column(f: Tensor, table: Table, test: Tensor, classes: np.ndarray, answers: Table) -> dict[str, Any]:
    auc, within = {}, {}
    for name, column in table.items():
        cells, truth = column[: len(f)], answers[name]
        known = cells != ""
        scores = dict(zip(np.unique(cells[known]), probabilities(f[known], cells[known], test).T, strict=True))
        auc[name] = macro_auc(scores, truth, truth != "", 1)
        within[name] = average(macro_auc(scores, truth, (truth != "") & (classes == c), 10) for c in np.unique(classes))
    return {"mean_auc": average(auc.values()), "auc": auc, "within_class": {k: v for k, v in within.items() if v is not None}}


def frechet(a: Tensor, b: Tensor) -> int:
    A, B = ((v - v.mean(0)).double() / len(v) ** 0.5 for v in (a, b))
    return round(float((a.mean(0) - b.mean(0)).square().sum() + A.square().sum() + B.square().sum() - 2 * torch.linalg.svdvals(A @ B.T).sum()))


def synthetic(share: pathlib.Path, side: int, most: int = 4000) -> tuple[Labelled, list[str]]:
    z = np.load(share / "samples.npz")
    some = np.random.default_rng(0).permutation(len(z["arr_1"]))[:most]
    images = tensor((Image.fromarray(i.squeeze()) for i in z["arr_0"][some]), side)
    table = dict(zip(z["metadata_columns"].tolist(), z["metadata"][some].T, strict=True)) if "metadata" in z else {}
    return (images, torch.tensor(z["arr_1"][some]), table), [str(n) for n in z["class_names"]]


def sheet(sets: list[Labelled], side: int) -> Image.Image:
    """Has a row for each of the first classes, with each set's first images side by side."""
    columns = 12 // len(sets)
    rows = [
        torch.cat([i for x, y, _ in sets for i in at(x[(y == c).nonzero()[:, 0].repeat(columns)[:columns]], side)], 2)
        for c in sets[0][1].unique()[:12]
    ]
    return Image.fromarray(((torch.cat(rows, 1) + 1) * 127.5).byte().permute(1, 2, 0).numpy())


class Judge:
    """Holds what n real images teach, so that it can judge several sets of n synthetic ones."""

    def __init__(self, data: pathlib.Path, names: list[str], n: int, side: int) -> None:
        self.classes = len(names)
        self.train, self.test = real(data / "train", names, n, side), real(data / "test", names, 2000, side)
        self.encoder = pretrained()
        self.held = features(self.encoder, self.test[0][: 2000 if self.test[2] else 1000])
        self.real, self.reverse = self.figures(*self.train)

    def figures(self, x: Tensor, y: Tensor, table: Table) -> tuple[dict[str, Any], Callable[[Tensor, Tensor], float] | None]:
        f, held, (images, classes, answers) = features(self.encoder, x[:1500]), self.held[:1000], self.test
        score = cnn(x, y, self.classes) if self.classes > 1 else None
        of_class = {"cnn": score(images, classes), "probe": probe(f, y[:1500], held, classes[:1000])} if score else {}
        of_columns = by_column(f, table, self.held, classes.numpy(), answers) if table else {}
        return {**of_class, "distance": frechet(f, held), **of_columns}, score

    def __call__(self, x: Tensor, y: Tensor, table: Table) -> dict[str, object]:
        same_columns = {"mean_auc": average(self.real["auc"][name] for name in table)} if table else {}
        return {"synthetic": self.figures(x, y, table)[0], "real": self.real | same_columns, "reverse": self.reverse(x, y) if self.reverse else None}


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
