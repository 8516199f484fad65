"""fit and sample, on top of the commands init, domain, run, submit and sample."""

import dataclasses
import functools
import json
import os
import re
import secrets
import shutil
import sys
import warnings
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from dploda import cluster as jobs
from dploda import config, keywords, people, staging
from dploda.examples import Examples
from dploda.problems import Problem, explain, skipped
from dploda.program import Error, Refused, StrPath, command, execute, flags, query
from dploda.progress import call
from dploda.regions import Kinds, Regions
from dploda.results import Budget, Plan, Preview, Score
from dploda.sampler import Proportions, Sampler, Samples
from dploda.share import HUB_BASE, Share
from dploda.workspace import Workspace

OTHER_IMAGES = "are not those that this run began with"

# Writes a config for a folder, given the options of `dploda init`, and returns what was found in the images.
Drafter = Callable[[Path, dict[str, Any], Path, Callable[[Problem], object]], str]


@dataclasses.dataclass(frozen=True)
class Input:
    """Images as the program reads them."""

    folder: Path
    options: dict[str, Any]  # of `dploda init`
    remarks: list[str] = dataclasses.field(default_factory=list)  # for the owner; they name nobody
    labels_are_names: bool = False
    has_classes: bool = True  # else class_names, if there are any, name the columns of multi-hot labels
    people: list[str] = dataclasses.field(default_factory=list)  # signs that one person has several images, without groups


def local_folder(model: str | None) -> str | None:
    path = os.path.expanduser(model or "")
    return os.path.abspath(path) if os.path.isdir(path) else None


def copy_missing(source: str, target: str) -> None:
    """Completes a copy that was cut short, and keeps a file that somebody has edited."""
    if os.path.lexists(target):
        with open(source, "rb") as whole, open(target, "rb") as there:
            while block := there.read(1 << 20):
                if block != whole.read(len(block)):
                    return
    shutil.copy2(source, target)


