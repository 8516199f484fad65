"""probe_gap.py SHARE DATA: why judge.py's probe learns less from a run's images than from real ones, at 128 pixels.

An image's features are its class's mean plus a deviation. This trains the probe on each pairing of synthetic or real
means with synthetic or real deviations. It reads the real images, so its figures are not covered by ε.
"""

import argparse
import pathlib

import judge
import torch
from torch import Tensor

SIDE = 128


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("share", type=pathlib.Path)
    parser.add_argument("data", type=pathlib.Path)
    args = parser.parse_args()
    drawn, names = judge.synthetic(args.share, SIDE)
    encoder, (test, answers, _) = judge.pretrained(), judge.real(args.data / "test", names, 1000, SIDE)
    held = judge.features(encoder, test)
    means: dict[str, Tensor] = {}
    deviations: dict[str, tuple[Tensor, Tensor]] = {}
    for source, (x, y, _) in {"synthetic": drawn, "real": judge.real(args.data / "train", names, len(drawn[1]), SIDE)}.items():
        features = judge.features(encoder, x)
        means[source] = torch.stack([features[y == c].mean(0) for c in range(len(names))])
        deviations[source] = features - means[source][y], y
    for of_means, mean in means.items():
        for of_deviations, (deviation, y) in deviations.items():
            print(f"{of_means} means, {of_deviations} deviations: {judge.probe(mean[y] + deviation, y, held, answers)}")


if __name__ == "__main__":
    main()
