#!/usr/bin/env python3
"""classify_speed.py BINARY ENCODER --out DIR: the processor seconds of classifying, beside transformers with PyTorch.

ENCODER is the folder of facebook/dinov2-small. The script draws images and volumes, trains direct classifiers on some, and times
whole processes on one thread: the command line, the Python package, and a peer that reads the same files with Pillow or nibabel,
and computes the same features at the same size in float32. It prints a line of JSON for each case.
"""
import argparse
import csv
import json
import os
import resource
import subprocess
import sys
from pathlib import Path

CASES = {"100 images": ("photos", 100), "10,000 images": ("icons", 10_000), "100 volumes": ("volumes", 100)}
SIDES = {"photos": 128, "icons": 16, "volumes": 64}
TRAINED_ON = {"photos": 200, "icons": 200, "volumes": 150}
PEER_BATCH = 64


def draw(kind: str, n: int, folder: Path, seed: int) -> None:
    """Noise with a light half, whose place is the class."""
    import nibabel
    import numpy as np
    from PIL import Image

    random, side = np.random.default_rng(seed), SIDES[kind]
    for i in range(n):
        values = random.integers(40, 120, (side, side, side if kind == "volumes" else 3), np.uint8)
        (values[:side // 2] if i % 2 else values[:, :side // 2])[...] += 100
        (subfolder := folder / ("top" if i % 2 else "left")).mkdir(parents=True, exist_ok=True)
        if kind == "volumes":
            nibabel.Nifti1Image(values.astype(np.int16), np.eye(4)).to_filename(subfolder / f"{i:05}.nii.gz")
        else:
            Image.fromarray(values).save(subfolder / f"{i:05}.png")


def peer(file: str, encoder: str, folder: str) -> None:
    """What a recipient would write without dploda."""
    import numpy as np
    import torch
    import transformers
    from safetensors import safe_open
    from torch.nn import functional as F

    with safe_open(file, "pt") as stored:
        settings = json.loads(stored.metadata()["dploda.settings"])
        centre, weight, bias = map(stored.get_tensor, ("centre", "weight", "bias"))
    view, slices, classes = settings["encoder"], settings["reading"].get("slices"), settings["labels"][0]["values"]
    mean, std = (torch.tensor(json.loads(view["settings"])[name]).view(3, 1, 1) for name in ("image_mean", "image_std"))
    model = transformers.AutoModel.from_pretrained(encoder).eval()

    def read(path: Path) -> np.ndarray:
        if not slices:
            from PIL import Image

            return np.asarray(Image.open(path)).transpose(2, 0, 1)[None]
        import nibabel

        volume = np.asarray(nibabel.load(path).dataobj)  # type: ignore[attr-defined]
        margin = len(volume) * (100 - slices.get("middle", 100)) // 200
        places = margin + (2 * np.arange(slices["count"]) + 1) * (len(volume) - 2 * margin) // (2 * slices["count"])
        return np.stack([volume.take(i, axis).T[::-1, ::-1] for axis in (2, 1, 0) for i in places])[:, None]

    paths, planes = sorted(Path(folder).glob("*/*")), 3 if slices else 1
    step = PEER_BATCH // (planes * slices["count"]) if slices else PEER_BATCH
    for first in range(0, len(paths), step):
        some = paths[first:first + step]
        with torch.inference_mode():
            x = torch.from_numpy(np.concatenate([read(path) for path in some])) / 255
            states = model((F.interpolate(x, view["size"], mode="bilinear", antialias=True) - mean) / std, output_hidden_states=True).hidden_states
            layers = [F.layer_norm(states[i], [view["width"]], eps=model.config.layer_norm_eps) for i in view["layers"]]
            tokens = torch.stack([*(layer[:, 1:].mean(1) for layer in layers), layers[-1][:, 0]], 1)
            pooled = tokens.view(len(some), planes, -1, *tokens.shape[1:]).mean(2)
            logits = F.normalize(F.normalize(pooled - centre.view(pooled.shape[1:]), dim=3).flatten(1)) @ weight.T + bias
        csv.writer(sys.stdout).writerows((path, classes[k]) for path, k in zip(some, logits.argmax(1)))


def package(binary: str, file: str, encoder: str, folder: str) -> None:
    import dploda

    dploda.program.PROGRAM = Path(binary)
    found = dploda.Classifier(file, encoder).classify(folder)
    csv.writer(sys.stdout).writerows(zip(found.names, found.classes))


def timed(*words: object, cwd: Path) -> tuple[float, list[str]]:
    """The processor seconds of a command with its children, and the second column of what it prints."""
    one_thread = {"GOMAXPROCS": "1", "OMP_NUM_THREADS": "1", "MKL_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1"}
    environment = os.environ | one_thread | {"XDG_STATE_HOME": str(cwd / "state"), "DPLODA_PAGE": "off", "CUDA_VISIBLE_DEVICES": ""}
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run([str(word) for word in words], cwd=cwd, env=environment, text=True, capture_output=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if done.returncode:
        sys.exit(done.stderr)
    rows = [row for row in csv.reader(done.stdout.splitlines()) if row[1:2] in (["left"], ["top"])]
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, [row[1] for row in rows]


def measure(case: str, binary: Path, encoder: Path, out: Path) -> dict[str, object]:
    kind, n = CASES[case]
    work = out / kind
    file = work / "run/share/classifier.safetensors"
    if not file.exists():
        draw(kind, TRAINED_ON[kind], work / "own/train", 0)
        draw(kind, 4, work / "own/test", 1)
        draw(kind, n, work / "theirs", 2)
        window = ["--window", "0..255"] * (kind == "volumes")
        timed(binary, "init", "own", "--public", "--method", "direct", "--encoder", encoder, "--size", SIDES[kind], "--force", *window, cwd=work)
        timed(binary, "run", "run.yaml", "--out", "run", cwd=work)
    script, command = Path(__file__).resolve(), [binary, "classify", "theirs", "--run", file, "--encoder", encoder]
    timed(sys.executable, script, "peer", file, encoder, "own/test", cwd=work)  # so that Python has compiled what it imports
    seconds, wanted = timed(sys.executable, script, "peer", file, encoder, "theirs", cwd=work)
    result: dict[str, object] = {"case": case, "peer": round(seconds, 1)}
    ways = {"command line": command, "Python": [sys.executable, script, "package", binary, file, encoder, "theirs"]}
    for way, words in ways.items():
        own, classes = timed(*words, cwd=work)
        alike = sum(a == b for a, b in zip(classes, wanted, strict=True))
        result[way] = {"seconds": round(own, 1), "times as fast": round(seconds / own, 2), "same class": alike / n}
    return result


if sys.argv[1:2] == ["peer"]:
    peer(*sys.argv[2:])
elif sys.argv[1:2] == ["package"]:
    package(*sys.argv[2:])
else:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("encoder", type=Path)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--case", choices=CASES, action="append")
    args = parser.parse_args()
    for case in args.case or CASES:
        print(json.dumps(measure(case, args.binary.resolve(), args.encoder.resolve(), args.out.resolve())), flush=True)
