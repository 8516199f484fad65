"""Runs init's settings on public collections as if they were private, and writes the manual's results.

    python tools/suite.py DATA --out suite [ROW...]

DATA has a folder for each collection, with train/CLASS/* and test/CLASS/*; docs/results/README.md names them. Each row
leaves a record, and perhaps a picture, in docs/results/suite. `go run ./tools/results` then makes the tables of these.
The same command resumes. judge.py explains the figures, and says what it needs.
"""

import argparse
import dataclasses
import hashlib
import json
import os
import pathlib
import resource
import shutil
import subprocess
import sys
from typing import Any

import judge
from safetensors import safe_open
from safetensors.torch import load_file, save_file

ROOT = pathlib.Path(__file__).resolve().parent.parent
RECORDS = ROOT / "docs/results/suite"
PUBLISHED = "hf:google/ddpm-cifar10-32"
PARTS = ("adapters", "network", "guide", "mixture")


@dataclasses.dataclass
class Row:
    collection: str
    title: str
    images: int | None = 2000  # None: as many as init writes
    epsilon: float = 10
    size: int = 32
    flags: tuple[str, ...] = ()
    encoder_steps: int = 16  # the fewest that hours buy
    patients: bool = False  # a file's name begins with its patient and _
    without: tuple[str, ...] = ()  # the parts that are left out in turn
    picture: str = ""  # "synthetic", or "both" where real images may be shown too


# Enough hours for any machine to get the encoder. The number of images, and so the time, is the row's.
ENCODER = ("--hours", "4")
WBCATT = (
    "label", "cell_size", "cell_shape", "nucleus_shape", "nuclear_cytoplasmic_ratio", "chromatin_density",
    "cytoplasm_vacuole", "cytoplasm_texture", "cytoplasm_colour", "granule_type", "granule_colour", "granularity",
)
ROWS = {
    "malaria-patients": Row("malaria", "malaria cells, with patients as units", patients=True),
    "blood": Row("blood", "blood cells", without=PARTS, picture="both"),
    "histology": Row("histology", "histology"),
    "brain": Row("brain", "brain tumours in MRI"),
    "steel": Row("steel", "defects of steel", images=1440),
    "leaves": Row("leaves", "leaves", without=PARTS[:3]),
    "eurosat": Row("eurosat", "satellite images (EuroSAT)", picture="both"),
    "flowers": Row("flowers", "flowers", flags=("--fill",)),
    "faces": Row("faces", "facial expressions", without=PARTS[:3]),
    "histology-epsilon1": Row("histology", "histology at ε = 1", epsilon=1),
    "blood-whole": Row("blood", "blood cells, all of init's images", images=None),
    "flowers128": Row("flowers", "flowers", 1040, size=128, flags=("--fill",)),
    "flowers128-encoder": Row("flowers", "flowers, with the encoder", 1040, size=128, flags=("--fill", *ENCODER), picture="synthetic"),
    "leaves128": Row("leaves", "leaves", 1200, size=128),
    "leaves128-encoder": Row("leaves", "leaves, with the encoder", 1200, size=128, flags=ENCODER),
    "blood128": Row("blood200", "blood cells", 1024, size=128),
    "blood128-encoder": Row("blood200", "blood cells, with the encoder", 1024, size=128, flags=ENCODER, picture="both"),
    "histology128": Row("histology", "histology", 1024, size=128),
    "histology128-encoder": Row("histology", "histology, with the encoder", 1024, size=128, flags=ENCODER, picture="both"),
    "brain128": Row("brain", "brain tumours in MRI", 1024, size=128),
    "brain128-encoder": Row("brain", "brain tumours in MRI, with the encoder", 1024, size=128, flags=ENCODER),
    "faces48": Row("faces", "facial expressions at 48 pixels", 1008, size=48),
    "faces48-encoder": Row("faces", "facial expressions at 48 pixels, with the encoder", 1008, size=48, flags=ENCODER),
    "wbcatt": Row("wbcatt", "white blood cells with 12 labels", 1024, size=128, flags=(*ENCODER, *(f"--label={c}" for c in WBCATT)), picture="both"),
    "wbcatt-class": Row("wbcatt", "white blood cells with their class alone", 1024, size=128, flags=(*ENCODER, "--label=label")),
    "faces-default": Row("faces", "facial expressions, by default", 1008),
    "faces-10k": Row("faces", "10,000 gradients", 1008, flags=("--gradients", "10000"), without=PARTS[:2]),
    "eurosat-default": Row("eurosat", "EuroSAT, by default", 1120),
    "eurosat-5k": Row("eurosat", "5,000 gradients", 1120, flags=("--gradients", "5000"), without=PARTS[:2]),
}
# These run only by name. Each takes two to seven processor hours, or shares a table with one that does.
LONG_ROWS = {
    "brain128-2000": Row("brain", "brain tumours in MRI, by default", 2000, size=128),
    "brain128-hour": Row("brain", "brain tumours in MRI, in an hour", None, size=128, flags=("--hours", "1")),
    "flowers128-hour": Row("flowers", "flowers, in an hour", None, size=128, flags=("--fill", "--hours", "1")),
    "faces-30k": Row("faces", "30,000 gradients", 1008, flags=("--gradients", "30000"), without=PARTS[:2]),
    "faces-100k": Row("faces", "100,000 gradients", 1008, flags=("--gradients", "100000"), without=PARTS[:2]),
    "eurosat-100k": Row("eurosat", "100,000 gradients", 1120, flags=("--gradients", "100000"), without=PARTS[:2], picture="both"),
}
ALL_ROWS = ROWS | LONG_ROWS


