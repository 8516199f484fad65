"""Tests of the installed package: python -m unittest discover -s python/tests."""

import importlib.util
import json
import runpy
import shutil
import subprocess
import sysconfig
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import dploda
import numpy as np

ROOT = Path(__file__).resolve().parents[2]
STORE = ROOT / "testdata/releases/cb31c6a/store.tar.xz"

CONFIG = """
data: {kind: folder, nominal_size: 320, class_names: [bar, cross, ring, square], skip_checks: [noise]}
base: builtin:demo
privacy: {domain: pictures, epsilon: 2, delta: 1e-5}
adapter: {kind: loda, rank: 1, targets: [conv]}
finetune: {batch: 16, steps: 2}
sample: {images: 8, steps: 2}
evaluate: {classifiers: []}
workers: {count: 1, threads: 1}
"""


class Test(unittest.TestCase):
    work: Path
    site: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.work = Path(tempfile.mkdtemp(prefix="with space "))
        cls.addClassCleanup(shutil.rmtree, cls.work)
        shutil.unpack_archive(STORE, cls.work)
        cls.site = cls.work / "store/site"

    def stored(self, name: str) -> dploda.Share:
        return dploda.Share(self.site / "run" / name / "share", self.site / "run" / name / "private/ledger.export")

    def test_the_command_is_installed(self) -> None:
        script = Path(sysconfig.get_path("scripts"), "dploda")
        self.assertEqual(subprocess.check_output([script, "version"], text=True), dploda.command("version"))
        self.assertIn(f"dploda {dploda.__version__},", dploda.command("version"))

    def test_a_run_from_images_to_a_verified_statement(self) -> None:
        config, state = self.work / "run.yaml", self.work / "state"
        config.write_text(CONFIG)
        flags = ("--data", self.site / "images/pictures", "--state", state, "--page", "off")
        with self.assertRaisesRegex(dploda.Error, "domain register"):
            dploda.run(config, self.work / "refused", *flags)
        dploda.command("domain", "register", "pictures", "--epsilon", 2, "--delta", 1e-5, "--state", state)
        share = dploda.run(config, self.work / "out", *flags)
        samples = share.samples()
        self.assertEqual((samples.images.shape, samples.class_names), ((8, 28, 28, 1), ["bar", "cross", "ring", "square"]))
        self.assertEqual(share.verify()["run_id"], share.statement()["run_id"])
        self.assertEqual(share.report()["synthetic_images"], 8)
        with self.assertRaisesRegex(ValueError, "no teacher"):
            share.dataset("soft")

    def test_several_shares(self) -> None:
        config, state = self.work / "several.yaml", self.work / "several"
        config.write_text(CONFIG)
        dploda.command("domain", "register", "pictures", "--epsilon", 4, "--delta", 1e-5, "--state", state)
        first, second = [dploda.run(config, self.work / out, "--data", self.site / "images/pictures", "--state", state, "--page", "off") for out in "12"]
        both = dploda.Share([first.folder, second.folder], second.ledger)
        self.assertEqual(len(both.verify()["shares"]), 2)
        self.assertEqual(both.sample(8, steps=2)[0].shape, (8, 28, 28, 1))
        with self.assertRaisesRegex(dploda.Error, "given twice"):
            dploda.Share([first.folder, first.folder]).sample(2)
        with self.assertRaisesRegex(TypeError, "open one of them"):
            both.samples()

    def test_a_changed_statement_is_refused(self) -> None:
        share = self.stored("direct")
        self.assertTrue(share.verify()["verified"])
        statement = share.statement()
        statement["epsilon_spent"] /= 2
        (share.folder / "privacy.json").write_text(json.dumps(statement))
        with self.assertRaises(dploda.Error):
            share.verify()

    @unittest.skipUnless(importlib.util.find_spec("pandas"), "pandas is not installed")
    def test_a_sweep_of_the_config_that_init_wrote(self) -> None:
        rng, folder = np.random.default_rng(0), self.work / "sweep"
        folder.mkdir()
        labels = np.arange(60) % 2
        images = (rng.integers(0, 60, (60, 8, 8)) + 150 * labels[:, None, None]).astype(np.uint8)
        np.savez(folder / "data.npz", train_images=images, train_labels=labels, test_images=images[:20], test_labels=labels[:20])
        dploda.command("init", folder / "data.npz", "--public", "--method", "loda", "--size", 8, "--out", folder / "run.yaml")
        short = {"finetune": {"steps": [1], "batch": [4], "copies": [1]}, "sample": {"images": [20], "steps": [1]}, "evaluate": {"epochs": [1], "replicas": [1]}}
        sweep = {"adapter.rank": range(1, 3), "image": [(1, 8, 12)]} | short
        frame = dploda.compare(folder / "run.yaml", sweep, seeds=2, out=folder / "out", progress=False)
        self.assertEqual((list(frame["adapter.rank"]), frame["image"][0]), ([1, 2], [1, 8, 12]))
        self.assertLess(*frame.trained_parameters)
        np.testing.assert_allclose(frame[["mean", "deviation"]], [[np.mean(a), np.std(a, ddof=1)] for a in frame.accuracies], atol=1e-12)
        keys = dploda.config.read(folder / "run.yaml")
        plan = dploda.compare(keys, sweep, seeds=3, out=folder / "out", dry_run=True, progress=False)
        self.assertEqual(list(plan.cells_left), [1, 1])

    @unittest.skipUnless(importlib.util.find_spec("torch_fidelity"), "torch-fidelity is not installed")
    def test_the_example_of_fid(self) -> None:
        """The weights are random, so only the order of the figures means something."""
        import torch
        from torch_fidelity.feature_extractor_inceptionv3 import FeatureExtractorInceptionV3 as Inception

        torch.manual_seed(0)
        with mock.patch("torch.load"), mock.patch.object(Inception, "load_state_dict"):
            network = Inception("inception-v3-compat", ["64"], feature_extractor_weights_path="none")
        torch.save(network.state_dict(), weights := self.work / "inception.pth")
        share, measure = self.stored("finished"), runpy.run_path(str(ROOT / "examples/python/fid.py"))["measure"]
        np.savez(negatives := self.work / "negatives.npz", 255 - share.samples().images)
        same, other = (measure(share.folder, real, weights, "64") for real in (share.folder / "images", negatives))
        self.assertEqual((same["precision"], same["recall"], same["real"]), (1, 1, 12))
        self.assertLess(abs(same["fid"]), other["fid"] / 1000)
        self.assertLess(other["precision"], 0.5)

    def test_items(self) -> None:
        images = np.arange(2 * 4 * 5 * 3, dtype=np.uint8).reshape(2, 4, 5, 3)
        image, label = dploda.Dataset(dploda.Samples(images, np.array([7, 9]), None, None))[1]
        self.assertEqual((image.shape, image.dtype, label), ((3, 4, 5), np.float32, 9))
        self.assertAlmostEqual(image[2, 3, 1], images[1, 3, 1, 2] / 255, places=6)
        soft = self.stored("finished").dataset("soft")
        self.assertEqual((len(soft), soft[0][1].shape), (12, (4,)))
        self.assertAlmostEqual(soft[0][1].sum(), 1, places=5)

    @unittest.skipUnless(importlib.util.find_spec("torch"), "torch is not installed")
    def test_torch_takes_both_labels(self) -> None:
        import torch

        share = self.stored("finished")
        for dataset in share.dataset("hard"), share.dataset("soft"):
            images, labels = next(iter(torch.utils.data.DataLoader(dataset, batch_size=5, shuffle=True)))
            loss = torch.nn.functional.cross_entropy(torch.nn.Linear(28 * 28, 4)(images.flatten(1)), labels)
            self.assertTrue(loss.isfinite())
