"""Download the tutorial's blood cells into a new folder, with a sub-folder for each class.

The images are by Acevedo et al. 2020 (doi 10.17632/snkd93bnjr.1, CC BY 4.0), from a third party's
copy on GitHub. Each is cropped to the cell at its centre and scaled down. Needs git and Pillow.
"""

import argparse
import subprocess
import tempfile
from pathlib import Path

from PIL import Image

REPOSITORY = "https://github.com/kylewang1999/PBC_dataset"
COMMIT = "c3c0681e2937577a26532c4c63411557fcd0fb29"
ORIGINALS = ["wbc", "other_types"]  # The other folders hold copies.
CROP, SIDE = 200, 64


def download(checkout: Path) -> None:
    git = ["git", "-C", str(checkout)]
    subprocess.run([*git, "init", "--quiet"], check=True)
    subprocess.run([*git, "fetch", "--depth=1", REPOSITORY, COMMIT], check=True)
    subprocess.run([*git, "checkout", "--quiet", COMMIT, "--", *ORIGINALS], check=True)


def crop(source: Path, target: Path) -> None:
    with Image.open(source) as image:
        left, top = (image.width - CROP) // 2, (image.height - CROP) // 2
        cell = image.crop((left, top, left + CROP, top + CROP))
    target.parent.mkdir(parents=True, exist_ok=True)
    cell.resize((SIDE, SIDE), Image.Resampling.LANCZOS).save(target)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    folder = parser.parse_args().folder
    if folder.exists():
        parser.error(f"{folder} exists; remove it or name another folder")
    with tempfile.TemporaryDirectory() as checkout:
        download(Path(checkout))
        sources = list(Path(checkout).glob("*/*/[!.]*.jpg"))  # One hidden .jpg file is not an image.
        print(f"cropping {len(sources):,} images into {folder}")
        for source in sources:
            crop(source, folder / source.parent.name / f"{source.stem}.png")


if __name__ == "__main__":
    main()
