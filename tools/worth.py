"""What synthetic images are worth to a recipient who could label real ones, by the probe of judge.py."""

import pathlib

import judge
import numpy as np
import torch
from sklearn.linear_model import LogisticRegression
from torch import Tensor

COUNTS = (1, 2, 5, 10, 20, 40, 80)  # real images a class
OWN, DRAWS = 20, 10

Features = tuple[Tensor, Tensor]  # and their classes


def accuracy(sets: list[Features], test: Features) -> float:
    """Trains the probe with equal weight on each set, and on each class within it."""
    f, y = (torch.cat(v) for v in zip(*sets, strict=True))
    weights = torch.cat([1 / torch.bincount(classes)[classes] for _, classes in sets])
    mean, scale = f.mean(0), f.std(0).mean()
    model = LogisticRegression(alpha=1 / 30, max_iter=200).fit((f - mean) / scale, y, sample_weight=weights / weights.sum())
    return judge.balanced(torch.tensor(model.predict((test[0] - mean) / scale)), test[1])


def some(real: Features, count: int, seed: int) -> Features:
    f, y = real
    random = np.random.default_rng(seed)
    chosen = np.concatenate([random.permutation(np.flatnonzero(y == c))[:count] for c in y.unique()])
    return f[chosen], y[chosen]


def measure(verdict: judge.Judge, drawn: judge.Labelled, data: pathlib.Path, names: list[str], side: int) -> dict[str, float]:
    """Returns how many real images a class teach as much as the drawn ones, and the points that these add to OWN a class."""
    x, y, _ = judge.real(data / "train", names, 2 * max(COUNTS) * len(names), side)
    real, test = (judge.features(verdict.encoder, x), y), (verdict.held, verdict.test[1][: len(verdict.held)])
    synthetic = judge.features(verdict.encoder, drawn[0]), drawn[1]

    def mean(count: int, *others: Features) -> float:
        return float(np.mean([accuracy([some(real, count, seed), *others], test) for seed in range(DRAWS)]))

    curve = {count: mean(count) for count in COUNTS}
    equal = np.exp(np.interp(accuracy([synthetic], test), np.maximum.accumulate(list(curve.values())), np.log(COUNTS)))
    return {"real_images": round(float(equal)), "added": round(mean(OWN, synthetic) - curve[OWN], 1)}
