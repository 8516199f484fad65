#!/usr/bin/env python3
"""default_accuracy.py BINARY fails if the default method has lost accuracy on real images.

It runs init's config at ε = 10 on the 1,797 handwritten digits that scikit-learn ships (Alpaydin and
Kaynak 1998), of which every fourth is a test image. Only the number of synthetic images is cut.
The run is seeded, so that it varies only with the program and the kind of device.
"""
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
from sklearn.datasets import load_digits

MEASURED = 0.951
MARGIN = 0.04  # four standard errors of 450 test images: any change of the arithmetic draws other noise


def accuracy(binary: Path, work: Path) -> float:
    digits = load_digits()
    images, test = np.round(digits.images * 255 / 16).astype(np.uint8), np.arange(len(digits.target)) % 4 == 0
    (work / "digits").mkdir()
    np.savez(work / "digits/train.npz", x_train=images[~test], y_train=digits.target[~test], x_test=images[test], y_test=digits.target[test])
    env = {name: value for name, value in os.environ.items() if not name.startswith("DPLODA_")}
    env |= {"XDG_STATE_HOME": str(work), "XDG_CACHE_HOME": str(work), "DPLODA_SAMPLE_IMAGES": "500", "DPLODA_EVALUATE_BASELINES": "false"}
    for command in "init digits --public --epsilon 10", "run run.yaml --out run --test-seed 1 --page off":
        subprocess.run([binary, *command.split()], cwd=work, env=env, check=True, stdout=subprocess.DEVNULL)
    return json.loads((work / "run/share/report.json").read_text())["classifiers"][0]["test_real"]["right"]


if len(sys.argv) != 2:
    sys.exit(__doc__)
with tempfile.TemporaryDirectory() as folder:
    found = accuracy(Path(sys.argv[1]).resolve(), Path(folder))
print(f"accuracy {found:.1%}; {MEASURED:.1%} was measured, and {MEASURED - MARGIN:.1%} is required")
sys.exit(found < MEASURED - MARGIN)
