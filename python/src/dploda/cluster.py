"""Jobs of a cluster: a synthesizer's run, sampling and retraining."""

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from dploda import config, keywords
from dploda.program import StrPath, flags, query
from dploda.progress import call as call_with_progress
from dploda.sampler import Proportions, Sampler, Samples
from dploda.share import HUB_BASE
from dploda.workspace import Workspace


class Cluster:
    """Samples and retrains on a cluster's workers, at no cost in privacy.

    The model is job=, a complete job's name or id, or share=, any share/ folder. An interrupted call
    leaves its job running, and the same call waits for it again.

    Args:
        address, identity: a coordinator's HOST:PORT, and the folder of the operator's certificate.
            They default to $DPLODA_CLUSTER and $DPLODA_IDENTITY.
        progress: whether to show progress bars.
    """

    def __init__(self, address: str | None = None, identity: StrPath | None = None, progress: bool = True) -> None:
        self._site = {"cluster": address or "", "identity": identity and str(Path(identity).expanduser().absolute())}
        self._progress = progress

    def sample(self, n: int | None = None, *, job: str | None = None, share: StrPath | None = None, fresh: bool = False, seed: int | None = None,
               proportions: Proportions | None = None, counts: Mapping[Any, int] | None = None, where: Mapping[Any, Any] | None = None,
               **options: Any) -> Samples:
        """Returns the images that `dploda sample` draws; options are its flags. See Synthesizer.sample."""
        run, source = self._source(job, share)
        return Sampler(run, self._progress).draw(n, fresh, seed, proportions, counts, where, source | options)

    def retrain(self, out: StrPath, *, job: str | None = None, share: StrPath | None = None, n: int | None = None, epochs: int | None = None,
                **options: Any) -> dict[str, Any]:
        """Writes out/retrained.safetensors as `dploda retrain` does, and returns its summary."""
        run, source = self._source(job, share)
        given = source | keywords.as_flags(options, reserved=("run",)) | {"run": run, "out": Path(out).expanduser(), "n": n, "epochs": epochs}
        return dict(json.loads(call_with_progress(["retrain", *flags(given)], self._progress)))

    def _source(self, job: str | None, share: StrPath | None) -> tuple[Path | None, dict[str, Any]]:
        if (job is None) == (share is None):
            raise TypeError("pass either job= or share=")
        if share is None:
            return None, self._site | {"job": job}
        folder = Path(share).expanduser()
        return folder, self._site | {"base": (folder / HUB_BASE).read_text(encoding="utf-8") if (folder / HUB_BASE).exists() else None}


def jobs_of(workspace: Workspace, site: list[str]) -> list[dict[str, Any]]:
    return [job for job in query("jobs", *site) or [] if job["kind"] == "run" and job["name"].rpartition(".")[0] == workspace.folder.name]


def job_name(workspace: Workspace, spec: config.Config) -> str:
    return f"{workspace.folder.name}.{config.fingerprint(spec | {'workers': None})}"


def begun_jobs(workspace: Workspace, site: list[str]) -> list[str]:
    """The names of this synthesizer's jobs that have been charged, or may be at any moment."""
    charged = {run["run"] for domain in query("domain", "show", *site) for run in domain["runs"] if run["charges"]}
    return [job["name"] for job in jobs_of(workspace, site) if job["job"] in charged or job["state"] not in ("failed", "stopped")]


def run_job(workspace: Workspace, spec: config.Config, site: list[str], call: Callable[..., object]) -> None:
    """Submits the job unless the cluster has it, resumes it if it has stopped, and fetches its share/."""
    prefix, name = workspace.folder.name, job_name(workspace, spec)
    job = next((job for job in jobs_of(workspace, site) if job["name"] == name), None)
    if job is None:
        if begun_jobs(workspace, site):
            raise ValueError(f"the cluster has a job for {prefix!r} with other settings: restore them or, to spend more, choose a new name and the same domain=")
        job = query("submit", workspace.config, "--name", name, "--data", spec["data"]["folder"], *site)
    elif job["state"] in ("failed", "stopped"):
        query("start", job["job"], *site)
    call("wait", job["job"], "--out", workspace.run, *site)
