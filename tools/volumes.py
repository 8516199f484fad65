"""Take one of MedMNIST's sets of volumes, as NIfTI files, from `dploda init --method direct` to a recipient's answers.

    python tools/volumes.py organmnist3d.npz OUT --nominal-size 1000

The owner has the training and validation volumes. The recipient has the test volumes, and gets one answer for each.
It prints their balanced accuracy and mean AUC. Further flags go to init. Needs nibabel and scikit-learn.
The sets are by Yang et al. 2023 (medmnist.com, CC BY 4.0).
"""

import argparse
import json
import os
import subprocess
from pathlib import Path

import nibabel
import numpy as np
from sklearn.metrics import balanced_accuracy_score, roc_auc_score


def write_volumes(source: Path, out: Path) -> dict[str, int]:
    """Returns the class of each of the recipient's files."""
    arrays, truth = np.load(source), {}
    for split in "train", "val", "test":
        for i, (volume, label) in enumerate(zip(arrays[f"{split}_images"], arrays[f"{split}_labels"][:, 0], strict=True)):
            name = f"{split}{i:04}.nii.gz"
            folder = out / "recipient" if split == "test" else out / "owner" / str(label)
            folder.mkdir(parents=True, exist_ok=True)
            nibabel.save(nibabel.Nifti1Image(volume.T, np.eye(4)), folder / name)
            if split == "test":
                truth[name] = int(label)
    return truth


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("volumes", type=Path)
    parser.add_argument("out", type=Path, help="a new folder")
    parser.add_argument("--encoder", help="the folder of DINOv2, which is otherwise downloaded")
    options, flags = parser.parse_known_args()
    options.out.mkdir(parents=True)
    truth = write_volumes(options.volumes, options.out)
    encoder = ["--encoder", str(Path(options.encoder).resolve())] if options.encoder else []

    def dploda(*words: str) -> str:
        environment = os.environ | {"XDG_STATE_HOME": str(options.out.resolve() / "state")}
        command = [os.environ.get("DPLODA_BINARY", "dploda"), *words]
        return subprocess.run(command, cwd=options.out, env=environment, check=True, stdout=subprocess.PIPE, text=True).stdout

    print(dploda("init", "owner", "--method", "direct", "--name", "volumes", "--protect", "person", *encoder, *flags))
    dploda("domain", "register", "volumes", "--epsilon", "8", "--delta", "1e-5", "--unit", "group")
    print(dploda("run", "run.yaml", "--out", "run"))
    answers = json.loads(dploda("classify", "recipient", "--run", "run/share", "--json", *encoder))

    if sorted(answers["images"]) != sorted(truth):
        raise SystemExit("there is not one answer for each volume")
    classes = answers["labels"][0]["values"]
    labels = np.array([classes.index(str(truth[name])) for name in answers["images"]])
    probabilities = np.array(answers["probabilities"])[:, 0]
    accuracy = balanced_accuracy_score(labels, probabilities.argmax(axis=1))
    auc = np.mean([roc_auc_score(labels == k, probabilities[:, k]) for k in range(len(classes))])
    print(f"{len(labels)} volumes: balanced accuracy {100 * accuracy:.1f} %, mean AUC {auc:.3f}")


if __name__ == "__main__":
    main()
