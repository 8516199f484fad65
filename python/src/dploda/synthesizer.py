"""fit and sample, on top of the commands init, domain, run, submit and sample."""

import dataclasses
import json
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Iterable, Mapping
from contextlib import closing
from pathlib import Path
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from dploda import config, staging
from dploda.cluster import run_job
from dploda.examples import Examples
from dploda.program import Error, StrPath, command, execute, flags, query
from dploda.progress import Progress
from dploda.results import Budget, Plan, Score
from dploda.share import Share
from dploda.workspace import Workspace


@dataclasses.dataclass(frozen=True)
class Input:
    """Images as the program reads them."""

    folder: Path
    options: dict[str, Any]  # of `dploda init`
    digest: str
    labels_are_names: bool = False


class Synthesizer:
    """Learns from private images under differential privacy, and samples synthetic ones.

    A name stands for one run: fitting it again resumes that run or returns it, and never starts another.

    Args:
        name: of the run and, by default, of its data domain.
        epsilon, delta: what the run may spend. delta defaults to well below 1 / nominal_size.
        nominal_size: about how many images there are or, with groups, how many groups. It becomes public.
        class_names: all classes. They become public.
        domain: the data domain that the run is charged to. The first fit registers it.
        domain_epsilon: the budget of all runs of that domain. By default this run takes all of it.
        state: the state folder, which holds the ledger and this synthesizer's files.
        cluster, identity: a coordinator's HOST:PORT, and the folder of the operator's certificate.
        progress: whether to show progress bars.
        show_private: whether to print messages that name private files or counts.
        **keys: any config key, as finetune={"steps": 50} or finetune__steps=50. None removes a key.
    """

    def __init__(self, name: str, *, epsilon: float, nominal_size: int, class_names: Iterable[Any], delta: float | None = None,
                 domain: str | None = None, domain_epsilon: float | None = None, state: StrPath | None = None,
                 cluster: str | None = None, identity: StrPath | None = None,
                 progress: bool = True, show_private: bool = False, **keys: Any) -> None:
        if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,47}", name):
            raise ValueError("a name has up to 48 letters, digits, dots, dashes and underscores, and begins with a letter or digit")
        if isinstance(class_names, str | set | frozenset | Mapping):
            raise TypeError("class_names must be a list, in the order of the labels")
        self.name = name
        self.class_names: list[Any] = config.plain(list(class_names))
        self._keys = config.from_keywords(keys | ({"privacy.domain": domain} if domain else {}))
        self.domain: str = self._keys.get("privacy", {}).get("domain", name)
        self._declared = config.plain({"epsilon": epsilon, "delta": delta, "nominal_size": nominal_size, "class": [str(c) for c in self.class_names]})
        self._domain_epsilon = domain_epsilon
        self._on_cluster = cluster is not None
        self._progress = progress
        self._show_private = show_private
        if not (state := state or query("version")["state_folder"]):
            raise ValueError("this user has no home folder: pass state=, a folder for the ledger")
        self._state = Path(state).expanduser().absolute()
        self._site = flags({"cluster": cluster, "identity": identity} if self._on_cluster else {"state": self._state})
        self._workspace = Workspace(self._state, name)
        self._spec: config.Config | None = None  # for the images that were last passed

    def fit(self, images: Any, labels: Any = None, groups: Any = None, *, image_column: str | None = None, **options: Any) -> "Synthesizer":
        """Trains on the images, which spends epsilon. Raises Interrupted if a signal stops the run.

        Args:
            images: an array, a list of arrays, PIL images or paths, a DataFrame of paths, a torch or
                Hugging Face data set, or the path of a folder.
            labels: for each image a class name or an index into class_names, or the name of a column.
            groups: for each image its unit of privacy, such as its patient, or the name of a column.
            image_column: the column of the images, unless it has a usual name.
            **options: flags of `dploda init`, such as size=64, hours=2 or unit_folder=1.
        """
        if self._on_cluster and not isinstance(images, str | os.PathLike):
            raise ValueError("images are never sent to a cluster: store them in a folder that its machines have too, and pass that folder")
        workspace = self._workspace
        with workspace.open():
            data = self._stage(images, labels, groups, image_column, options)
            request = self._settings() | {"data": data.digest, "options": data.options, "cluster": self._on_cluster}
            workspace.refuse_changes(request)
            self._spec = spec = self._configure(data)
            config.write(workspace.config, spec)
            self._register()
            workspace.record(request | {"labels_are_names": data.labels_are_names})
            if not self._on_cluster:
                folder = None if workspace.finished() else data.folder
                self._call("run", workspace.config, *flags({"out": workspace.run, "data": folder, "page": "off"}), *self._site)
            elif not workspace.finished():
                run_job(workspace, spec, self._site, self._call)
        return self

    def sample(self, n: int | None = None, *, seed: int | None = None, proportions: Literal["balanced", "released"] | None = None,
               counts: Mapping[Any, int] | None = None, **options: Any) -> tuple[NDArray[np.uint8], NDArray[Any]]:
        """Returns synthetic images [n, height, width, channels] and their labels, at no cost in privacy.

        The labels are names if fit got names, and else indices into class_names. Classes are balanced
        unless proportions or counts say otherwise. Equal arguments give equal images, and another
        seed gives others. options are flags of `dploda sample`.
        """
        self._require_fitted()
        pairs = ['"' + f"{name}={count}".replace('"', '""') + '"' for name, count in ({} if counts is None else counts).items()]  # fields of CSV
        options = {"n": n, "seed": seed, "proportions": proportions, "counts": pairs, "base": self._keys.get("base") if self._on_cluster else None} | options
        with tempfile.TemporaryDirectory(prefix="sample-", dir=self._workspace.folder) as out:
            self._call("sample", "--run", self._workspace.run, "--out", out, "--format", "npz", *flags(options))
            samples = Share(out).samples()
        named = self._workspace.recorded()["labels_are_names"]
        return samples.images, np.array(self.class_names)[samples.labels] if named else samples.labels

    def plan(self, images: Any = None, labels: Any = None, groups: Any = None, *, image_column: str | None = None,
             measure: bool = False, **options: Any) -> Plan:
        """Forecasts what fit would cost and give with the same arguments, and spends nothing.

        Without images it plans for those that were last passed or, before any, for colour images of
        32x32 pixels. measure takes about ten seconds to estimate the hours on this machine.
        """
        with self._workspace.open():
            if images is not None:
                self._spec = self._configure(self._stage(images, labels, groups, image_column, options))
            elif options and self._spec:
                raise TypeError("pass the images again together with these options")
            spec = self._spec or self._configure(self._stage_placeholders(options), private=False)
            config.write(path := self._workspace.folder / "plan.yaml", spec)
            forecast = json.loads(self._call("plan", path, *flags({"epsilon": spec["privacy"]["epsilon"], "measure": measure, "state": self._state})))
        if self._spec is None:
            forecast["notes"].append("this plan assumes colour images of 32x32 pixels without groups: pass your images for an exact one")
        return Plan.from_json(forecast)

    def budget(self) -> Budget:
        """What the data domain has spent and has left."""
        return self._registered() or Budget(self.domain, self._domain_epsilon or self._declared["epsilon"], self._declared["delta"], 0.0, 1.0, 0)

    def score(self) -> Score | None:
        """The accuracy on held-out real images of a classifier trained on synthetic ones; None if the run has not measured it."""
        return self.share.score()

    @property
    def share(self) -> Share:
        """The finished run's share/ folder: the only part that may leave."""
        self._require_fitted()
        ledger = self._workspace.run / "private" / "ledger.export"
        if self._on_cluster and not ledger.exists():
            ledger.parent.mkdir(mode=0o700, exist_ok=True)
            command("ledger", "export", "--out", ledger, *self._site)
        return Share(self._workspace.share, ledger)

    def save(self, folder: StrPath) -> Share:
        """Copies share/ to a new folder, to hand it on."""
        share, statement = self.share, Path(folder, "privacy.json")
        saved_before = statement.exists() and Share(folder).statement() == share.statement()
        return Share(shutil.copytree(share.folder, folder, dirs_exist_ok=saved_before), share.ledger)

    def __repr__(self) -> str:
        return f"<Synthesizer {self.name!r}, ε {self._declared['epsilon']}, {'fitted' if self._workspace.finished() else 'not fitted'}>"

    def _repr_html_(self) -> str | None:
        return Share(self._workspace.share)._repr_html_() if self._workspace.finished() else None

    def _settings(self) -> dict[str, Any]:
        return {**self._declared, "config keys": self._keys | {"workers": None}}

    def _require_fitted(self) -> None:
        if not self._workspace.finished():
            raise RuntimeError(f"{self.name!r} is not fitted, or its run has not finished: call fit")
        self._workspace.refuse_changes(self._settings())

    def _call(self, *args: StrPath) -> str:
        with closing(Progress(self._progress)) as progress:
            return execute([*args, "--json"], progress.show, self._show_private)

    def _stage(self, images: Any, labels: Any, groups: Any, image_column: str | None, options: dict[str, Any]) -> Input:
        options = config.plain(options)
        if isinstance(images, str | os.PathLike):
            if labels is not None or groups is not None:
                raise TypeError("a folder takes its labels and groups from options, such as table=, label=, unit_column= or unit_folder=")
            folder = Path(images).expanduser().resolve(strict=True)
            return Input(folder, options, staging.digest(folder, contents=False))
        examples, folder = Examples(images, labels, groups, image_column, self.class_names), self._workspace.input
        options = staging.stage(examples, self._declared["class"], folder) | options
        return Input(folder, options, staging.digest(folder, contents=True), examples.labels_are_names)

    def _stage_placeholders(self, options: dict[str, Any]) -> Input:
        labels = self.class_names * 32
        images = np.random.default_rng(0).integers(0, 256, (len(labels), 32, 32, 3), dtype=np.uint8)
        return self._stage(images, labels, None, None, {"skip_checks": "nominal_size"} | options)

    def _configure(self, data: Input, private: bool = True) -> config.Config:
        """Returns the run's config. A draft is kept, because a later `dploda init` may choose other settings."""
        args = [str(data.folder), *flags({"name": self.name, "base": self._keys.get("base")} | data.options | self._declared)]
        draft = self._workspace.drafts / f"{config.fingerprint([args, data.digest])}.yaml"
        findings = draft.with_suffix(".private.txt")
        if not findings.exists():
            findings.write_text(command("init", *args, "--out", draft, "--force", show_private=self._show_private), encoding="utf-8")
        if private:
            print(findings.read_text(encoding="utf-8") if self._show_private else f"what dploda found in the images, for their owner: {findings}", file=sys.stderr)
        drafted = config.read(draft)
        pinned = {"base": drafted["base"]} if self._keys.get("base") else {}
        return config.without_none(config.merge(drafted, self._keys | pinned))

    def _registered(self) -> Budget | None:
        try:
            return Budget.from_json(query("domain", "show", self.domain, *self._site))
        except Error as error:
            if re.search("is not registered|there is no ledger", str(error)):
                return None
            raise

    def _register(self) -> None:
        known = self._registered()
        if known is None:
            run = query("run", self._workspace.config, "--dry-run", "--state", self._state)
            terms = {"epsilon": self._domain_epsilon or run["epsilon_budget"], "delta": run["delta"], "unit": run["unit"], "adjacency": run["adjacency"]}
            query("domain", "register", self.domain, *flags(terms), *self._site)
        elif self._domain_epsilon not in (None, known.epsilon):
            raise ValueError(f"the data domain {self.domain!r} has a budget of ε {known.epsilon:g}, which only `dploda domain revise` changes: leave domain_epsilon out")
