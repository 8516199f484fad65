"""How labels, groups and pixels are read. These tests start no program."""

import tempfile
import unittest
from pathlib import Path
from typing import Any

import numpy as np
from dploda import pixels
from dploda.examples import Examples
from test_synthesizer import needs

NAMES = ["dog", "ant", "cat"]
SORTED = sorted(NAMES)
CLASSES = [i % 3 for i in range(12)]
WORDS = [NAMES[k] for k in CLASSES]
OWN = [SORTED.index(word) for word in WORDS]
IMAGES = np.random.default_rng(1).integers(0, 256, (12, 8, 8), dtype=np.uint8)
PATHS = [f"scans/{chr(97 + i)}.png" for i in range(12)]


def read(data: Any, labels: Any = None, groups: Any = None, names: Any = NAMES) -> Examples:
    return Examples(data, labels, groups, None, names)


class Folder:
    """Like torchvision's ImageFolder."""

    def __init__(self, classes: list[str] = SORTED, targets: list[int] = OWN, target_transform: Any = None) -> None:
        self.classes, self.targets, self.target_transform = classes, targets, target_transform

    def __len__(self) -> int:
        return len(self.targets)

    def __getitem__(self, i: int) -> Any:
        return IMAGES[i], self.target_transform(self.targets[i]) if self.target_transform else self.targets[i]


class Wrapper:
    def __init__(self, inner: Any, change: Any = lambda image, label: (image, label)) -> None:
        self.inner, self.change = inner, change

    def __len__(self) -> int:
        return len(self.inner)

    def __getitem__(self, i: int) -> Any:
        return self.change(*self.inner[i])


