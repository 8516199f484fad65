"""Carries out a synthesizer's run as a job of a cluster."""

from collections.abc import Callable
from typing import Any

from dploda import config
from dploda.program import query
from dploda.workspace import Workspace


def jobs_of(workspace: Workspace, site: list[str]) -> list[dict[str, Any]]:
    return [job for job in query("jobs", *site) or [] if job["name"].rpartition(".")[0] == workspace.folder.name]


def has_begun(workspace: Workspace, site: list[str]) -> bool:
    """Whether a job of this synthesizer has been charged, or may be at any moment."""
    charged = {run["run"] for domain in query("domain", "show", *site) for run in domain["runs"] if run["charges"]}
    return any(job["job"] in charged or job["state"] not in ("failed", "stopped") for job in jobs_of(workspace, site))


def run_job(workspace: Workspace, spec: config.Config, site: list[str], call: Callable[..., object]) -> None:
    """Submits the job unless the cluster has it, resumes it if it has stopped, and fetches its share/."""
    prefix = workspace.folder.name
    name = f"{prefix}.{config.fingerprint(spec | {'workers': None})}"
    job = next((job for job in jobs_of(workspace, site) if job["name"] == name), None)
    if job is None:
        if has_begun(workspace, site):
            raise ValueError(f"the cluster has a job for {prefix!r} with other settings: restore them or, to spend more, choose a new name and the same domain=")
        job = query("submit", workspace.config, "--name", name, "--data", spec["data"]["folder"], *site)
    elif job["state"] in ("failed", "stopped"):
        query("start", job["job"], *site)
    call("wait", job["job"], "--out", workspace.run, *site)
