"""Turns each image's mask or boxes into what the program reads. Errors quote no value, because a notebook saves them."""

import io
import numbers
import os
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from dploda.pairing import scalar

Kinds = Sequence[str] | Mapping[str, Any] | None

BOX_COLUMNS = ("image", "class", "xmin", "ymin", "xmax", "ymax", "image_height", "image_width")  # the last two where boxes state them
UNNAMED = "region"  # as the program calls the only kind
BACKGROUND = re.compile(r"(?i)_*(background|bg)_*")

NO_MASK = ("a mask must be a path, a PIL image, or an array [height, width] of whole numbers from 0 to 65535, of colours, "
           "or with a channel of 0 and 1 for each of kinds=: round or threshold other values")
NO_BOXES = ("each image's boxes must be rows of xmin, ymin, xmax and ymax in pixels, optionally followed by a category, and an empty list if it has none: "
            "convert dicts, and widths and heights")


class Regions(NamedTuple):
    """The keywords masks=, boxes= and kinds=."""

    masks: Any = None
    boxes: Any = None
    kinds: Kinds = None
    literal: bool = False  # ignores a stated format, padding and a background among the kinds, for a run that began so

    @property
    def given(self) -> Any:
        return self.boxes if self.masks is None else self.masks

    @property
    def keyword(self) -> str:
        return "boxes" if self.masks is None else "masks"

    @property
    def skipped(self) -> int:
        """1 if a list of kinds begins with the name of the value 0, as those of torchvision and MONAI do."""
        names = [] if isinstance(self.kinds, Mapping) else list(self.kinds or ())
        return int(len(names) > 1 and not self.literal and bool(BACKGROUND.fullmatch(names[0])))

    def options(self, staged: bool) -> dict[str, Any]:
        """The flags of `dploda init`, for images in memory or in a folder."""
        if isinstance(self.kinds, str | set | frozenset) or any(not isinstance(name, str) or "=" in name for name in self.kinds or ()):
            raise TypeError("kinds must be a list of names without =, or a dict of such names and their values")
        if not staged and (self.masks is not None or not isinstance(self.boxes, bool | None)):
            raise TypeError("a folder holds its own masks or boxes: say with annotations= where they lie, if they are not found")
        if staged and self.masks is not None and self.boxes is not None:
            raise TypeError("pass either masks= or boxes=: the boxes of synthetic masks come with them")
        if staged and self.given is None and self.kinds is not None:
            raise TypeError("kinds= names the categories in masks= or boxes=: pass one of them")
        kinds = list(self.kinds or ())
        if isinstance(self.kinds, Mapping):
            kinds = [f"{name}={','.join(str(value) for value in np.ravel(values))}" for name, values in self.kinds.items()]
        elif self.masks is not None and len(kinds) > 1 + self.skipped:
            kinds = [f"{name}={value}" for value, name in enumerate(kinds[self.skipped:], 1)]
        else:
            kinds = kinds[self.skipped:]
        options = {"kind": kinds or None, "boxes": None if staged else "false" if self.boxes is False and not self.literal else self.boxes or None}
        if staged and self.given is not None:
            options["annotations"] = ["boxes.csv" if self.masks is None else "images/NAME=masks/NAME"]
        return {name: value for name, value in options.items() if value is not None}

    def mask(self, mask: Any) -> Any:
        """Returns a file as it is, and else an array [height, width, channels]. Of a palette the indices count."""
        if isinstance(mask, str | os.PathLike | Mapping) and not hasattr(mask := opened_if_indexed(mask), "getexif"):
            return mask
        array = np.asarray(mask.detach().cpu() if hasattr(mask, "detach") else mask)
        if array.dtype.kind not in "buif" or array.size == 0 or array.ndim not in (2, 3):
            raise ValueError(NO_MASK)
        if not ((array >= 0) & (array < 1 << 16) & (array == np.floor(array.astype(float)))).all():
            raise ValueError(NO_MASK)
        if array.ndim == 3:
            array = self.one_channel(array, hasattr(mask, "getexif"))
        return np.atleast_3d(array.astype(np.uint8 if array.max() < 256 else np.uint16))

    def one_channel(self, array: NDArray[Any], is_picture: bool) -> NDArray[Any]:
        """Colours keep theirs. Where the channels of kinds overlap, the later one counts."""
        first, _, last = array.shape
        if 1 in (first, last):
            return array[..., 0] if last == 1 else array[0]
        kinds = 0 if is_picture or isinstance(self.kinds, Mapping) else len(self.kinds or ())
        named = kinds - self.skipped
        for count in kinds, named:  # with a channel for the background, or without
            if count in (first, last) and array.max() <= 1:
                channels = array if last == count else array.transpose(1, 2, 0)
                return np.asarray((channels[..., count - named:] * np.arange(1, named + 1)).max(2))
        if last in (3, 4) and array.dtype == np.uint8:
            return array
        raise ValueError(NO_MASK)

    def rows(self, boxes: Any) -> list[list[Any]]:
        """One image's rows of the table, without its name."""
        tensor = None if self.literal else boxes  # torchvision's BoundingBoxes state their format and the image's size
        stated, size = getattr(getattr(tensor, "format", None), "name", "XYXY"), getattr(tensor, "canvas_size", ())
        if stated not in ("XYXY", "XYWH", "CXCYWH"):
            raise ValueError("rotated boxes cannot be passed: convert their format to XYXY, or pass masks=")
        boxes = boxes.tolist() if hasattr(boxes, "tolist") else boxes
        if not isinstance(boxes, list | tuple):
            raise ValueError(NO_BOXES)
        rows = []
        for box in [boxes] if boxes and isinstance(scalar(boxes[0]), numbers.Real) else boxes:
            cells = [scalar(cell) for cell in box] if isinstance(box, list | tuple) or hasattr(box, "tolist") else []
            if len(cells) not in (4, 5) or not all(isinstance(cell, numbers.Real) and np.isfinite(float(cell)) for cell in cells[:4]):
                raise ValueError(NO_BOXES)
            x, y, u, v = cells[:4]
            corners = {"XYXY": [x, y, u, v], "XYWH": [x, y, x + u, y + v], "CXCYWH": [x - u / 2, y - v / 2, x + u / 2, y + v / 2]}[stated]
            if self.literal or max(corners) > 0:  # zeros and -1 pad a batch
                rows.append([self.kind(cells[4:]), *corners, *size])
        return rows

    def kind(self, cell: list[Any]) -> str:
        names = list(self.kinds or [UNNAMED])
        if not cell:
            if len(names) > 1 + self.skipped or isinstance(self.kinds, Mapping):
                raise ValueError("a box has no category: give it one in a fifth column")
            return names[-1]
        kind = int(cell[0]) if isinstance(cell[0], float) and cell[0].is_integer() else cell[0]
        if self.kinds is None or isinstance(self.kinds, Mapping) or kind in names:
            return str(kind)
        if not isinstance(kind, int) or not 0 <= kind < len(names):
            raise ValueError("a box's category is neither one of kinds= nor an index into them, counted from 0: declare it, or pass kinds={NAME: NUMBER}")
        return names[kind]


def opened_if_indexed(file: Any) -> Any:
    """The program reads a palette's colours, and PIL its indices."""
    if isinstance(file, Mapping) and file.keys() != {"bytes", "path"}:  # as Hugging Face datasets has an image
        raise ValueError(NO_MASK)
    content = file["bytes"] if isinstance(file, Mapping) else None
    path = os.path.expanduser(file["path"] or "" if isinstance(file, Mapping) else file)
    if content is None and not os.path.isfile(path):
        return file
    with open(path, "rb") if content is None else io.BytesIO(content) as opened:
        head = opened.read(26)
        if not (head.startswith(b"\x89PNG") and head[25:] == b"\x03"):
            return file
        from PIL import Image

        return Image.open(opened).copy()