class Labels(unittest.TestCase):
    def test_own_names_decide(self) -> None:
        for data, labels in [(Folder(), None), (Folder(), OWN), (Folder(), CLASSES), (Folder(), WORDS), (Wrapper(Folder()), None),
                             (Folder([name.title() for name in SORTED]), None), (Folder([f"{i} - {name}" for i, name in enumerate(SORTED)]), None),
                             (Folder(target_transform=lambda k: NAMES.index(SORTED[k])), None), (Folder(target_transform=SORTED.__getitem__), None),
                             (Folder(target_transform=np.eye(3).__getitem__), None), (Folder(list("xyz"), CLASSES), CLASSES)]:
            self.assertEqual(read(data, labels).classes, CLASSES)
        self.assertEqual(read(Folder(list("xyz"), target_transform=lambda k: k // 2), names=["no", "yes"]).classes, [k // 2 for k in OWN])
        self.assertEqual(read(Folder(), names=[0, 1, 2]).classes, OWN)
        self.assertEqual(read(Folder(WORDS[::-1], CLASSES)).classes, CLASSES)  # not the names of its numbers
        self.assertEqual(read(Folder(["1", "10", "2"], CLASSES), names=[1, 2, 10]).classes, [(0, 2, 1)[k] for k in CLASSES])

    def test_doubtful_numbers_are_refused(self) -> None:
        for data, labels in [(Folder(list("xyz")), None), (Folder(["ant", "cat", "eel"]), None), (Folder(), [OWN[1], *OWN[1:]]),
                             (Folder(target_transform=lambda k: 0), None), (Wrapper(Folder(), lambda image, label: (image, 2 - label)), None)]:
            with self.assertRaisesRegex(ValueError, "class_names"):
                read(data, labels)
        with self.assertRaisesRegex(ValueError, "as strings"):
            read(IMAGES, CLASSES, names=["2", "1", "0"])

    @needs("torch")
    def test_torch_joins_sets_with_other_numbers(self) -> None:
        from torch.utils.data import ConcatDataset, Subset

        joined: Any = ConcatDataset([Folder(), Folder(NAMES, CLASSES)])
        self.assertEqual(read(Wrapper(Subset(joined, range(23, 2, -1)))).classes, (CLASSES * 2)[:2:-1])
        with self.assertRaisesRegex(ValueError, "by name"):
            read(joined, names=[0, 1, 2])

    @needs("datasets")
    def test_class_labels_of_hugging_face(self) -> None:
        import datasets

        data = datasets.Dataset.from_dict({"image": PATHS, "label": OWN}).cast_column("label", datasets.ClassLabel(names=SORTED))
        for images, labels in (data, None), (data, OWN), (IMAGES, data["label"]), (data.with_transform(lambda batch: batch), None):
            self.assertEqual(read(images, labels).classes, CLASSES)

    @needs("pandas")
    def test_pandas_is_paired_by_index_and_name(self) -> None:
        import pandas

        frame = pandas.DataFrame({"path": PATHS, "dx": WORDS})
        shuffled = frame.sample(frac=1, random_state=0)
        self.assertEqual(read(shuffled, frame["dx"]).classes, [CLASSES[i] for i in shuffled.index])
        for labels in shuffled.set_index("path")["dx"], pandas.get_dummies(WORDS), pandas.get_dummies(frame[["dx"]]), pandas.DataFrame(np.eye(3)[CLASSES]):
            self.assertEqual(read(PATHS, labels).classes, CLASSES)
        for images, labels in [(IMAGES, shuffled["dx"]), (frame, shuffled["dx"]), (frame[:6], frame["dx"][6:]),
                               (PATHS, pandas.Series(WORDS, list("lkjihgfedcba"))), (IMAGES, pandas.get_dummies(list("xyz") * 4))]:
            with self.assertRaisesRegex(ValueError, "index|columns"):
                read(images, labels)

    def test_dicts_are_paired_by_key(self) -> None:
        examples = read(list(map(Path, PATHS)), dict(reversed(list(enumerate(WORDS)))), dict(zip(PATHS[::-1], WORDS[::-1], strict=True)))
        self.assertEqual((examples.classes, examples.groups), (CLASSES, WORDS))
        with self.assertRaisesRegex(ValueError, "keys"):
            read(IMAGES, WORDS, dict(zip(PATHS, WORDS, strict=True)))

    def test_one_random_item_is_refused(self) -> None:
        noise = iter(range(100))
        data = Wrapper(list(zip(IMAGES, range(12), strict=True)), lambda image, i: (image + next(noise) * (i == 11), 0))
        with self.assertRaisesRegex(ValueError, "random"):
            list(read(Wrapper(data, lambda image, label: (image.astype(np.uint8), label))).images())


class People(unittest.TestCase):
    def test_columns(self) -> None:
        rows = [{"path": path, "Patient ID": f"secret{i // 4}"} for i, path in enumerate(PATHS)]
        for groups, told in (None, True), ([i // 2 for i in range(12)], True), ("Patient ID", False):
            remarks = str(read(rows, WORDS, groups).remarks)
            self.assertEqual(("Patient ID" in remarks, "secret" in remarks), (told, False))

    def test_paths(self) -> None:
        for form, told in [("patient{p}_{i}.png", True), ("sub-{p}/{i}.png", True), ("K{p}_slice{i}.png", True), ("10{p}_{i}.png", True),
                           ("patient{i}.png", False), ("img_{i}.png", False), ("2024010{p}_{i}.png", False), ("case7/{i}.png", False)]:
            self.assertEqual(bool(read([form.format(p=i // 2, i=i) for i in range(12)], WORDS).remarks), told, form)


class Pixels(unittest.TestCase):
    def converted(self, images: Any, window: str | None = None, units: Any = range(12)) -> Any:
        convert = pixels.Conversion([pixels.Extent.of(image) for image in images], units, window)
        return np.array([convert(image)[..., 0] for image in images])

    def test_ranges(self) -> None:
        for images in IMAGES / 255, IMAGES / 254.9, (IMAGES / 127.5 - 1).astype(np.float16), IMAGES.astype(float), IMAGES.astype(np.int64):
            np.testing.assert_array_equal(self.converted(images), IMAGES)
        np.testing.assert_array_equal(self.converted(IMAGES + 0.25, "0..255"), IMAGES)
        np.testing.assert_array_equal(self.converted(IMAGES * 1000.0, "0..100000"), (IMAGES * 2.55 + 0.5001).clip(0, 255).astype(np.uint8))

    def test_unclear_ranges_are_refused(self) -> None:
        for images in IMAGES / 255 - 0.5, IMAGES / 64 - 2, IMAGES + 0.25, IMAGES / 230, IMAGES * np.uint16(16), (IMAGES > 9).astype(int):
            with self.assertRaisesRegex(ValueError, "range.*window="):
                self.converted(images)
        with self.assertRaisesRegex(ValueError, "no effect"):
            self.converted(IMAGES, "0..100")

    def test_one_person_does_not_change_how_the_others_are_read(self) -> None:
        images = IMAGES / 255
        images[:6] = 2 * images[:6] - 1
        with self.assertRaisesRegex(ValueError, "range"):
            self.converted(images, units=[0] * 6 + list(range(1, 7)))

    @needs("PIL")
    def test_pillow_reads_the_tiff_files(self) -> None:
        from PIL import Image

        with tempfile.TemporaryDirectory() as folder:
            for array in IMAGES[:3, :5, :1], IMAGES[:3, :5, :3], IMAGES[:3, :5, :4], IMAGES[:3, :5, :1] * np.uint16(200), IMAGES[:3, :5, :1] - np.int16(99):
                Path(folder, "a.tiff").write_bytes(pixels.tiff(array))
                with Image.open(Path(folder, "a.tiff")) as image:
                    np.testing.assert_array_equal(np.asarray(image).reshape(array.shape), array)
