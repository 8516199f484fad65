"""bench_steering.py SHARE [TURNS]: processor time of `dploda sample` beside that of its steering alone in PyTorch, in turns on one thread.

SHARE is that of a run with a guide. It needs torch and safetensors, transformers if the guide has the default encoder, and dploda on the PATH.
"""

import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

import torch
from safetensors import safe_open
from safetensors.torch import load_file

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "internal/method/guide"))
from guide import Guide


def ours(share: pathlib.Path, images: int) -> float:
    """Seconds an image, with the start of the program, the mixture and the network."""
    with tempfile.TemporaryDirectory() as out:
        before = os.times()
        subprocess.run(["dploda", "sample", "--run", share, "--n", str(images), "--threads", "1", "--format", "npz", "--out", out], check=True, capture_output=True)
        after = os.times()
    return (after.children_user + after.children_system - before.children_user - before.children_system) / images


def theirs(guide: Guide, shape: list[int], steer_again: bool) -> float:
    starts, classes = torch.rand(shape) - 0.5, torch.zeros(shape[0], dtype=torch.long)
    before = time.process_time()
    guide.finish(guide.prepare(starts, classes), classes, torch.randn, steer_again=steer_again)
    return (time.process_time() - before) / len(starts)


def main(share: pathlib.Path, turns: int) -> None:
    torch.set_num_threads(1)
    settings = json.loads(safe_open(share / "guide.safetensors", "pt").metadata()["dploda.settings"])
    guide = Guide(load_file(share / "guide.safetensors"), settings, encoder="facebook/dinov2-small")
    shape = [settings["steering"]["cohort"], settings["image"][0], *settings["thumbnail"]]
    steer_again = json.loads(safe_open(share / "adapter.safetensors", "pt").metadata()["dploda.sampling"])["sample"].get("steer_again", False)
    theirs(guide, [2, *shape[1:]], steer_again)  # warm-up
    pairs = [(ours(share, 4 * shape[0] * settings["classes"]), theirs(guide, shape, steer_again)) for _ in range(turns)]  # whole cohorts, so many that the start counts little
    dploda, pytorch, ratio = (statistics.median(values) for values in zip(*((a, b, b / a) for a, b in pairs), strict=True))
    print(f"an image takes {1000 * dploda:.0f} ms in dploda, and its steering {1000 * pytorch:.0f} ms in PyTorch {torch.__version__}: {ratio:.1f} times as long")


if len(sys.argv) not in (2, 3):
    sys.exit(__doc__)
main(pathlib.Path(sys.argv[1]), int(sys.argv[2]) if sys.argv[2:] else 3)
