"""Tests of Site against the real program: two sites and a relay."""

import subprocess
import time
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any
from unittest import mock

import dploda
import numpy as np
from dploda.program import PROGRAM
from test_synthesizer import Case

IMAGES = np.random.default_rng(2).integers(0, 256, (2, 120, 28, 28), dtype=np.uint8)
LABELS = np.arange(120) % 2
PATIENTS = [f"secret-{i // 2}" for i in range(120)]
CLASSES = {"north": ["cyst", "tumour"], "south": ["clear", "tumor"]}
EPSILON = {"north": 2, "south": 3}
OWN: dict[str, Any] = {"nominal_size": 60, "progress": False, "data__skip_checks": ["noise"], "evaluate": {"classifiers": []}}
JOINT: dict[str, Any] = {"base": "builtin:demo", "finetune": {"batch": 8, "steps": 3}, "sample": {"images": 6, "steps": 2}}
PATIENCE = 120  # seconds


class TestSite(Case):
    def setUp(self) -> None:
        super().setUp()
        self.pool = ThreadPoolExecutor()
        self.addCleanup(self.pool.shutdown)
        self.started: list[subprocess.Popen[str]] = []
        self.addCleanup(self.end_programs)  # also those that a failed test leaves waiting for a site
        popen = subprocess.Popen

        def start(*args: Any, **options: Any) -> subprocess.Popen[str]:
            self.started.append(process := popen(*args, **options))
            return process

        patch = mock.patch("subprocess.Popen", start)
        patch.start()
        self.addCleanup(patch.stop)

    def end_programs(self) -> None:
        for process in self.started:
            process.kill()
            process.wait()

    def site(self, site: str, **changes: Any) -> dploda.Site:
        keys: dict[str, Any] = {"epsilon": EPSILON[site], "class_names": CLASSES[site]} | OWN | (JOINT if site == "north" else {}) | changes
        return dploda.Site("cells", site=site, state=self.work / site, **keys)

    def relay(self) -> str:
        stderr = subprocess.Popen([PROGRAM, "relay", "--listen", "127.0.0.1:0"], stderr=subprocess.PIPE, text=True).stderr
        assert stderr is not None
        self.addCleanup(stderr.close)
        return str(stderr.readline().split()[-1]).replace("//", "//sesame@")

    def propose(self, **guest: Any) -> dploda.Agreement:
        invited: Future[str] = Future()
        hosting = self.pool.submit(self.site("north").host, IMAGES[0], LABELS, PATIENTS, sites=2, relay=self.relay(), method="loda", invite=invited.set_result)
        self.invitation = invited.result(PATIENCE)
        joined = self.join(**guest)
        self.assertEqual(hosting.result(PATIENCE).code, joined.code)
        return joined

    def join(self, **changes: Any) -> dploda.Agreement:
        return self.pool.submit(self.site("south", **changes).join, IMAGES[1], LABELS, PATIENTS, invitation=self.invitation, names={"tumor": "tumour"}).result(PATIENCE)

    def fit(self, site: str) -> Future[dploda.Site]:
        return self.pool.submit(self.site(site).fit, IMAGES[int(site == "south")], LABELS, PATIENTS)

    def test_two_sites_learn_one_model_in_spite_of_a_kill(self) -> None:
        agreement = self.propose()
        self.assertEqual((agreement.sites, agreement.class_names, agreement.approved), (("north", "south"), ("cyst", "tumour", "clear"), False))
        self.assertIn(agreement.code, str(agreement))
        codes = {self.site(site).rename({"class": {"clear": "benign"}}).code for site in CLASSES}
        self.assertEqual(len(codes | {agreement.code}), 2)
        agreement = self.site("south").agreement()
        with self.assertRaisesRegex(dploda.Error, "not the code"):
            self.site("south").approve("AAAA")
        with self.assertRaisesRegex(dploda.Error, "has not approved"):
            self.fit("south").result(PATIENCE)
        for site in CLASSES:
            self.assertTrue(self.site(site).approve(agreement.code.lower()).approved)
            self.assertAlmostEqual(self.site(site).budget().epsilon, EPSILON[site])

        alone, deadline = self.fit("south"), time.monotonic() + PATIENCE
        while "waiting for site north" not in self.stderr.getvalue():
            self.assertTrue(time.monotonic() < deadline and not alone.done(), self.stderr.getvalue())
            time.sleep(0.1)
        self.started[-1].kill()
        self.assertIsInstance(alone.exception(PATIENCE), dploda.Interrupted)
        self.assertEqual(self.join().code, agreement.code)  # as when a notebook is run again from its top
        north, south = [fitting.result(PATIENCE) for fitting in [self.fit("north"), self.fit("south")]]

        (images, labels), (theirs, _) = south.sample(3), north.sample(3)
        np.testing.assert_array_equal(images, theirs)
        self.assertEqual((sorted(labels), south.class_names), (["benign", "cyst", "tumour"], CLASSES["south"]))
        south.share.verify()
        statement = south.share.statement()
        self.assertEqual((statement["sites"]["agreement_code"], statement["sites"]["self"], south.budget().runs), (agreement.code, "south", 1))
        self.assertNotIn("sesame", self.stderr.getvalue())
        for secret in self.invitation, "secret-":
            self.assertNotIn(secret, self.stderr.getvalue() + repr([process.args for process in self.started]))

    def test_a_site_refuses_more_epsilon_and_withdraws(self) -> None:
        code = self.propose(epsilon=1).code
        with self.assertRaisesRegex(dploda.Error, "epsilon 2, and this site allows 1"):
            self.site("south", epsilon=1).approve(code)
        self.site("south", epsilon=1).withdraw()
        self.site("north").approve(code)
        with self.assertRaisesRegex(dploda.Error, "site south has withdrawn"):
            self.fit("north").result(PATIENCE)
        self.assertEqual(self.site("north").budget().epsilon_spent, 0)
        with self.assertRaisesRegex(dploda.Error, "the other sites of this run are south"):
            self.site("north").continue_without("west")
        self.site("north").continue_without("south")
        share = self.fit("north").result(PATIENCE).share
        share.verify()
        self.assertEqual([steps["sites"] for steps in share.statement()["sites"]["steps"]], [["north"]])

    def test_mistakes_get_a_sentence(self) -> None:
        with self.assertRaisesRegex(dploda.Error, "call host or join"):
            self.site("north").fit(IMAGES[0], LABELS)
        with self.assertRaisesRegex(TypeError, "the host decides finetune.steps"):
            self.site("south", finetune__steps=2).join(IMAGES[1], LABELS, invitation="")
        with self.assertRaisesRegex(dploda.Error, "no whole invitation"):
            self.site("south").join(IMAGES[1], LABELS, invitation="dploda-sites-1.AAAA")

    def test_errors_about_images_name_no_file(self) -> None:
        self.files()
        (self.work / "files" / "c").rename(self.work / "files" / "secret")
        with self.assertRaises(dploda.Error) as caught:
            self.site("north", class_names=["a", "b", "c"]).host(self.work / "files", sites=2, relay="ws://127.0.0.1:1")
        self.assertIn("secret", caught.exception.details)
        self.assertNotIn("secret", str(caught.exception) + self.stderr.getvalue())
