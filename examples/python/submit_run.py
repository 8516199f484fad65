"""Submit a run to a cluster over HTTP, wait for it, and open its results.

    python submit_run.py whole.yaml --cluster c1:7400,c2:7400,c3:7400 --identity certs/ana --out results

The API takes a whole config: `dploda run run.yaml --dry-run > whole.yaml` makes one of init's.
--identity is an operator's folder of `dploda certs`. The config's base is a shipped one
(builtin:NAME); one in a folder of your own is uploaded by `dploda submit`.
Given twice, it waits for the first job and fetches that; only --again spends the ε once more.
docs/openapi.yaml describes the requests.
"""

import argparse
import hashlib
import io
import secrets
import tarfile
import tempfile
import time
from pathlib import Path
from typing import Any

import numpy as np
import requests
from requests.adapters import HTTPAdapter


class AnyAddress(HTTPAdapter):
    """TLS that knows a coordinator by the name in its certificate, whatever its address is."""

    def init_poolmanager(self, *args: Any, **kwargs: Any) -> None:
        super().init_poolmanager(*args, server_hostname="coordinator.dploda.internal", **kwargs)


class Cluster:
    def __init__(self, addresses: list[str], identity: Path) -> None:
        self.addresses = addresses
        self.http = requests.Session()
        self.http.trust_env = False  # no proxy, no other authorities
        self.http.mount("https://", AnyAddress())
        self.http.verify = str(identity / "authority.crt")
        self.http.cert = (str(identity / "node.crt"), str(identity / "node.key"))

    def ask(self, method: str, path: str, body: object = None, patience: float = 60) -> requests.Response:
        """Ask whichever coordinator leads. Every request may be made twice."""
        end = time.monotonic() + patience
        while True:
            for address in list(self.addresses):
                try:
                    answer = self.http.request(method, f"https://{address}{path}", json=body, timeout=30)
                except (requests.ConnectionError, requests.Timeout) as error:
                    reason = str(error)
                    continue
                if answer.ok:
                    return answer
                problem = answer.json()
                reason = problem["error"]
                if leader := problem.get("leader"):  # ask there first
                    self.addresses = [leader] + [a for a in self.addresses if a != leader]
                elif answer.status_code < 500:
                    raise SystemExit(f"refused: {reason}")
            if time.monotonic() > end:
                raise SystemExit(f"no coordinator answers: {reason}")
            time.sleep(0.5)

    def submit(self, config: Path, again: bool) -> str:
        """Return the id of the config's job: a new one only if there is none, or with `again`."""
        drawn = secrets.token_hex(16)  # drawn here, so that a retry submits nothing twice
        request: dict[str, object] = {"job": drawn, "kind": "run", "config": config.read_text(encoding="utf-8")}
        if not again:
            request["reuse"] = True
        job: str = self.ask("POST", "/v1/jobs", request).json()["job"]
        print(f"submitted as job {job}" if job == drawn else f"job {job} has this config already; nothing was submitted")
        return job

    def wait(self, job: str) -> None:
        while (now := self.ask("GET", f"/v1/jobs/{job}").json())["state"] != "complete":
            if now["state"] in ("failed", "stopped"):
                raise SystemExit(f"job {job} {now['state']}: {now.get('text', '')}; `dploda start {job}` lets it go on")
            time.sleep(2)

    def fetch(self, job: str, share: Path) -> None:
        """Write the job's share/, whole or not at all. It comes as an archive of each stage."""
        share.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=share.parent) as partial:
            for file in self.ask("GET", f"/v1/jobs/{job}/files").json():
                if not file["path"].endswith(".tar"):
                    continue
                content = self.ask("GET", f"/v1/jobs/{job}/files/{file['path']}").content
                if hashlib.sha256(content).hexdigest() != file["sha256"]:
                    raise SystemExit(f"{file['path']} came damaged")
                with tarfile.open(fileobj=io.BytesIO(content)) as archive:
                    archive.extractall(partial, filter="data")
            (Path(partial) / "share").rename(share)  # fails where another job's files have come meanwhile


def describe(share: Path) -> None:
    if not (share / "samples.npz").exists():
        print(f"the run drew no images; its classifier is {share / 'classifier.safetensors'} (see load_classifier.py)")
        return
    with np.load(share / "samples.npz") as samples:
        print({name: (samples[name].shape, str(samples[name].dtype)) for name in samples.files})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("config", type=Path)
    parser.add_argument("--cluster", required=True, help="HOST:PORT of coordinators, separated by commas")
    parser.add_argument("--identity", type=Path, required=True)
    parser.add_argument("--out", type=Path, default=Path("results"))
    parser.add_argument("--again", action="store_true", help="queue a second job with this config, and spend its ε again")
    options = parser.parse_args()

    share = options.out / "share"
    if share.exists() and any(share.iterdir()):  # one job's statement must not lie beside another's images
        raise SystemExit(f"{share} holds results already: choose another folder with --out")
    cluster = Cluster(options.cluster.split(","), options.identity)
    job = cluster.submit(options.config, options.again)
    cluster.wait(job)
    cluster.fetch(job, share)
    describe(share)


if __name__ == "__main__":
    main()
