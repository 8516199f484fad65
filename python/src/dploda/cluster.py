"""Carries out a synthesizer's run as a job of a cluster."""

from collections.abc import Callable

from dploda import config
from dploda.program import query
from dploda.workspace import Workspace


def run_job(workspace: Workspace, spec: config.Config, site: list[str], call: Callable[..., object]) -> None:
    """Submits the job unless the cluster has it, resumes it if it has stopped, and fetches its share/."""
    prefix = workspace.folder.name
    name = f"{prefix}.{config.fingerprint(spec | {'workers': None})}"
    jobs = [job for job in query("jobs", *site) or [] if job["name"].rpartition(".")[0] == prefix]
    job = next((job for job in jobs if job["name"] == name), None)
    if job is None:
        charged = {run["run"] for domain in query("domain", "show", *site) for run in domain["runs"] if run["charges"]}
        if any(other["job"] in charged or other["state"] not in ("failed", "stopped") for other in jobs):
            raise ValueError(f"the cluster has a job for {prefix!r} with other settings: restore them or, to spend more, choose a new name and the same domain=")
        job = query("submit", workspace.config, "--name", name, "--data", spec["data"]["folder"], *site)
    elif job["state"] in ("failed", "stopped"):
        query("start", job["job"], *site)
    call("wait", job["job"], "--out", workspace.run, *site)
