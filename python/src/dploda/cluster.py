"""Carries out a synthesizer's run as a job of a cluster."""

from collections.abc import Callable
from typing import Any

from dploda import config
from dploda.program import query
from dploda.workspace import Workspace


def jobs_of(workspace: Workspace, site: list[str]) -> list[dict[str, Any]]:
    return [job for job in query("jobs", *site) or [] if job["name"].rpartition(".")[0] == workspace.folder.name]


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
