"""Cut whole slides into tiles of tissue, with a folder for each slide. Needs: pip install openslide-python openslide-bin numpy

The owner's table has a row for each slide, with the columns slide_id, case_id and label:

    python slides.py slides tiles && cp slides.csv tiles
    dploda init tiles --method direct --label label --unit-column case_id --answer-for folder --nominal-size 400

The patient is then the unit, and the classifier answers for a slide. A recipient cuts their slides in the same way:

    python slides.py their-slides their-tiles
    dploda classify their-tiles --run share

A slide's tiles depend on that slide alone, as the privacy guarantee needs. So normalise no stain against the whole collection.
"""

import argparse
from pathlib import Path

import numpy as np
import openslide

MIN_SATURATION = 20  # Glass is grey or white, and stained tissue is not.
MIN_TISSUE = 0.5  # This much of a tile must be tissue.


def tissue(slide: openslide.OpenSlide, span: int) -> list[tuple[int, int]]:
    """The corners of the squares of span pixels that show tissue."""
    detail = 4  # pixels of the overview along a square's side
    columns, rows = (side // span for side in slide.dimensions)
    overview = slide.get_thumbnail((detail * (columns + 1), detail * (rows + 1)))
    scale = overview.width / slide.dimensions[0]
    overview = overview.resize((detail * columns, detail * rows), box=(0, 0, columns * span * scale, min(rows * span * scale, overview.height)))
    stained = np.asarray(overview.convert("HSV"))[..., 1] > MIN_SATURATION
    fractions = stained.reshape(rows, detail, columns, detail).mean(axis=(1, 3))
    return [(int(column) * span, int(row) * span) for row, column in np.argwhere(fractions >= MIN_TISSUE)]


def cut(file: Path, folder: Path, options: argparse.Namespace) -> None:
    with openslide.OpenSlide(file) as slide:
        microns = slide.properties.get(openslide.PROPERTY_NAME_MPP_X, options.scanned_at)
        if microns is None:
            raise SystemExit(f"{file} does not state the size of its pixels: give it with --scanned-at")
        span = round(options.size * options.microns / float(microns))
        corners = tissue(slide, span)
        if not corners:
            raise SystemExit(f"{file} shows no stained tissue: move it away")
        level = slide.get_best_level_for_downsample(span / options.size)
        side = round(span / slide.level_downsamples[level])
        folder.mkdir(parents=True)
        for i in np.linspace(0, len(corners) - 1, min(options.tiles, len(corners))).round().astype(int):
            x, y = corners[i]
            tile = slide.read_region((x, y), level, (side, side)).convert("RGB")
            tile.resize((options.size, options.size)).save(folder / f"x{x}-y{y}.png")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("slides", type=Path, help="a folder of whole slides")
    parser.add_argument("out", type=Path, help="a new folder")
    parser.add_argument("--size", type=int, default=128, help="a tile's side in pixels")
    parser.add_argument("--microns", type=float, default=1.0, help="the side of a tile's pixel")
    parser.add_argument("--tiles", type=int, default=64, help="the most tiles of a slide")
    parser.add_argument("--scanned-at", type=float, help="the microns of a pixel, for slides that do not state them")
    options = parser.parse_args()
    for file in sorted(options.slides.iterdir()):
        if file.is_file() and openslide.OpenSlide.detect_format(file):
            cut(file, options.out / file.stem, options)
        else:
            print(f"{file} is no slide that OpenSlide reads, and is skipped")


if __name__ == "__main__":
    main()