class Synthesizer:
    """Learns from private images under differential privacy, and samples synthetic ones.

    A name stands for one run: fitting it again resumes that run or returns it, and never starts another.

    Args:
        name: of the run and, by default, of its data domain.
        epsilon, delta: what the run may spend. delta defaults to well below 1 / nominal_size.
        nominal_size: about how many images there are or, with groups, how many groups. It becomes public.
        class_names: all classes, or the columns of multi-hot labels. They become public. None for a table of several labels,
            and for masks or boxes without a class.
        domain: the data domain that the run is charged to. The first fit registers it; beside another
            private domain, only if it is named here.
        domain_epsilon: the budget of all runs of that domain. By default this run takes all of it.
        encoder: the pre-trained DINOv2 that steers the images: a folder, "hf:OWNER/NAME", or "none". By default
            fit downloads it unless the images are very small, and raises Error before spending anything if that fails.
        state: the state folder, which holds the ledger and this synthesizer's files.
        cluster, identity: a coordinator's HOST:PORT, and the folder of the operator's certificate.
        device: what this machine computes on, as `--device` says it: "cuda" for all GPUs, "cuda:0,1" for some, or "cpu". By default
            all GPUs if there are any. It may differ from call to call of one name.
        progress: whether to show progress bars.
        show_private: whether to print messages that name private files or counts.
        **keys: any config key, as finetune={"steps": 50} or finetune__steps=50. None removes a key.
    """

    device: str | None = None

    def __init__(self, name: str, *, epsilon: float, nominal_size: int, class_names: Iterable[Any] | None, delta: float | None = None,
                 domain: str | None = None, domain_epsilon: float | None = None, state: StrPath | None = None,
                 cluster: str | None = None, identity: StrPath | None = None, encoder: StrPath | None = None,
                 device: str | None = None, progress: bool = True, show_private: bool = False, **keys: Any) -> None:
        if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,47}", name):
            raise ValueError("a name has up to 48 letters, digits, dots, dashes and underscores, and begins with a letter or digit")
        if isinstance(class_names, str | set | frozenset | Mapping):
            raise TypeError("class_names must be a list, in the order of the labels")
        if identity is not None and cluster is None:
            raise TypeError("identity= is for a cluster: pass cluster= too")
        if not isinstance(device, str | None):
            raise TypeError('device= takes a text, such as "cuda", "cuda:0,1" or "cpu"')
        self.name = name
        self.device = device
        self.class_names: list[Any] = config.plain([] if class_names is None else list(class_names))
        if encoder is not None:
            keys["guide.encoder"] = None if encoder == "none" else encoder
        self._keys = config.from_keywords(keys | ({} if domain is None else {"privacy.domain": domain}))
        self.domain: str = self._named_domain() or name
        self._declared = config.plain({"epsilon": epsilon, "delta": delta, "nominal_size": nominal_size, "class": [str(c) for c in self.class_names]})
        self._domain_epsilon = domain_epsilon
        self._on_cluster = cluster is not None
        self._progress = progress
        self._show_private = show_private
        if not (state := state or query("version", "--device=cpu")["state_folder"]):
            raise ValueError("this user has no home folder: pass state=, a folder for the ledger")
        self._state = Path(state).expanduser().absolute()
        self._site = flags({"cluster": cluster, "identity": identity and Path(identity).expanduser()} if self._on_cluster else {"state": self._state})
        self._workspace = Workspace(self._state, name)
        self._spec: config.Config | None = None  # for the images that were last passed

    def fit(self, images: Any, labels: Any = None, groups: Any = None, *, image_column: str | None = None,
            masks: Any = None, boxes: Any = None, kinds: Kinds = None, **options: Any) -> Synthesizer:
        """Trains on the images, which spends epsilon. Raises Interrupted if a signal stops the run.

        Args:
            images: an array, a list of arrays, PIL images or paths, a DataFrame of paths, a torch or
                Hugging Face data set, or the path of a folder.
            labels: for each image a class name or an index into class_names, or the name of a column. A Series is
                aligned by its index, and a dict by its keys. Several labels are a DataFrame, a list of columns or a multi-hot array;
                options such as bins={"age": [40, 60]} and empty="no" say how to read them.
            groups: for each image its unit of privacy, such as its patient, or the name of a column.
            image_column: the column of the images, unless it has a usual name.
            masks: for each image an array [height, width] with 0 for the background, a PIL image or a path. Or the name
                of a column, or a place in the items' tuples.
            boxes: likewise, for each image rows of xmin, ymin, xmax and ymax in pixels, and optionally a kind.
            kinds: the names of the masks' values 1, 2 and so on, or of the boxes' kinds 0, 1 and so on; or a dict
                of names and their values. They become public.
            **options: flags of `dploda init`, such as size=64, hours=2 or unit_folder=1. method="loda" trains
                DP-LoDA alone, as published. protect="person" declares that nobody has several images, or that the groups are
                persons; protect="image", that only single images are protected. Without it or groups, fit asks where it can.
                test=(images, labels) gives held-out images for the score, with groups as a third item. public=True declares all images
                public, so that the run needs no budget, and the report has exact accuracies on the test images.
        """
        if options.get("method") == "direct":
            raise ValueError('method="direct" trains a classifier, and no Synthesizer: write its config with `dploda init --method direct`, and run that')
        if self._on_cluster and not isinstance(images, str | os.PathLike):
            raise ValueError("images are never sent to a cluster: store them in a folder that its machines have too, and pass that folder")
        workspace = self._workspace
        with workspace.open():
            begun = self._begun()
            earlier = begun and "version" not in workspace.stored_config()["data"].get("table", {"version": None})
            literal = begun and "regions_version" not in workspace.recorded()
            data = self._stage(images, labels, groups, image_column, options, earlier, Regions(masks, boxes, kinds, literal))
            request = self._settings() | {"options": data.options, "cluster": self._on_cluster}
            if self._on_cluster:  # elsewhere the program compares the images
                request["data"] = staging.digest(data.folder, contents=True)
            spec = self._resume(data, request) if begun else self._begin(data, request)
            self._spec = spec
            config.write(workspace.config, spec)
            folder = data.folder / workspace.recorded().get("within", "")
            if "manifest" in spec["data"]:  # a run reads that alone, and would not see that a table has changed
                execute(["init", workspace.config], lambda line: None, self._show_private, DPLODA_DATA_DIR=str(folder))
            self._register(spec)
            if not self._on_cluster:
                self._run(spec, folder)
            elif not workspace.finished():
                jobs.run_job(workspace, spec, self._site, self._call)
        return self

    def sample(self, n: int | None = None, *, fresh: bool = False, seed: int | None = None, proportions: Proportions | None = None,
               counts: Mapping[Any, int] | None = None, where: Mapping[Any, Any] | None = None, **options: Any) -> tuple[NDArray[np.uint8], Any]:
        """Returns synthetic images [n, height, width, channels] and their labels, at no cost in privacy.

        They are not those of share/. Equal arguments give equal images: pass fresh=True for new ones at each call, or a seed for others
        that can be repeated. The labels are names if fit got names, and else indices into class_names.
        Classes are balanced unless proportions or counts say otherwise. options are flags of `dploda sample`.

        Several labels come as a DataFrame, in their noised frequencies. where={"sex": "female"} fixes some of them.
        A run without labels gives its masks or boxes in their place, and where={"tumour": 1} asks for a category.
        """
        samples = self.draw(n, fresh=fresh, seed=seed, proportions=proportions, counts=counts, where=where, **options)
        if (targets := samples.beyond_classes()) is not None:
            return samples.images, targets
        return samples.images, self._labels(samples)

    def draw(self, n: int | None = None, *, fresh: bool = False, seed: int | None = None, proportions: Proportions | None = None,
             counts: Mapping[Any, int] | None = None, where: Mapping[Any, Any] | None = None, **options: Any) -> Samples:
        """Like sample, but returns all that goes with the images: labels, masks and boxes."""
        self._require_fitted()
        base = self._local_base() or (self._workspace.stored_config().get("base") if self._on_cluster else None)
        stored = self._workspace.stored_config().get("guide", {}).get("encoder")
        encoder = stored and (local_folder(self._encoder({})) or (stored if self._on_cluster else None))
        return self._sampler.draw(n, fresh, seed, proportions, counts, where, {"base": base, "encoder": encoder, "device": self.device} | options)

    def preview(self, images: Any, labels: Any = None, groups: Any = None, *, image_column: str | None = None,
                masks: Any = None, boxes: Any = None, kinds: Kinds = None, contact_sheet: bool = False, **options: Any) -> Preview:
        """Shows how fit would read the same arguments: classes, unit, warnings and forecast. It spends nothing.

        contact_sheet adds real images of each class as the run will see them, which a notebook then saves.
        """
        with self._workspace.open():
            spec, warnings = self._look(self._stage(images, labels, groups, image_column, options, regions=Regions(masks, boxes, kinds)))
            self._tell([], "plan")
            self._spec, plan = spec, self._forecast(spec, measure=False)
            sheet = (self._workspace.folder / "plan.private.png").read_bytes() if contact_sheet else None
        if contact_sheet and keywords.lookup(self._keys, "data.transform") is not keywords.ABSENT:
            warnings.append("the contact sheet does not show the effect of the config keys in data.transform")
        if not spec["data"].get("public") and (refusal := self._second_budget()):
            warnings.append(refusal)
        attributes = tuple(spec["data"].get("attributes", ()))
        classes, found = tuple(spec["data"]["class_names"]), tuple(spec["data"].get("annotations", {}).get("kinds", ()))
        if (attributes and "label" not in spec["data"]["table"]) or (found and len(classes) == 1):
            classes = ()
        return Preview(classes, plan.unit, self.domain, tuple(warnings), plan, sheet, attributes, found)

    def plan(self, images: Any = None, labels: Any = None, groups: Any = None, *, image_column: str | None = None,
             masks: Any = None, boxes: Any = None, kinds: Kinds = None, measure: bool = False, board: StrPath | None = None,
             **options: Any) -> Plan:
        """Forecasts what fit would cost and give with the same arguments, and spends nothing.

        Without images it plans for those that were last passed or, before any, for colour images of
        32x32 pixels. measure takes about ten seconds to estimate the hours on this machine. board names an HTML file, to
        which the page for an ethics board is written.
        """
        if board is not None and images is None and self._spec is None:
            raise TypeError("the page for an ethics board describes your images: pass them too")
        with self._workspace.open():
            if images is not None:
                self._spec, remarks = self._look(self._stage(images, labels, groups, image_column, options, regions=Regions(masks, boxes, kinds)))
                self._tell(remarks, "plan")
            elif (options and self._spec) or any(given is not None for given in (labels, groups, image_column, masks, boxes, kinds)):
                raise TypeError("pass the images together with these arguments")
            plan = self._forecast(self._spec or self._configure(self._stage_placeholders(options), "plan")[0], measure, board)
        if self._spec is None:
            plan.details["notes"].append("this plan assumes colour images of 32x32 pixels without groups, and downloads no encoder: pass your images for an exact one")
        return Plan.from_json(plan.details)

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
        """Copies share/ to a new or empty folder, to hand it on. Share(folder).sample(n) draws from it anywhere."""
        share, folder = self.share, Path(folder).expanduser()
        saved_before = (folder / "privacy.json").exists() and Share(folder).statement() == share.statement()
        if folder.exists() and any(folder.iterdir()) and not saved_before:
            raise FileExistsError(f"{folder} holds other files, which would be handed on too: choose a new or empty folder")
        shutil.copytree(share.folder, folder, copy_function=copy_missing, dirs_exist_ok=True)
        if (base := self._workspace.stored_config().get("base", "")).startswith("hf:"):
            (folder / HUB_BASE).write_text(base, encoding="utf-8")
        return Share(folder, share.ledger)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r}, ε {self._declared['epsilon']}, {'fitted' if self._workspace.finished() else 'not fitted'}>"

    def _repr_html_(self) -> str | None:
        return Share(self._workspace.share)._repr_html_() if self._workspace.finished() else None

    @functools.cached_property
    def _sampler(self) -> Sampler:
        return Sampler(self._workspace.run, self._progress)

    def _labels(self, samples: Samples) -> NDArray[Any]:
        return np.array(self.class_names)[samples.labels] if self._workspace.recorded()["labels_are_names"] else samples.labels

    def _named_domain(self) -> str | None:
        return (self._keys.get("privacy") or {}).get("domain")

    def _settings(self) -> dict[str, Any]:
        return {**self._declared, "config keys": self._keys | {"workers": None}}

    def _require_fitted(self) -> None:
        if not self._workspace.folder.exists():
            raise RuntimeError(f"{self.name!r} is not fitted in the state folder {self._state}: call fit, or pass the state= that it was fitted in. "
                               "A pickle holds no model: hand one on with save(folder), and open it with dploda.Share(folder)")
        if not self._workspace.finished():
            raise RuntimeError(f"{self.name!r} is not fitted, or its run has not finished: call fit")
        self._workspace.refuse_changes(self._settings())

    def _call(self, *args: StrPath) -> str:
        return call(args, self._progress, self._show_private)

    def _begun(self) -> bool:
        workspace = self._workspace
        if not (workspace.request.exists() and workspace.config.exists()):
            return False
        if workspace.finished() or workspace.begun():
            return True
        return self._on_cluster and jobs.job_name(workspace, workspace.stored_config()) in jobs.begun_jobs(workspace, self._site)

    def _local_base(self) -> str | None:
        return local_folder(self._keys.get("base"))

    def _encoder(self, options: Mapping[str, Any]) -> str | None:
        """The value of `dploda init --encoder`."""
        key = keywords.lookup(self._keys, "guide.encoder")
        named = options.get("encoder") if key is keywords.ABSENT else key or "none"
        return local_folder(named) or named

    def _stage(self, images: Any, labels: Any, groups: Any, image_column: str | None, options: dict[str, Any], earlier: bool = False,
               regions: Regions | None = None) -> Input:
        options = dict(options)
        held_out = None if isinstance(images, str | os.PathLike) else options.pop("test", None)
        options = keywords.as_flags(options, reserved=("name", "state", "force"))
        of_regions = regions.options(staged=not isinstance(images, str | os.PathLike)) if regions else {}
        if isinstance(images, str | os.PathLike):
            if labels is not None or groups is not None or image_column is not None:
                raise TypeError("a folder takes its labels and groups from options, such as table=, image=, label=, unit_column= or unit_folder=")
            return Input(Path(images).expanduser().resolve(strict=True), keywords.join(of_regions, options))
        keywords.refuse_for_folders(self._keys, options, has_groups=groups is not None)
        examples, folder = Examples(images, labels, groups, image_column, self.class_names, earlier, regions), self._workspace.input
        if not earlier:
            options = keywords.for_staged_labels(options, list(examples.table.columns) if examples.table else [])
        window = options.get("window") or keywords.lookup(self._keys, "data.transform.window")
        test = None
        if held_out is not None:
            if isinstance(held_out, str | os.PathLike | list) or examples.regions.given is not None:
                raise TypeError("test= takes (images, labels), (images, labels, groups), or a data set with the same columns. With masks or boxes, pass a folder")
            x, y, units = (*held_out, None, None)[:3] if isinstance(held_out, tuple) else (held_out, *examples.named_columns)
            test = Examples(x, y, units, image_column, self.class_names, earlier)
        elif options.get("public") and examples.regions.given is None:
            examples, test = examples.held_out()
            examples.remarks.append("a tenth of the images is held out to measure accuracy; pass test= to train on all")
        own, remarks = staging.stage(examples, folder, window if isinstance(window, str) else None, test)
        return Input(folder, keywords.join(own | of_regions, options), remarks, examples.labels_are_names, not examples.table or examples.table.has_classes,
                     examples.people)

    def _stage_placeholders(self, options: dict[str, Any]) -> Input:
        if not self.class_names:
            raise TypeError("without class_names a plan needs the images and their labels")
        labels = self._declared["class"] * 32
        images = np.random.default_rng(0).integers(0, 256, (len(labels), 32, 32, 3), dtype=np.uint8)
        window = {"window": options.pop("window")} if "window" in options else {}
        download = {} if "hours" in options or self._encoder({}) else {"encoder": "none"}  # the real images may need none
        data = self._stage(images, labels, None, None, {"skip_checks": "nominal_size"} | download | options)
        return dataclasses.replace(data, options=data.options | keywords.as_flags(window, reserved=()))

    def _init(self, folder: Path, options: dict[str, Any], out: Path, warn: Callable[[Problem], object]) -> str:
        return execute(["init", folder, *flags(options), "--out", out, "--force", "--cohort=all"], sys.stderr.write, self._show_private, warn,
                       **({"DPLODA_DEVICE": self.device} if self.device else {}))

    def _configure(self, data: Input, draft_name: str, drafter: Drafter | None = None) -> tuple[config.Config, list[str]]:
        """Returns a new run's config, and remarks that name nobody. The name of the draft is printed, so it is no hash of the data."""
        keywords.refuse_conflicts(self._declared, self.domain, self._keys, data.options)
        if not self._on_cluster and keywords.lookup(self._keys, "data.folder") is not keywords.ABSENT:
            raise TypeError("data.folder is for a cluster: pass the folder in the place of the images")
        draft = self._workspace.folder / f"{draft_name}.yaml"
        base = self._local_base() or self._keys.get("base")
        declared = self._declared | ({} if data.has_classes else {"class": None})
        checks = list(dict.fromkeys(skipped(self._keys.get("data") or {}) + skipped(data.options)))  # init must know those of the config key too
        options = data.options | declared | {"name": self.name, "base": base or data.options.get("base"), "encoder": self._encoder(data.options),
                                             "skip_checks": ",".join(checks) or None}
        schema = draft.with_name(".dploda-run.schema.json")
        for earlier in schema, draft.with_suffix(".private.png"):  # init would keep those of another release, and number its own
            earlier.unlink(missing_ok=True)
        warnings: list[Problem] = []
        found = (drafter or self._init)(data.folder, options, draft, warnings.append)
        draft.with_suffix(".private.txt").write_text(found, encoding="utf-8")
        keywords.refuse_unknown(self._keys, json.loads(schema.read_bytes()))
        drafted = config.read(draft)
        classless = "annotations" in drafted["data"] and len(drafted["data"]["class_names"]) == 1
        if not self.class_names and "attributes" not in drafted["data"] and not classless:
            raise TypeError("the images have one label, so Synthesizer(...) needs class_names=; if it is a measurement, such as an age, pass bins=[40, 60] instead")
        spec = config.without_none(config.merge(drafted, self._keys | ({"base": drafted["base"]} if base else {})))
        if checks:
            spec["data"]["skip_checks"] = checks
        if "guide" in spec and (encoder := drafted.get("guide", {}).get("encoder")):  # with its whole path, or pinned
            spec["guide"]["encoder"] = encoder
        elif "guide" not in drafted and self._keys.get("guide") == {"encoder": None}:
            del spec["guide"]
        if any(key.startswith("unit") for key in spec["data"].keys() - drafted["data"].keys()):  # of which init knows nothing
            warnings = [warning for warning in warnings if warning.check != "people"]
        return spec, data.remarks + [str(warning) for warning in dict.fromkeys(warnings)]

    def _units_by_keys(self) -> bool:
        """Whether config keys, of which init knows nothing, say who is protected."""
        return any(value and key.startswith(("unit", "protects", "public")) for key, value in (self._keys.get("data") or {}).items())

    def _people_refusal(self, data: Input, spec: config.Config) -> str | None:
        """Why fit stops for images in memory, whose names and other columns the program does not see."""
        if not data.people or spec["data"].get("public") or "people" in spec["data"].get("skip_checks", ()):
            return None
        return explain([Problem("people", sign) for sign in data.people])

    def _look(self, data: Input) -> tuple[config.Config, list[str]]:
        """Configures a preview or a plan, in which a doubt about the units is a remark."""
        try:
            spec, remarks = self._configure(data, "plan")
            refusal = self._people_refusal(data, spec)
        except Error as error:
            if not error.checks or not set(error.checks) <= {"people", "copies"}:
                raise
            overruled = ",".join([*skipped(data.options), *error.checks])
            spec, remarks = self._configure(dataclasses.replace(data, options=data.options | {"skip_checks": overruled}), "plan")
            refusal = str(error)
        return spec, remarks + ([f"fit will stop unless this is mended or overruled: {refusal}"] if refusal else [])

    def _tell(self, remarks: list[str], draft_name: str) -> None:
        found = self._workspace.folder / f"{draft_name}.private.txt"
        whole = found.read_text(encoding="utf-8")
        if not self._show_private:
            protected = [] if self._units_by_keys() else re.findall(r"(?m)^protected at ε .*", whole)[-1:]
            whole = "\n".join([*(line.replace("--protect person", 'protect="person"') for line in protected), f"what dploda found in the images, for their owner: {found}"])
        print(*(f"note: {remark}" for remark in remarks), whole, sep="\n", file=sys.stderr)

    def _begin(self, data: Input, request: dict[str, Any], drafter: Drafter | None = None) -> config.Config:
        if not self._units_by_keys() and not any(value and name.startswith(("unit", "protect", "public")) for name, value in data.options.items()):
            data = dataclasses.replace(data, options=data.options | {"protect": people.ask(data.people)})
        spec, remarks = self._configure(data, "fit", drafter)
        if refusal := self._people_refusal(data, spec):
            raise Refused(refusal, ["people"])
        self._tell(remarks, "fit")
        found = config.read(self._workspace.folder / "fit.yaml")["data"]["folder"]  # may lie within the given one
        config.write(self._workspace.request, request | {"labels_are_names": data.labels_are_names, "within": os.path.relpath(found, data.folder), "regions_version": 2})
        return spec

    def _resume(self, data: Input, request: dict[str, Any]) -> config.Config:
        """A run goes on with the config that it began with, because a later `dploda init` may choose other settings."""
        workspace = self._workspace
        if "within" not in workspace.recorded():  # by an earlier release
            if self._on_cluster and workspace.recorded()["data"] == staging.digest(data.folder, contents=False):
                del request["data"]
            elif not (self._on_cluster or workspace.finished()) and workspace.changes(request):
                # It also recorded fits that were then refused. The run's own config is right, and the program holds these keys against it.
                keywords.refuse_conflicts(self._declared, self.domain, self._keys, data.options)
                stated = config.from_keywords({key: self._declared[name] for name, key in keywords.DECLARED.items() if self._declared[name] is not None})
                keys = {key: value for key, value in self._keys.items() if key != "base"}
                keys["defaults"] = "tuned"  # a key that None removes then has the value that the run stored
                config.write(workspace.request, request | {"labels_are_names": data.labels_are_names})
                return config.without_none(config.merge(config.merge(config.read(workspace.run / "config.yaml"), stated), keys))
        workspace.refuse_changes(request)
        if data.options.get("protect") not in (None, workspace.stored_config()["data"].get("protects")):
            raise workspace.changed("protect")
        free: dict[str, Any] = {"workers": self._keys.get("workers"), "base": None if self._on_cluster else self._local_base()}
        if not self._on_cluster and (encoder := local_folder(self._encoder(data.options))):
            free["guide"] = {"encoder": encoder}
        return config.without_none(config.merge(workspace.stored_config(), {key: value for key, value in free.items() if value}))

    def _forecast(self, spec: config.Config, measure: bool, board: StrPath | None = None) -> Plan:
        config.write(path := self._workspace.folder / "forecast.yaml", spec)
        options = {"epsilon": spec["privacy"]["epsilon"], "measure": measure, "state": self._state, "device": self.device,
                   "board": "none" if board is None else Path(board).expanduser().absolute()}
        return Plan.from_json(json.loads(self._call("plan", path, *flags(options))))

    def _run(self, spec: config.Config, folder: Path) -> None:
        """Carries out, resumes or confirms the run. The program compares pixels, labels and units with its own, in any order."""
        args = [*flags({"out": self._workspace.run, "data": folder, "page": "off", "device": self.device}), *self._site]
        finished, begun, resumed = self._workspace.complete(), self._workspace.begun(), False
        try:
            if not finished:
                self._call("run", self._workspace.config, *args)
                resumed = begun
                if not self._workspace.complete():
                    warnings.warn(f"{self.name!r} has no score, which needs the data that its run began with", stacklevel=3)
                    return
            if finished or resumed:
                # Of a complete run it reads the images only if the config names another place than it did. --data overrides that place.
                config.write(path := self._workspace.folder / "confirm.yaml", config.merge(spec, {"data": {"folder": secrets.token_hex()}}))
                query("run", path, *args)
        except Error as error:
            if OTHER_IMAGES not in str(error):
                raise
            if not resumed:
                raise self._workspace.changed("data (pixels, labels or groups)") from None
            warnings.warn(f"{self.name!r} has finished with the data that its run began with, which differ from those given now", stacklevel=3)

    def _domains(self) -> list[dict[str, Any]]:
        try:
            return list(query("domain", "show", *self._site))
        except Error as error:
            if "there is no ledger" in str(error):
                return []
            raise

    def _registered(self) -> Budget | None:
        return next((Budget.from_json(domain) for domain in self._domains() if domain["domain"] == self.domain), None)

    def _second_budget(self) -> str | None:
        """Why fit may not register the data domain; None if it may, or need not."""
        private = [domain["domain"] for domain in self._domains() if not domain["public"]]
        if self._named_domain() or not private or self.domain in private:
            return None
        return (f"{self.name!r} would open a new budget beside the data domain {', '.join(map(repr, private))}, and the ledger recognises images "
                f"by equal pixels alone. For the same people's images, pass domain={private[-1]!r}"
                f"{' or whichever is theirs' if len(private) > 1 else ''}. Only for other people's, pass domain={self.name!r}")

    def _register(self, spec: config.Config) -> None:
        if spec["data"].get("public"):  # such a run gets a domain of its own
            return
        known = self._registered()
        if known is None:
            if refusal := self._second_budget():
                raise Refused(refusal)
            run = query("run", self._workspace.config, "--dry-run", "--state", self._state)
            if run.get("refused_for_noise"):  # before the domain gets a budget that is too small
                noise = "the noise exceeds what the images can teach: take a larger ε, more units or fewer classes; plan() says what would help"
                raise Refused(explain([Problem("noise", noise, ("epsilon",))]), ["noise"])
            own = max(self._declared["epsilon"], run["epsilon_budget"])  # a guest may allow more than the host asks for
            epsilon = own if self._domain_epsilon is None else self._domain_epsilon
            query("domain", "register", self.domain, *flags({"epsilon": epsilon, "delta": run["delta"], "unit": run["unit"], "adjacency": run["adjacency"]}), *self._site)
        elif self._domain_epsilon not in (None, known.epsilon):
            raise ValueError(f"the data domain {self.domain!r} has a budget of ε {known.epsilon:g}, which only `dploda domain revise` changes: leave domain_epsilon out")
