"""Tests of Synthesizer against the real program, with runs of a few steps."""

import contextlib
import importlib.util
import io
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest import mock

import dploda
import numpy as np
from dploda import staging
from dploda.examples import Examples
from dploda.progress import Progress
from dploda.workspace import Workspace

NAMES = ["train", "++", '>=65, "é"']
LABELS = np.arange(120) % 3
IMAGES = np.random.default_rng(1).integers(0, 256, (120, 28, 28), dtype=np.uint8)
PATIENTS = [f"secret-{i // 2}" for i in range(120)]
QUICK: dict[str, Any] = {
    "epsilon": 2, "nominal_size": 100, "class_names": NAMES, "base": "builtin:demo", "mixture": None, "guide": None, "prototypes": None,
    "finetune": {"batch": 8, "time_range": None}, "finetune__steps": 2, "sample": {"images": 6, "steps": 2}, "evaluate": {"classifiers": []},
    "data__skip_checks": ["noise"],
}


def needs(*modules: str) -> Callable[[Any], Any]:
    return unittest.skipUnless(all(map(importlib.util.find_spec, modules)), f"it needs {', '.join(modules)}")


class Case(unittest.TestCase):
    def setUp(self) -> None:
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="with space ", ignore_cleanup_errors=True)))
        self.stderr = stack.enter_context(contextlib.redirect_stderr(io.StringIO()))

    def synthesizer(self, name: str = "cells", **changes: Any) -> dploda.Synthesizer:
        return dploda.Synthesizer(name, state=self.work / "state", **QUICK | changes)

    def ledger(self) -> str:
        return dploda.command("ledger", "show", "--json", "--state", self.work / "state")

    def files(self) -> list[str]:
        from PIL import Image

        paths = [self.work / "files" / "abc"[label] / f"secret{i}.png" for i, label in enumerate(LABELS)]
        for path, image in zip(paths, IMAGES, strict=True):
            path.parent.mkdir(parents=True, exist_ok=True)
            Image.fromarray(image).save(path)
        return list(map(str, paths))


class HeldOut(Case):
    def test_public_images_are_scored_on_test_images(self) -> None:
        synth = self.synthesizer(evaluate={"epochs": 1}).fit(IMAGES[:90], LABELS[:90], test=(IMAGES[90:], LABELS[90:]), public=True)
        self.assertIn("30 separate test images", (self.work / "state/synthesizers/cells/fit.private.txt").read_text())
        self.assertEqual(len(synth.sample(3)[0]), 3)

    def test_public_images_need_no_test_images(self) -> None:
        self.assertEqual(len(self.synthesizer(evaluate={"epochs": 1}).fit(IMAGES, LABELS, public=True).sample(3)[0]), 3)

    @needs("pandas", "PIL")
    def test_test_images_keep_their_groups(self) -> None:
        import pandas as pd
        table = pd.DataFrame({"path": self.files(), "kind": LABELS, "who": PATIENTS})
        for args, test in ((table[:90], "kind", "who"), table[90:]), ((IMAGES[:90], LABELS[:90], PATIENTS[:90]), (IMAGES[90:], LABELS[90:], PATIENTS[90:])):
            synth = self.synthesizer(nominal_size=50, evaluate={"epochs": 1})
            synth.preview(*args, test=test, score_on="test")
            self.assertTrue(synth._spec and synth._spec["score"]["test_images"])
        with self.assertRaisesRegex(TypeError, "same form"):
            synth.preview(*args, test=test[:2])