def call(program: str, folder: pathlib.Path, *words: object, **env: str) -> float:
    """Returns the processor seconds that the command took."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([program, *map(str, words)], cwd=folder, env=os.environ | env | {"XDG_STATE_HOME": str(folder)}, stdout=sys.stderr, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def configure(program: str, row: Row, data: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    """Writes the config and registers its domain, once."""
    files = list(data.glob("train/*/*"))
    units = len({f.name.split("_")[0] for f in files}) if row.patients else len(files)
    budget = ["--epsilon", f"{row.epsilon:g}", "--delta", "1e-5"]
    flags = ["--nominal-size", str(round(units, -1 if row.patients else -2)), *budget, *row.flags]
    flags += ["--unit-pattern", "UNIT_*"] * row.patients + ["--size", str(row.size)] * (row.size != 32)
    if not (folder / "run.yaml").exists():
        call(program, folder, "init", data, "--name", "suite", *flags, "--out", "init.yaml", "--force")
        call(program, folder, "domain", "register", "suite", *budget, "--unit", "group" if row.patients else "image")
        (folder / "init.yaml").rename(folder / "run.yaml")
    overrides = {"DPLODA_SAMPLE_IMAGES": str(row.images)} if row.images else {}
    if row.images and ENCODER[0] in row.flags:
        overrides["DPLODA_GUIDE_ENCODER_STEPS"] = str(row.encoder_steps)
    return {"units": units, "init": " ".join(flags), "overrides": overrides}


def sample_without(program: str, row: Row, part: str, folder: pathlib.Path) -> pathlib.Path:
    """Draws the run's images again from a copy of its model that lacks a part. Its ε is not passed on to the others."""
    share, model = folder / "run/share", folder / f"model-without-{part}"
    model.mkdir(exist_ok=True)
    for name in {"mixture", "guide"} - {part}:
        shutil.copy(share / f"{name}.safetensors", model)
    tensors, metadata = load_file(share / "adapter.safetensors"), safe_open(share / "adapter.safetensors", "pt").metadata()
    recipe = json.loads(metadata["dploda.sampling"])
    if part == "adapters":
        general = load_file(ROOT / "model/pretrained/builtin/general/diffusion_pytorch_model.safetensors")
        no_label = 0 if "--gradients" in row.flags else general["class_embedding.weight"][-1]  # the published base knows no classes
        for name, tensor in tensors.items():
            tensor[:] = no_label if "class_embedding" in name else 0
        recipe["sample"]["guidance"] = 0  # against itself it would only take time
    elif part == "network":
        recipe["mixture"]["noise"] = recipe["sample"]["refine_noise"] = 0
    elif part == "guide":
        del recipe["files"]
    else:
        del recipe["mixture"]
        recipe["sample"]["steps"] = 3  # from pure noise
    save_file(tensors, model / "adapter.safetensors", metadata | {"dploda.sampling": json.dumps(recipe)})
    base = ["--base", PUBLISHED] * ("--gradients" in row.flags)
    call(program, folder, "sample", "--adapter", model / "adapter.safetensors", *base, "--format", "npz", "--out", f"without-{part}")
    return folder / f"without-{part}"


def measure(program: str, name: str, data: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    row, spent = ALL_ROWS[name], folder / "processor-seconds"
    settings = configure(program, row, data, folder)
    if not spent.exists():
        spent.write_text(str(call(program, folder, "run", "run.yaml", "--out", "run", "--page", "off", **settings["overrides"])))
    drawn, classes = judge.synthetic(folder / "run/share", row.size)
    verdict = judge.Judge(data, classes, len(drawn[1]), row.size)
    judge.sheet([verdict.train, drawn], max(row.size, 64)).save(folder / "sheet.png")
    if row.picture:
        judge.sheet([verdict.train, drawn] if row.picture == "both" else [drawn], max(row.size, 64)).save(RECORDS / f"{name}.jpg", quality=88)
    without = {part: verdict.figures(*judge.synthetic(sample_without(program, row, part, folder), row.size)[0])[0] for part in row.without}
    report = json.loads((folder / "run/share/report.json").read_text())
    return {
        "title": row.title, **settings, "judged": len(drawn[1]), **verdict(*drawn), "without": without,
        "epsilon_spent": report["epsilon_spent"], "score": (report.get("score") or {}).get("accuracy"),
        "processor_seconds": round(float(spent.read_text())), "device": report["device"],
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("rows", nargs="*", default=list(ROWS), help=f"by default {' '.join(ROWS)}; by name also {' '.join(LONG_ROWS)}")
    parser.add_argument("--out", type=pathlib.Path, required=True, help="gets a folder for each build and row, with a sheet of its pictures")
    parser.add_argument("--dploda", default="dploda", help="the program")
    args = parser.parse_intermixed_args()
    if unknown := set(args.rows) - set(ALL_ROWS):
        parser.error(f"there is no row {min(unknown)}")
    program = pathlib.Path(shutil.which(args.dploda) or sys.exit(f"{args.dploda} is not installed")).resolve()
    build = hashlib.sha256(program.read_bytes()).hexdigest()[:16]
    RECORDS.mkdir(exist_ok=True)
    for name in args.rows:
        folder, record = args.out.resolve() / build / name, RECORDS / f"{name}.json"
        if not record.exists() or json.loads(record.read_text())["build"] != build:
            folder.mkdir(parents=True, exist_ok=True)
            figures = measure(str(program), name, (args.data / ALL_ROWS[name].collection).resolve(), folder)
            record.write_text(json.dumps({"build": build, **figures}, indent=1, ensure_ascii=False) + "\n")
    if set(args.rows) == set(ROWS):  # the tables refuse records of several builds
        subprocess.run(["go", "run", "./tools/results"], cwd=ROOT, check=True)


if __name__ == "__main__":
    main()
