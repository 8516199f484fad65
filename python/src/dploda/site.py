"""One site of a joint run, on top of the commands `dploda sites`."""

import json
import re
import sys
from collections.abc import Callable, Iterable, Mapping
from contextlib import closing
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from dploda import config
from dploda.problems import Problem
from dploda.program import Refused, execute, flags, query
from dploda.progress import Progress
from dploda.regions import Regions
from dploda.results import Agreement, Plan
from dploda.sampler import Samples
from dploda.synthesizer import Synthesizer

# The config's sections in which sites may differ, and the keys that reach the program as flags. The host sets all others.
OWN_SECTIONS = ("data", "score", "evaluate", "workers", "checkpoint_every")
OWN_KEYS = ("privacy.domain", "base", "guide.encoder")
USUAL_DELTA = 1e-5  # the most that a guest approves without stating its own


def mappings(names: Mapping[Any, Any], column: str = "") -> list[str]:
    """Writes renamings as the program takes them: [COLUMN:]OWN=JOINT."""
    return [text for own, joint in names.items()
            for text in (mappings(joint, f"{own}:") if isinstance(joint, Mapping) else [f"{column}{own}={joint}"])]


class Site(Synthesizer):
    """A synthesizer that learns together with other sites, while its images stay here.

    One site calls host and the others join. Each compares the agreement's code with the others, and calls approve and fit.

    Args:
        name: of this site's run and data domain. The host's also names the joint run, so the other sites see it.
        site: this site's name, which the others see.
        epsilon, delta: at the host, those of the run. Elsewhere the most that this site approves; delta is 1e-5
            unless it is given. epsilon is the budget of a new data domain too, unless domain_epsilon states one.
        nominal_size, class_names: this site's own. The other sites see them.
        **keys: as for Synthesizer, without a cluster. Only the host may set keys that decide the model.
    """

    def __init__(self, name: str, *, site: str, epsilon: float, nominal_size: int, class_names: Iterable[Any] | None, **keys: Any) -> None:
        if keys.get("cluster") is not None:
            raise TypeError("a site that is a cluster takes part by `dploda sites` and `dploda submit`: leave cluster= out")
        super().__init__(name, epsilon=epsilon, nominal_size=nominal_size, class_names=class_names, **keys)
        self.site = site

    def host(self, images: Any, labels: Any = None, groups: Any = None, *, sites: int, relay: str, trusted: int | None = None,
             invite: Callable[[str], object] | None = None, names: Mapping[Any, Any] | None = None, **options: Any) -> Agreement:
        """Proposes a joint run, and waits until the other sites have joined. It spends nothing.

        Args:
            sites: how many take part, this one among them.
            relay: the URL at which all reach `dploda relay`, with the login that it prints.
            trusted: how many must add their part of the noise and keep it secret; by default all but one.
            invite: is called with the invitation, which only the other sites may get. By default it goes into a file.
            names: what the joint run calls some of this site's classes, kinds, labels or values, as {"tumor": "tumour"}
                or, for one label, {"sex": {"M": "male"}}. A name that is mapped onto itself stays apart from similar ones.
            images, labels, groups, **options: as for Synthesizer.fit.
        """
        settings = self._joint_keys()
        if removed := [key for key, value in settings.items() if value is None]:
            raise TypeError(f'a joint run cannot remove the config key {removed[0]}; method="loda" leaves out the mixture and the guide')
        terms = {"sites": sites, "relay": relay, "trusted": trusted,
                 "set": [f"{key}={value if isinstance(value, str) else json.dumps(value)}" for key, value in settings.items()]}
        return self._propose("host", terms, "", invite or self._store_invitation, names, (images, labels, groups), options)

    def join(self, images: Any, labels: Any = None, groups: Any = None, *, invitation: str, relay: str | None = None,
             names: Mapping[Any, Any] | None = None, **options: Any) -> Agreement:
        """Answers a host's invitation, and waits until all sites have. It spends nothing, and approves nothing.

        relay is for a site that reaches it by another URL than the host's. The rest is as for host, which decides size and method.
        """
        if settings := self._joint_keys():
            raise TypeError(f"the host decides {', '.join(settings)}: leave that out of Site(...)")
        return self._propose("join", {"relay": relay, "epsilon": None, "delta": None}, invitation, lambda _: None, names, (images, labels, groups), options)

    def agreement(self) -> Agreement:
        """What host or join returned, also in another process."""
        spec, args = self._proposed(), ["sites", "approve", str(self._workspace.config), *self._site]
        return Agreement.from_json(query(*args), spec, execute(args, lambda line: None).partition("\n\n")[0])

    def rename(self, names: Mapping[Any, Any]) -> Agreement:
        """Renames or joins names of the joint run, in the form of host's names. Every site does the same before fit,
        and then approves the new code."""
        with self._workspace.open():
            draft = self._workspace.folder / "renaming.yaml"
            # The program edits YAML, and finds a section by its line.
            draft.write_text("".join(f"{key}: {json.dumps(value, ensure_ascii=False)}\n" for key, value in self._proposed().items()), encoding="utf-8")
            try:
                execute(["sites", "rename", *self._site, "--", draft, *mappings(names)], lambda line: None)
                config.write(self._workspace.config, config.read(draft))
            finally:
                draft.unlink()
        return self.agreement()

    def approve(self, code: str) -> Agreement:
        """Approves the agreement if it has this code. Hear the code from each other site, by telephone or signed mail:
        this site's own proves nothing."""
        with self._workspace.open():
            spec, offered = self._proposed(), self.agreement()
            hosts = offered.sites[0] == self.site
            for name in "epsilon", "delta":
                if (most := self._declared[name] or (None if hosts else USUAL_DELTA)) and getattr(offered, name) > most:
                    raise Refused(f"the joint run has {name} {getattr(offered, name):g}, and this site allows {most:g}. Nothing is approved")
            self._register(spec)
            # The program cannot edit JSON. It checks the code against this draft, which counts only once it has.
            spec["sites"]["approved"] = offered.code
            config.write(draft := self._workspace.folder / "approval.yaml", spec)
            try:
                query("sites", "approve", draft, code, *self._site)
                draft.replace(self._workspace.config)
            finally:
                draft.unlink(missing_ok=True)
        return self.agreement()

    def fit(self, images: Any, labels: Any = None, groups: Any = None, **options: Any) -> Site:
        """Trains together with the other sites, and waits for them. It spends epsilon, and resumes like Synthesizer.fit.

        Pass the images, labels, groups, masks and boxes as to host or join. Their other options are remembered.
        """
        if not self._proposed()["sites"].get("approved"):
            raise Refused(f"{self.name!r} has not approved the joint run: compare agreement().code with the other sites, and call approve")
        super().fit(images, labels, groups, **self._workspace.recorded()["proposal"]["options"] | options)
        return self

    def plan(self, images: Any = None, labels: Any = None, groups: Any = None, **options: Any) -> Plan:
        """Without images, forecasts the joint run once it is proposed. With images, a run of this site alone."""
        if images is None and self._workspace.config.exists():
            self._spec = self._proposed()
        return super().plan(images, labels, groups, **options)

    def continue_without(self, *sites: str) -> None:
        """Approves that the run goes on without these sites; with all others, this one goes on alone.

        Every remaining site does the same, and calls fit again. From then on, those sites cannot come back.
        """
        with self._workspace.open():
            spec = self._proposed()
            left_out = {*sites, *spec["sites"].get("without", [])}
            # The program cannot edit JSON. It checks the names against this draft, which counts only once it has.
            spec["sites"]["without"] = [site["name"] for site in spec["sites"]["roster"] if site["name"] in left_out - {self.site}]
            config.write(draft := self._workspace.folder / "roster.yaml", spec)
            try:
                query("sites", "continue", draft, "--without", ",".join(sites), *self._site)
                draft.replace(self._workspace.config)
            finally:
                draft.unlink(missing_ok=True)

    def withdraw(self) -> None:
        """Leaves the run for good, and tells the other sites. fit then gives the model that was released until now."""
        self._proposed()
        with self._workspace.open():
            query("sites", "withdraw", self._workspace.config, *self._site)

    def _joint_keys(self) -> dict[str, Any]:
        return {key: value for key, value in config.flat(self._keys).items() if key not in OWN_KEYS and key.partition(".")[0] not in OWN_SECTIONS}

    def _settings(self) -> dict[str, Any]:
        return super()._settings() | {"site": self.site}

    def _proposed(self) -> config.Config:
        if not self._workspace.config.exists():
            raise Refused(f"{self.name!r} has no joint run in the state folder {self._state}: call host or join")
        if "sites" not in (spec := self._workspace.stored_config()):
            raise Refused(f"{self.name!r} is a run of one site: choose a new name")
        return spec

    def _begun(self) -> bool:
        """The config is fixed from the approval on."""
        return self._workspace.config.exists() and "approved" in self._proposed()["sites"]

    def _labels(self, samples: Samples) -> NDArray[Any]:
        """An index would not be one into this site's class_names."""
        names: NDArray[np.str_] = np.array(samples.class_names)
        return names[samples.labels]

    def _store_invitation(self, invitation: str) -> None:
        (path := self._workspace.folder / "invitation.txt").write_text(invitation + "\n", encoding="utf-8")
        print(f"give the other sites, and nobody else, the invitation in {path}", file=sys.stderr)

    def _propose(self, role: str, terms: dict[str, Any], invitation: str, invite: Callable[[str], object], names: Mapping[Any, Any] | None,
                 examples: tuple[Any, Any, Any], options: dict[str, Any]) -> Agreement:
        own_score = any(key.partition(".")[0] == "score" or key == "evaluate.classifiers" for key in config.flat(self._keys))
        terms |= {"site": self.site, "map": mappings(names or {})}
        regions = Regions(options.pop("masks", None), options.pop("boxes", None), options.get("kinds"))
        recorded = terms | {"relay": terms["relay"] and re.sub(r"//[^/]*@", "//", terms["relay"])}  # without the login
        proposal = config.plain({"terms": recorded, "invitation": config.fingerprint(invitation), "options": options})
        options.pop("kinds", None)

        def draft(folder: Path, of_init: dict[str, Any], out: Path, warn: Callable[[Problem], object]) -> str:
            def show(line: str) -> None:
                if line.startswith('{"event":"invitation"'):
                    invite(json.loads(line)["text"])
                else:
                    progress.show(line)

            with closing(Progress(self._progress)) as progress:
                execute(["sites", role, folder, *flags(of_init | terms | {"own_score": own_score}), "--out", out, "--force", "--json", *self._site],
                        show, self._show_private, warn, DPLODA_INVITATION=invitation)
            return out.with_suffix(".private.txt").read_text(encoding="utf-8")

        with self._workspace.open():
            if self._begun():
                self._workspace.refuse_changes(self._settings() | {"proposal": proposal})
            else:
                data = self._stage(*examples, options.pop("image_column", None), options, regions=regions)
                self._workspace.config.unlink(missing_ok=True)  # an earlier proposal must not pass for this one
                request = self._settings() | {"options": data.options, "cluster": False, "proposal": proposal}
                config.write(self._workspace.config, self._begin(data, request, draft))
        return self.agreement()