class Encoders(Case):
    def test_fit_stops_if_the_encoder_cannot_be_downloaded(self) -> None:
        synth = dploda.Synthesizer("cells", state=self.work / "state", epsilon=8, nominal_size=100, class_names=NAMES)
        with mock.patch.dict(os.environ, HF_HUB_OFFLINE="1", HF_HUB_CACHE=str(self.work)), self.assertRaisesRegex(dploda.Error, "encoder=FOLDER"):
            synth.fit(IMAGES, LABELS, size=64)
        self.assertEqual(synth.budget().fraction_left, 1)

    def test_every_way_to_name_a_folder_reaches_init(self) -> None:
        (file := self.work / "dinov2.pth").touch()
        ways: list[tuple[dict[str, Any], dict[str, Any]]] = [({"encoder": file}, {}), ({"guide__encoder": file}, {}), ({}, {"encoder": file})]
        for keys, options in ways:
            with self.assertRaisesRegex(dploda.Error, "dinov2.pth is a PyTorch pickle"):
                dploda.Synthesizer("cells", state=self.work / "state", epsilon=8, nominal_size=100, class_names=NAMES, **keys).fit(IMAGES, LABELS, **options)


class Runs(Case):
    def test_the_device_is_that_of_every_command(self) -> None:
        absent = self.synthesizer(device="cuda:96,97")
        for call in absent.plan, lambda: absent.fit(IMAGES, LABELS):
            with self.assertRaisesRegex(dploda.Error, "cuda:96,97"):
                call()
        self.assertEqual(absent.budget().fraction_left, 1)
        self.synthesizer(device="cpu").fit(IMAGES, LABELS)
        with self.assertRaisesRegex(dploda.Error, "cuda:96,97"):
            absent.sample(2)
        self.assertEqual(len(absent.sample(2, device="cpu")[0]), 2)

    def test_a_second_fit_spends_nothing(self) -> None:
        labels = np.array(NAMES)[LABELS]
        synth = self.synthesizer(domain_epsilon=20)  # room for a second run
        self.assertEqual((synth.plan().steps, synth.budget().fraction_left), (2, 1))
        self.assertEqual(synth.plan(IMAGES, labels, PATIENTS).unit, "group")
        x, y = synth.fit(IMAGES, labels, groups=PATIENTS).sample(4)
        self.assertEqual((x.shape, y.tolist()), ((4, 28, 28, 1), NAMES + NAMES[:1]))
        self.assertEqual(sorted(synth.sample(counts={NAMES[2]: 2, "++": 1})[1]), ["++", NAMES[2], NAMES[2]])
        self.assertEqual(synth.share.statement()["unit"], "group")
        self.assertTrue(synth.save(self.work / "copy").verify()["verified"])
        self.assertTrue(0.5 < synth.budget().fraction_left < 1)
        self.assertIn("2/2 steps", self.stderr.getvalue())
        self.assertNotIn("secret-", self.stderr.getvalue())
        self.assertEqual(list(self.work.rglob("*.npy")), [])

        spent = self.ledger()
        np.testing.assert_array_equal(self.synthesizer().fit(IMAGES, labels, groups=PATIENTS).sample(4)[0], x)
        with self.assertRaisesRegex(ValueError, "differs from then: data"):
            self.synthesizer().fit(255 - IMAGES, labels, groups=PATIENTS)
        with self.assertRaisesRegex(ValueError, "differs from then: epsilon"):
            self.synthesizer(epsilon=1).sample(4)
        with self.assertRaisesRegex(ValueError, "differs from then: data"):
            self.synthesizer().fit(IMAGES, labels, groups=np.roll(PATIENTS, 1))
        with self.assertRaisesRegex(dploda.Error, "pass domain='cells'"):
            self.synthesizer("renamed").fit(IMAGES ^ 1, labels, groups=PATIENTS)
        self.assertEqual(self.ledger(), spent)
        with self.assertRaisesRegex(dploda.Error, "cells"):
            self.synthesizer("renamed", domain="renamed").fit(IMAGES, labels, groups=PATIENTS)

        (self.work / "state").rename(self.work / "moved")
        moved = dploda.Synthesizer("cells", state=self.work / "moved", **QUICK).fit(IMAGES[::-1], labels[::-1], groups=PATIENTS[::-1])
        np.testing.assert_array_equal(moved.sample(4)[0], x)
        self.assertEqual(moved.budget().runs, 1)
        renamed = dploda.Synthesizer("renamed", state=self.work / "moved", domain="cells", **QUICK)  # its refusals have left it free
        self.assertEqual(renamed.fit(IMAGES, labels, groups=PATIENTS).budget().runs, 2)

    def test_a_colleague_samples_from_a_saved_folder(self) -> None:
        synth = self.synthesizer().fit(IMAGES, LABELS)
        (self.work / "empty").mkdir()
        with self.assertRaisesRegex(FileExistsError, "other files"):
            synth.save(self.work)
        synth.save(self.work / "empty")
        own = synth.sample(3)[0]
        with mock.patch.object(Workspace, "stored_config", return_value={"base": "hf:a/b"}), mock.patch("dploda.sampler.call", side_effect=EOFError) as call:
            self.assertRaises(EOFError, synth.save(self.work / "on a published base").sample)
        self.assertIn("--base=hf:a/b", call.call_args.args[0])
        shutil.rmtree(self.work / "state")
        share = dploda.Share(self.work / "empty")
        x, names = share.sample(3)
        np.testing.assert_array_equal(x, own)
        self.assertEqual(names.tolist(), NAMES)
        self.assertFalse(any(np.array_equal(new, held) for new in x for held in share.samples().images))
        self.assertFalse(np.array_equal(share.sample(3, fresh=True)[0], share.sample(3, fresh=True)[0]))
        self.assertNotIn("fresh=True", self.stderr.getvalue())
        self.assertEqual(share.sample(1, classes=NAMES[2:])[1].tolist(), NAMES[2:])
        self.assertIn("fresh=True", self.stderr.getvalue())

    @needs("PIL")
    def test_a_preview_spends_nothing_and_names_nobody(self) -> None:
        paths = [Path(path).rename(Path(path).with_name(f"secret_patient{i // 6}_{i}.png")) for i, path in enumerate(self.files())]
        shutil.copyfile(paths[0], paths[3])
        synth = self.synthesizer(class_names=list("abc"))
        for images, labels in (paths, LABELS), (self.work / "files", None):
            preview = synth.preview(images, labels, contact_sheet=labels is None)
            self.assertEqual((preview.class_names, preview.unit, preview.plan.steps), (("a", "b", "c"), "image", 2))
            self.assertRegex(str(preview.warnings), "more than once.*file names suggest people")
            self.assertEqual("<img" in preview._repr_html_(), labels is None)
            self.assertNotRegex(repr(preview) + self.stderr.getvalue(), r"secret|\b120\b")
        self.assertFalse((self.work / "state/ledger").exists())

    def test_a_refusal_names_its_cause(self) -> None:
        for size, images, labels, cause in (5000, IMAGES, LABELS, "far fewer"), (100, IMAGES, LABELS % 2, "no image"), (100, IMAGES // 32, LABELS, "blank"):
            with self.assertRaisesRegex(dploda.Error, cause) as refusal:
                self.synthesizer(nominal_size=size).fit(images, labels)
            self.assertNotIn("120", str(refusal.exception))

    def test_no_keyword_is_dropped(self) -> None:
        cases: list[tuple[dict[str, Any], dict[str, Any]]] = [
            ({}, {"epsilon": 1}), ({}, {"delta": 1e-9}), ({}, {"nominal_size": 60}), ({}, {"name": "other"}), ({}, {"state": "here"}), ({}, {"out": "here"}),
            ({}, {"base": "builtin:general"}), ({}, {"size": [16, 32]}), ({}, {"unit_pattern": "UNIT.*"}), ({}, {"groups": PATIENTS, "units": "units.csv"}),
            ({"privacy__epsilon": 9}, {}), ({"data__class_names": NAMES[::-1]}, {}), ({"data__unit_array": None}, {"groups": PATIENTS}),
            ({"data__transform__channels": "rgb"}, {"channels": "grey"}), ({"data__folder": "there"}, {}), ({"gide": None}, {}),
            ({"finetune__batch": 4}, {}), ({"domain": "a", "privacy__domain": "b"}, {}), ({"identity": "ana"}, {}),
        ]
        for changes, options in cases:
            with self.subTest(changes=changes, options=list(options)), self.assertRaises(TypeError):
                self.synthesizer(**changes).fit(IMAGES, LABELS, **options)
        with mock.patch.dict(os.environ, DPLODA_PRIVACY_EPSILON="9"), self.assertRaisesRegex(ValueError, "DPLODA_PRIVACY_EPSILON"):
            self.synthesizer().fit(IMAGES, LABELS)
        self.assertFalse((self.work / "state/ledger").exists())

    def test_a_stopped_run_raises_and_resumes(self) -> None:
        synth = self.synthesizer(finetune__steps=20, domain_epsilon=20)
        processes, popen = [], subprocess.Popen

        def start(*args: Any, **keywords: Any) -> Any:
            processes.append(popen(*args, **keywords))
            return processes[-1]

        def terminate_once(*_: Any) -> None:
            while processes:
                processes.pop().terminate()

        with mock.patch("subprocess.Popen", start), mock.patch.object(Progress, "advance", terminate_once):
            with self.assertRaises(dploda.Error if sys.platform == "win32" else dploda.Interrupted):
                synth.fit(IMAGES, LABELS)
        with mock.patch.object(Progress, "advance", side_effect=[KeyboardInterrupt] + [None] * 100), self.assertRaises(KeyboardInterrupt):
            synth.fit(IMAGES, LABELS)
        with self.assertRaisesRegex(RuntimeError, "has not finished"):
            synth.sample(1)
        with self.assertRaises(dploda.Error):
            synth.fit(255 - IMAGES, LABELS)
        with self.assertRaisesRegex(dploda.Error, "epsilon"):
            self.synthesizer(finetune__steps=20, epsilon=1).fit(IMAGES, LABELS)
        request = self.work / "state/synthesizers/cells/request.json"  # as an earlier release left it after that refusal
        request.write_text(json.dumps({key: 1 if key == "epsilon" else value for key, value in json.loads(request.read_text()).items() if key != "within"}))
        self.assertEqual(synth.fit(IMAGES[::-1], LABELS[::-1]).sample(3)[1].tolist(), [0, 1, 2])
        self.assertEqual(synth.budget().runs, 1)

    def test_a_misspelt_key_is_refused(self) -> None:
        with self.assertRaisesRegex(dploda.Error, "stpes"):
            self.synthesizer(finetune__stpes=3).fit(IMAGES, LABELS)

    @needs("pandas", "datasets", "PIL")
    def test_from_a_data_frame_to_a_hub_data_set(self) -> None:
        import datasets
        import pandas

        frame = pandas.DataFrame({"path": self.files(), "dx": np.array(NAMES)[LABELS], "patient": PATIENTS}).sample(frac=1, random_state=0)
        share = self.synthesizer().fit(frame, "dx", groups="patient").share
        self.assertEqual(share.statement()["unit"], "group")
        cache = str(self.work / "cache")
        loaded = datasets.load_dataset(str(share.folder), split="train", cache_dir=cache)
        self.assertEqual((loaded.features["label"].names, list(loaded["label"])), (NAMES, [0, 1, 2] * 2))
        np.testing.assert_array_equal([np.asarray(image) for image in loaded["image"]], share.samples().images[..., 0])
        without_card = datasets.load_dataset(str(share.folder / "images"), split="train", cache_dir=cache)
        self.assertEqual(list(without_card["label"]), NAMES * 2)

    @needs("PIL")
    def test_labels_corrected_in_a_table(self) -> None:
        for path in self.files():
            Path(path).rename(self.work / "files" / Path(path).name)
        for name in "abc":
            (self.work / "files" / name).rmdir()
        table, rows = self.work / "files/labels.csv", [f"secret{i},{'abc'[label]}" for i, label in enumerate(LABELS)]
        table.write_text("\n".join(["image,label", *rows]))
        synth = self.synthesizer(class_names=list("abc")).fit(self.work / "files")
        table.write_text("\n".join(["image,label", *rows[::-1]]))
        self.assertEqual(synth.fit(self.work / "files").budget().runs, 1)
        table.write_text("\n".join(["image,label", "secret0,b", *rows[1:]]))
        with self.assertRaisesRegex(ValueError, "differs from then: data"):
            synth.fit(self.work / "files")

    @needs("PIL")
    def test_private_names_are_shown_only_on_request(self) -> None:
        Path(self.files()[7]).write_bytes(b"torn")
        for show in False, True:
            with self.assertRaises(dploda.Error) as in_run:
                self.synthesizer(class_names=list("abc"), show_private=show).fit(self.work / "files")
            with self.assertRaises(dploda.Error) as in_init:
                dploda.command("init", self.work / "files", "--paths=*/CLASS", "--nominal-size=100", "--out", self.work / "run.yaml", show_private=show)
            for text in str(in_run.exception), str(in_init.exception), self.stderr.getvalue():
                self.assertEqual("secret" in text, show, text)
            self.assertTrue(show or "damaged" in str(in_run.exception), in_run.exception)

    @needs("PIL")
    @unittest.skipIf(sys.platform == "win32", "clusters need Unix")
    def test_on_a_cluster(self) -> None:
        self.files()
        address, log = "127.0.0.1:17940", self.work / "cluster.log"
        with open(log, "w") as output:
            node = subprocess.Popen([dploda.program.PROGRAM, "cluster", "start", address, "--dir", self.work / "node", "--cache", self.work / "cache"],
                                    env=os.environ | {"XDG_STATE_HOME": str(self.work)}, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        deadline = time.monotonic() + 120
        while "worker joined" not in log.read_text(encoding="utf-8"):
            self.assertTrue(node.poll() is None and time.monotonic() < deadline, "the cluster did not start")
            time.sleep(0.1)
        settings: dict[str, Any] = {"class_names": list("abc"), "cluster": address, "identity": self.work / "node/operator", "domain_epsilon": 20}
        synth = self.synthesizer(**settings).fit(self.work / "files")
        shutil.rmtree(self.work / "state")  # the cluster still knows the job
        with self.assertRaisesRegex(ValueError, "other settings"):
            self.synthesizer(epsilon=1, **settings).fit(self.work / "files")
        self.assertEqual(len(synth.fit(self.work / "files").sample(2)[0]), 2)
        self.assertTrue(synth.share.verify()["verified"] and (synth.share.folder / "README.md").exists())
        cluster = dploda.Cluster(address, settings["identity"], progress=False)
        job = dploda.program.query("jobs", "--cluster", address, "--identity", settings["identity"])[0]["job"]
        np.testing.assert_array_equal(cluster.sample(5, job=job, seed=1).images, synth.sample(5, seed=1)[0])
        self.assertTrue(os.path.exists(cluster.retrain(self.work / "retrained", share=synth.share.folder)["file"]))
        self.assertEqual(synth.budget().runs, 1)
        first, second = sorted((self.work / "files/a").iterdir())[:2]  # noise, so all have the same size
        first.write_bytes(second.read_bytes())
        with self.assertRaisesRegex(ValueError, "differs from then: data"):
            synth.fit(self.work / "files")


class Containers(Case):
    def staged(self, data: Any, labels: Any = None, names: Any = NAMES, groups: Any = None) -> str:
        folder = Path(tempfile.mkdtemp(dir=self.work))
        staging.stage(Examples(data, labels, groups, None, names), folder, None)
        return staging.digest(folder, contents=True)

    def test_labels_in_any_form(self) -> None:
        want = self.staged(IMAGES, LABELS)
        for labels in LABELS[:, None], LABELS.astype(float), np.eye(3)[LABELS], [NAMES[k] for k in LABELS]:
            self.assertEqual(self.staged(np.asfortranarray(IMAGES), labels), want)
        self.assertEqual(self.staged(IMAGES, LABELS + 1, names=[1, 2, 3]), want)
        self.assertNotEqual(self.staged(IMAGES, LABELS[::-1]), want)

    def test_bad_labels_and_groups_are_not_quoted(self) -> None:
        for labels, groups in (LABELS - 1, None), (PATIENTS, None), (LABELS[1:], None), (LABELS, [*PATIENTS[1:], np.nan]), (None, None):
            with self.assertRaises(ValueError) as refusal:
                self.staged(IMAGES, labels, groups=groups)
            self.assertNotRegex(str(refusal.exception), r"secret|\d")

    @needs("PIL")
    def test_the_program_reads_pil_images_and_channels_first(self) -> None:
        from PIL import Image

        pictures = [Image.fromarray(image).resize((28 + k, 28 + k)).convert(("L", "RGB", "CMYK")[k]) for image, k in zip(IMAGES, LABELS.tolist(), strict=True)]
        for images in pictures, IMAGES[:, None] / np.float32(255):
            self.synthesizer(show_private=True).plan(list(zip(images, LABELS, strict=True)))
        self.assertEqual(self.stderr.getvalue().count("120 images in 3 classes"), 2)

    def test_the_program_reads_arrays_as_they_were_meant(self) -> None:
        """Equal contact sheets show that the run would see equal pixels."""
        synth, wide = self.synthesizer(base="builtin:general"), IMAGES.astype(np.int16)
        colour = np.stack([IMAGES, 255 - IMAGES, IMAGES // 2], axis=-1)

        def sheet(images: Any, **options: Any) -> bytes | None:
            return synth.preview(images, LABELS, contact_sheet=True, size=28, **options).contact_sheet

        grey, rgb = sheet(IMAGES), sheet(colour)
        self.assertNotEqual(grey, rgb)
        self.assertEqual(sheet(IMAGES / 127.5 - 1), grey)
        self.assertEqual(sheet(4 * wide - 1000, window=(-1000, 20)), grey)
        self.assertEqual(sheet(16 * colour.astype(">u2"), window="0..4080"), rgb)
        self.assertEqual(sheet(np.concatenate([colour, np.full_like(colour[..., :1], 255)], axis=-1).transpose(0, 3, 1, 2) / 255), rgb)

    def test_a_volume_in_two_files_stays_whole(self) -> None:
        for name in "scan.1.hdr", "scan.1.img.gz":
            (self.work / name).write_text(name)
        self.assertEqual(staging.link(self.work / "scan.1.hdr", self.work / "0").read_text(), "scan.1.img.gz")
        self.assertEqual((self.work / "0.hdr").read_text(), "scan.1.hdr")

    @needs("torch")
    def test_torch(self) -> None:
        import torch

        data = torch.utils.data.TensorDataset(torch.tensor(IMAGES), torch.tensor(2 - LABELS))
        data.classes = NAMES[::-1]
        self.assertEqual(self.staged(torch.utils.data.Subset(data, range(50))), self.staged(IMAGES[:50], LABELS[:50]))

    @needs("datasets", "PIL")
    def test_hugging_face(self) -> None:
        import datasets

        paths = self.files()
        features = datasets.Features({"img": datasets.Image(), "label": datasets.ClassLabel(names=NAMES[::-1]), "who": datasets.Value("string")})
        for images in paths, [Path(path).read_bytes() for path in paths]:
            data = datasets.Dataset.from_dict({"img": images, "label": 2 - LABELS, "who": PATIENTS}, features)
            self.assertEqual(self.staged(data, groups="who"), self.staged(paths, LABELS, groups=PATIENTS))
