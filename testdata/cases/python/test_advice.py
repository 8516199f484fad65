"""Each command that the program prints must run as printed, in a shell. The places are not the default ones, and have spaces."""

import os
import pathlib
import re
import signal
import subprocess
import time

import numpy as np
import pytest
import yaml
from PIL import Image

PLACES = r"--state my\ state"


@pytest.fixture(autouse=True)
def project(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Has 500 patients, a config that groups their images, and the program on the PATH."""
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/dploda").symlink_to(os.environ["DPLODA_BINARY"])
    for variable in [name for name in os.environ if name.startswith(("DPLODA_", "XDG_"))]:
        monkeypatch.delenv(variable)
    for variable, value in dict(HOME=str(tmp_path), PATH=f"{tmp_path}/bin:{os.environ['PATH']}", DPLODA_PAGE="off", HF_HUB_OFFLINE="1").items():
        monkeypatch.setenv(variable, value)
    monkeypatch.chdir(tmp_path)
    random = np.random.default_rng(0)
    for n in range(500):
        os.makedirs(folder := f"pictures/{'ab'[n % 2]}/p{n}")
        Image.fromarray(random.normal(100, 30, (16, 16)).astype("u1")).save(f"{folder}/scan.png")


def shell(command: str, code: int = 0) -> str:
    done = subprocess.run(["bash", "-c", command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
    assert done.returncode == code, f"{command}\n{done.stdout}"
    return done.stdout


def printed(said: str, command: str) -> str:
    found = re.search(rf"(?m)'(dploda {command} [^']*)'|  (dploda {command} .*)$", said)
    assert found, said
    return found[1] or found[2]


def init() -> str:
    said = shell(f"dploda init pictures --nominal-size 500 --paths 'CLASS/*/*' --unit-folder 1 --encoder none --out mine.yaml {PLACES}")
    edit(finetune=dict(steps=1, batch=4), guide=dict(steps=8), sample=dict(images=8, steps=1), evaluate=dict(epochs=1))
    return said


def edit(**sections: dict[str, int] | None) -> None:
    path = pathlib.Path("mine.yaml")
    config = yaml.safe_load(path.read_text()) | sections
    path.write_text(yaml.safe_dump({key: value for key, value in config.items() if value is not None}))


def test_from_init_to_the_accuracy_of_a_retrained_classifier() -> None:
    said = init()
    edit(score=None)  # without a score, the run always advises 'accuracy'
    shell(printed(said, "domain register"))
    shell(printed(said, "plan"))
    said = shell(printed(said, "run") + r" --out my\ run")
    edit(sample=dict(images=9, steps=1))
    shell(printed(said, "nearest"))
    shell(printed(said, "accuracy"))
    shell(printed(shell(r"dploda retrain --run my\ run --out re\ trained"), "accuracy"))
    edit(finetune=dict(steps=2, batch=4))
    assert "finetune.steps" in shell(r"dploda accuracy mine.yaml --run my\ run", 1)


def test_a_wrong_unit_is_corrected_and_a_stopped_run_is_closed() -> None:
    init()
    register = f"dploda domain register pictures --epsilon 8 --delta 1e-05 {PLACES}"
    assert "protecting each group" in shell(register)
    shell(f"{register} --unit image")
    run = f"dploda run mine.yaml {PLACES}"
    shell(printed(shell(run, 1), "domain register"))

    edit(finetune=dict(steps=200, batch=4))
    with subprocess.Popen(["bash", "-c", f"exec {run}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as running:
        metrics = pathlib.Path("run/mine/metrics.jsonl")
        while running.poll() is None and not (metrics.exists() and "guide" in metrics.read_text()):
            time.sleep(0.01)
        running.send_signal(signal.SIGINT)
    assert running.returncode == 3
    assert "registered before" in shell(f"{register} --unit image", 1)

    os.remove("pictures/a/p0/scan.png")
    shell(printed(shell(run, 1), "ledger close"))
    shell(run)
    assert re.search(r"500 declared, and 4\d\d in training", pathlib.Path("run/mine/share/PRIVACY.md").read_text())
