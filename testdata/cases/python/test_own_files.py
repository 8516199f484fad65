"""No command removes or overwrites what it did not write. All images are drawn."""

import os
import pathlib
import shutil

import pytest
from test_labels import IMAGES, dploda, frame, own_folders, short_run, synthesizer, table  # noqa: F401

TINY = pathlib.Path(__file__).resolve().parents[3] / "cmd/dploda/testdata"
STRAYS = ["notes.txt", "photos.partial/a.jpg", ".notes.bak20240101", "parts/bolts/a.jpg", ".download/a.jpg", "images/a/000000.json", "images/real/000000.png"]
GRID = """data: {kind: drawn-private, public: true, train_images: 300, test_images: 60, nominal_size: 300}
base: testdata/base
methods: [direct]
epsilons: [4]
shares: [1]
seeds: 1
training: {direct_steps: 4}
"""
PRETRAIN = """name: tiny
data: {kind: folder, folder: public, public: true}
unet: {sample_size: 16, block_out_channels: [8], layers_per_block: 1, norm_num_groups: 4, down_block_types: [DownBlock2D], up_block_types: [UpBlock2D], add_attention: false}
train: {images: 32, batch: 16, warmup: 0}
"""


def beside(names: list[str], command: str) -> tuple[int, str]:
    """Gives a command while these files in out/ are the user's."""
    files = [pathlib.Path("out", name) for name in names]
    for file in files:
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("mine")
    code, _, said = dploda(*command.split())
    assert [file for file in files if not file.exists() or file.read_bytes() != b"mine"] == [], command
    return code, said


def tiny() -> None:
    shutil.copytree(TINY / "base", "testdata/base")
    shutil.copy(TINY / "tiny.yaml", ".")


def test_every_command_refuses_a_file_in_its_way() -> None:
    tiny()
    shutil.copytree("data", "public")
    pathlib.Path("pretrain.yaml").write_text(PRETRAIN)
    pathlib.Path("grid.yaml").write_text(GRID)
    assert dploda("run", "tiny.yaml", "--out", "r")[0] == 0
    for command, names in {
        "run tiny.yaml --out out": ["config.yaml", "share/report.json"],
        "demo --out out": ["config.yaml"],
        "demo --out d --export-data out": ["train-images-idx3-ubyte.gz"],
        "sample --run r --out out": ["parts/a.jpg", "images/a.png", "sample.json"],
        "sample --job r --out out": [".download/a.jpg"],
        "export --run r --format npz --out out": ["parts/a.jpg"],
        "export --run r --format diffusers --out out": ["README.md"],
        "retrain --run r --out out": ["retrained.safetensors"],
        "retrain --run r --n 20 --out out": ["samples.npz"],
        "pretrain pretrain.yaml --out out": ["diffusion_pytorch_model.safetensors", "samples-2.png", "config.json"],
        "features pretrain.yaml --out out/a": ["a"],
        "compare grid.yaml --out out": ["images.json", "cells/a.png"],
        "init data --public --out out/a": ["a"],
        "account --phase 1:10:2 --delta 1e-5 --curve out/a": ["a"],
        "ledger export --out out/a": ["a"],
        "certs init out --coordinators c": ["ca.key"],
        "chaos --out out": ["a"],
    }.items():
        for name in names:
            code, said = beside([name], command)
            assert code != 0 and " out" in said, (command, said)
            shutil.rmtree("out")


def test_a_run_that_goes_on_sets_aside_the_files_in_its_share() -> None:
    tiny()
    assert dploda("run", "tiny.yaml", "--out", "out")[0] == 0
    for stage in "sample", "report":  # as if it had been killed before these marks
        os.remove(f"out/stages/{stage}")
    mine = [*STRAYS, "README.md", "images/ring/000000.json"]
    for name in mine:
        file = pathlib.Path("out/share", name)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("mine")
    assert dploda("run", "tiny.yaml", "--out", "out")[0] == 0 == dploda("ledger", "verify", "out/share")[0]
    assert all(pathlib.Path("out/private/set-aside", name).read_text() == "mine" for name in mine)


def test_a_comparison_keeps_other_plots() -> None:
    tiny()
    pathlib.Path("grid.yaml").write_text(GRID)
    for names in [], [f"share/{name}" for name in [*STRAYS, "accuracy-by-site.png"]]:
        code, said = beside(names, "compare grid.yaml --out out")
        assert code == 0, said


@pytest.mark.parametrize("released", [False, True])
def test_a_sampling_grows_around_edits(released: bool) -> None:
    table(sex="FM")
    short_run()
    sample = "sample --run run/run --out out --counts "
    assert beside([], sample + "a=2")[0] == 0
    if released:  # by a release that kept no record
        os.remove("out/.dploda.sha256")
    for name in "images/metadata.csv", "samples.npz", "samples.parquet", "preview.png":
        code, said = beside([name, "README.md"], sample + "a=3 --format parquet")
        assert code != 0 and f"{name} would be overwritten" in said
        os.remove(f"out/{name}")
    for command in sample + "a=4,b=1", sample + "a=4,b=2 --shard 0/1":
        code, said = beside([*STRAYS, "README.md", "PRIVACY.md", "images/a/000001.png"], command)
        assert code == 0 and "README.md" in said and "that dploda would write otherwise" in said, said
    assert len(list(pathlib.Path("out/images").glob("[ab]/*.png"))) == 6 == len(pathlib.Path("out/images/metadata.csv").read_text().splitlines()[1:])


def test_saving_again_keeps_edits() -> None:
    synth = synthesizer().fit(IMAGES, frame(sex="FM"), size=16)
    synth.save("out")
    pathlib.Path("out/README.md").write_text("mine")
    os.truncate("out/samples.npz", 9)
    assert len(synth.save("out").samples().images) == 20 and pathlib.Path("out/README.md").read_text() == "mine"
