"""A direct run on a tiny random encoder, and what a recipient does with its share."""

import importlib.util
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


@unittest.skipUnless(importlib.util.find_spec("transformers"), "transformers is not installed")
class Test(unittest.TestCase):
    def test_a_recipient_classifies_adapts_and_loads_a_module(self) -> None:
        import torch
        import transformers

        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, XDG_STATE_HOME=str(work / "state"), DPLODA_PAGE="off", DPLODA_DEVICE="cpu"))
        torch.manual_seed(0)
        tiny = transformers.Dinov2Config(hidden_size=32, num_hidden_layers=2, num_attention_heads=2, image_size=42, patch_size=14, initializer_range=0.1)
        transformers.Dinov2Model(tiny).save_pretrained(work / "encoder")
        (work / "data").mkdir()
        images, labels = pictures(0, 600)
        np.savez(work / "data/train.npz", images=images, labels=NAMES[labels])
        dploda.command("init", work / "data", "--method", "direct", "--encoder", work / "encoder", "--size", 20, "--nominal-size", 600, "--out", work / "run.yaml")
        dploda.command("domain", "register", "data", "--epsilon", 8, "--delta", 1e-5)
        classifier = dploda.Classifier(dploda.run(work / "run.yaml", work / "run").folder, work / "encoder")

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
