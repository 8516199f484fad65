"""A direct run on a tiny random encoder, and what a recipient does with its share."""

import importlib.util
import inspect
import json
import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import dploda
import numpy as np

NAMES = np.array(["left", "top"])


def pictures(seed: int, n: int) -> tuple[np.ndarray, np.ndarray]:
    labels = np.arange(n) % 2
    images = np.random.default_rng(seed).integers(40, 120, (n, 20, 20, 3), np.uint8)
    images[labels == 0, :, :10] += 100
    images[labels == 1, :10] += 100
    return images, labels


def cubes(seed: int, n: int) -> tuple[np.ndarray, np.ndarray]:
    """Volumes in Hounsfield units."""
    labels = np.arange(n) % 2
    volumes = np.random.default_rng(seed).integers(-100, 50, (n, 12, 16, 16), np.int16)
    volumes[labels == 0, :, :, :8] += 150
    volumes[labels == 1, :6] += 150
    return volumes, labels


class TestSignatures(unittest.TestCase):
    def test_all_can_be_inspected(self) -> None:
        for name in dploda.__all__:
            public = getattr(dploda, name)
            for function in [public] if inspect.isfunction(public) else [f for _, f in inspect.getmembers(public, inspect.isfunction)]:
                with self.subTest(function=function.__qualname__):
                    inspect.signature(function)


@unittest.skipUnless(importlib.util.find_spec("transformers"), "transformers is not installed")
class Test(unittest.TestCase):
    def train(self, images: np.ndarray, labels: np.ndarray, *flags: str) -> dploda.Classifier:
        import torch
        import transformers

        self.work = work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, XDG_STATE_HOME=str(work / "state"), DPLODA_PAGE="off", DPLODA_DEVICE="cpu"))
        torch.manual_seed(0)
        tiny = transformers.Dinov2Config(hidden_size=32, num_hidden_layers=2, num_attention_heads=2, image_size=42, patch_size=14, initializer_range=0.1)
        transformers.Dinov2Model(tiny).save_pretrained(work / "encoder")
        (work / "data").mkdir()
        np.savez(work / "data/train.npz", images=images, labels=NAMES[labels])
        dploda.command("init", work / "data", "--method", "direct", "--encoder", work / "encoder", "--nominal-size", 600, "--out", work / "run.yaml", *flags)
        dploda.command("domain", "register", "data", "--epsilon", 8, "--delta", 1e-5, "--unit", "group" if images.shape[-1] > 3 else "image")
        return dploda.Classifier(dploda.run(work / "run.yaml", work / "run").folder, work / "encoder")

    def test_a_recipient_classifies_adapts_and_loads_a_module(self) -> None:
        import torch

        classifier = self.train(*pictures(0, 600), "--size", "20")
        work = self.work
        rows = json.loads((work / "run/share/report.json").read_text())["curves"]["rows"]
        self.assertEqual([row["value"] for row in rows], list(NAMES))

        images, labels = pictures(1, 40)
        found = classifier.classify(images)
        np.testing.assert_array_equal(found.classes, NAMES[labels])
        np.save(work / "test.npy", images)
        floats = torch.tensor(images).permute(0, 3, 1, 2) / 255
        for same in work / "test.npy", floats:
            np.testing.assert_array_equal(classifier.classify(same).probabilities["class"], found.probabilities["class"])

        mine, contrary = pictures(2, 200)
        adapted = classifier.adapt(mine, NAMES[1 - contrary], save=work / "contrary.safetensors")
        np.testing.assert_array_equal(adapted.classify(images).classes, NAMES[1 - labels])
        for each in classifier, adapted:
            with torch.no_grad():
                logits = each.module()(floats)
            np.testing.assert_allclose(logits.softmax(1).numpy(), each.classify(images).probabilities["class"], atol=1e-4)

        # The module scales as the run does, along an axis that shrinks and one that grows. Only the run rounds to bytes.
        other = np.random.default_rng(3).integers(0, 256, (8, 47, 13, 3), np.uint8)
        with torch.no_grad():
            logits = classifier.module()(torch.tensor(other).permute(0, 3, 1, 2) / 255)
        np.testing.assert_allclose(logits.softmax(1).numpy(), classifier.classify(other).probabilities["class"], atol=0.02)

    def test_every_answer_says_whose_it_is(self) -> None:
        from PIL import Image

        classifier = self.train(*pictures(0, 600), "--size", "20")
        images, labels = pictures(1, 3)
        paths = [str(self.work / name) for name in ("z/1.2.png", ".hidden/b.png", "z/a.png")]
        for path, image in zip(paths, images, strict=True):
            Path(path).parent.mkdir(exist_ok=True)
            Image.fromarray(image).save(path)
        found = classifier.classify([*paths, paths[1]])
        self.assertEqual((found.names, list(found.classes)), ([*paths, paths[1]], list(NAMES[[0, 1, 0, 1]])))
        np.testing.assert_array_equal(classifier.prepare(paths).images, images.transpose(0, 3, 1, 2) / np.float32(255))
        opaque = [np.dstack([image, np.full((20, 20), 255, np.uint8)]) for image in images]
        for same in opaque, [images[0], images[1].repeat(2, 0).repeat(2, 1), images[2] / 255]:
            found = classifier.classify(same)
            self.assertEqual((found.names, list(found.classes)), (["0", "1", "2"], list(NAMES[labels])))

        Path(paths[1]).write_bytes(Path(paths[1]).read_bytes()[:99])
        with self.assertRaisesRegex(dploda.Error, r"\.hidden.b\.png"):
            classifier.classify(paths)
        with self.assertRaisesRegex(dploda.Error, 'window="0..4095"'):
            classifier.classify(images.astype(np.uint16) * 16)
        deep = images.astype(np.uint16) * 16
        deep[1] *= 16
        with self.assertWarnsRegex(UserWarning, "nothing to see of 1 image, such as image 1"):
            found = classifier.classify(list(deep), window="0..4095")
        self.assertEqual(list(found.classes), ["left", "", "left"])

    def test_a_volume_gets_one_answer_from_three_planes(self) -> None:
        import torch
        from sklearn.metrics import roc_auc_score, roc_curve

        classifier = self.train(*cubes(0, 600), "--window=-160..240")
        volumes, labels = cubes(1, 30)
        found = classifier.classify(volumes)
        self.assertEqual((classifier.answers_for, found.names[:2], list(found.classes)), ("volume", ["0", "1"], list(NAMES[labels])))
        np.testing.assert_array_equal(classifier.classify(list(map(np.asfortranarray, volumes))).probabilities["class"], found.probabilities["class"])
        with torch.no_grad():
            logits = classifier.module()(*classifier.prepare(volumes))
        np.testing.assert_allclose(logits.softmax(1).numpy(), found.probabilities["class"], atol=1e-4)

        labels[:8] = 1 - labels[:8]
        top = found.probabilities["class"][:, 1]
        false, true, _ = roc_curve(labels, top, drop_intermediate=False)
        row = classifier.test(volumes, NAMES[labels], specificity=0.8)[1]
        self.assertAlmostEqual(row["auc"]["value"], roc_auc_score(labels, top))
        self.assertAlmostEqual(row["sensitivity"]["value"], true[false <= 0.2 + 1e-9].max())
