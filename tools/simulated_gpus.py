"""simulated_gpus.py [--lane 1ms] [--cards 8] [--record FILE]: how much faster several simulated GPUs are than one.

The GPUs compute nothing. They take a fixed time for each lane of each graph, used or not, so the figures tell how
evenly dploda divides its work and how long it leaves a card waiting. None is the speed of a GPU. It needs Go.
"""

import argparse
import json
import os
import pathlib
import subprocess
import tempfile
import time

CHECKOUT = pathlib.Path(__file__).resolve().parent.parent
IMAGES = 2000

# DP-LoDA alone, on images that code draws.
CONFIG = f"""
name: simulated
data: {{kind: drawn-private, public: true, train_images: 20000, test_images: 100, nominal_size: 20000, seed: 1}}
base: builtin:demo
privacy: {{epsilon: 10, delta: 1e-5}}
adapter: {{rank: 4}}
finetune: {{batch: 4096, steps: 8, copies: 2}}
sample: {{images: {IMAGES}, sampler: ddpm, steps: 24, guidance: 0}}
evaluate: {{epochs: 1, batch: 256, baselines: false}}
"""


def measure(program: pathlib.Path, cards: int, lane: str) -> dict[str, float]:
    """Wall seconds of two stages of a run, of the whole command `sample`, and of the stages by `plan`."""
    folder = program.parent / str(cards)
    env = os.environ | {"DPLODA_SIMULATION": f"{cards},{lane}", "DPLODA_DEVICE": "cuda"}

    def dploda(*args: str | pathlib.Path) -> str:
        done = subprocess.run([program, *args, "--json"], env=env, text=True, capture_output=True, check=False)
        if done.returncode != 0:
            raise SystemExit(done.stderr)
        return done.stdout

    config = program.with_name("run.yaml")
    config.write_text(CONFIG)
    stages = json.loads(dploda("run", config, "--out", folder, "--test-seed", "1", "--page", "off"))["seconds"]
    began = time.monotonic()
    dploda("sample", "--run", folder, "--out", folder.with_suffix(".drawn"), "--format", "npz", "--page", "off")
    command = time.monotonic() - began
    hours = json.loads(dploda("plan", config, "--epsilon", "10"))["rows"][0]["hours"]
    return {"DP-LoDA": stages["finetune"], "drawing in a run": stages["sample"], "dploda sample": command,
            "forecast of DP-LoDA": 3600 * hours["finetune"], "forecast of drawing": 3600 * hours["sample"]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--lane", default="1ms")
    parser.add_argument("--cards", type=int, default=8)
    parser.add_argument("--record", type=pathlib.Path)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        program = pathlib.Path(scratch, "dploda")
        subprocess.run(["go", "build", "-tags", "simulated", "-o", program, "./cmd/dploda"], cwd=CHECKOUT, check=True)
        one, several = measure(program, 1, args.lane), measure(program, args.cards, args.lane)
    rows = {name: {"one": round(one[name], 1), "several": round(several[name], 1), "ratio": round(one[name] / several[name], 1)} for name in one}
    record = json.dumps({"simulated": True, "lane": args.lane, "cards": args.cards, "cores": os.cpu_count(), "seconds": rows}, indent=1) + "\n"
    print(record, end="")
    if args.record:
        args.record.write_text(record)


if __name__ == "__main__":
    main()
