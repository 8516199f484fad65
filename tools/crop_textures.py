"""Cuts the photographs of brick, grass and gravel that scikit-image ships into an image folder.

    python tools/crop_textures.py OUT

They are CC0 (CC0Textures; the grass by linolafett on DeviantArt) and have 512x512 pixels each.
Crops of 128x128 from their left three quarters are for training, those from the right quarter for
testing. Crops overlap, so these are real textures and not as many independent images: a
demonstration, and no benchmark.
"""

import pathlib
import sys

import numpy as np
from PIL import Image
from skimage import data

SIDE = 128
EACH = {"train": 3000, "test": 200}


def main() -> None:
    out, random = pathlib.Path(sys.argv[1]), np.random.default_rng(1)
    for name in "brick", "grass", "gravel":
        photograph = getattr(data, name)()
        for split, part in ("train", photograph[:, :-SIDE]), ("test", photograph[:, -SIDE:]):
            folder = out / split / name
            folder.mkdir(parents=True)
            rows, columns = (n - SIDE + 1 for n in part.shape)
            for i, place in enumerate(random.choice(rows * columns, EACH[split], replace=False)):
                top, left = divmod(place, columns)
                Image.fromarray(part[top : top + SIDE, left : left + SIDE]).save(folder / f"{i:04}.png", compress_level=1)


if __name__ == "__main__":
    main()
