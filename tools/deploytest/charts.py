"""Runs the commands of deploy/README.md on a real kubelet.

    charts.py FOLDER PROGRAM RELEASED [PART...]

FOLDER is new, and keeps the node's logs. PROGRAM is the checkout's dploda. RELEASED is a checkout of release 0.11.0
with its program as RELEASED/dploda. node.sh says what else is needed.
"""

import filecmp
import json
import os
import shutil
import sys
import traceback
import urllib.parse
from pathlib import Path
from typing import Any

from cluster import ROOT, Cluster, readme, say, until

SMALL = {"requests": {"cpu": "10m", "memory": "64Mi"}}
# What both versions of the chart take.
SITE: dict[str, Any] = {
    "image": {"tag": "latest", "pullPolicy": "Never"},
    "data": {"className": "standard"},
    "coordinators": {"apart": False, "resources": SMALL},
    "workers": {"threads": 1, "resources": SMALL},
}
PATIENT = {"electionTimeout": "4s"}  # for a busy machine
MONITORING = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "monitoring"}}}
# Keys that shorten the jobs.
SHORTER = [{"name": "DPLODA_SAMPLE_IMAGES", "value": "20"}, {"name": "DPLODA_EVALUATE_EPOCHS", "value": "1"}]

# A run on images that are drawn by code. It is long enough for all that happens to it.
CONFIG = """\
name: scaled
data: {kind: drawn-private, public: true, train_images: 300, test_images: 60, nominal_size: 300, seed: 11}
base: base
adapter: {rank: 1}
finetune: {batch: 16, steps: STEPS, clip: 1e-3, learning_rate: 0.01}
sample: {images: 20, sampler: ddim, steps: 2, guidance: 0}
evaluate: {epochs: 1, batch: 16}
checkpoint_every: 50
"""
STEPS = 600
TINY_BASE = ROOT / "cmd/dploda/testdata/base"


def write_site(c: Cluster, **more: dict[str, Any]) -> None:
    values = {key: SITE.get(key, {}) | more.get(key, {}) for key in SITE | more}
    (c.work / "site.yaml").write_text(json.dumps(values))


def restrict(c: Cluster, namespace: str = "dploda") -> None:
    c.run(f"kubectl get namespace {namespace} || kubectl create namespace {namespace}")
    c.run(f"kubectl label --overwrite namespace {namespace} pod-security.kubernetes.io/enforce=restricted")


def make_work_claim(c: Cluster) -> None:
    spec = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "work"}, "spec": spec}
    c.run(f"echo '{json.dumps(claim)}' | kubectl -n dploda create -f -")


def install(c: Cluster) -> None:
    c.follow("helm install dploda deploy/helm -n dploda --create-namespace")
    c.await_whole()


def install_anew(c: Cluster) -> None:
    restrict(c)
    make_work_claim(c)
    write_site(c, coordinators=PATIENT, operator={"claim": "work", "env": SHORTER}, metrics={"from": [MONITORING]})
    install(c)


def ledger(c: Cluster) -> str:
    return c.dploda("domain show earlier --json")


def run_locally(c: Cluster, steps: int) -> Path:
    """Writes run.yaml, and returns the share that it gives on one machine."""
    shutil.copytree(TINY_BASE, c.work / "base", dirs_exist_ok=True)
    (c.work / "run.yaml").write_text(CONFIG.replace("STEPS", str(steps)))
    c.run(f"dploda run run.yaml --test-seed 1 --page off --out local{steps} --state state{steps}")
    return c.work / f"local{steps}/share"


def private_job(c: Cluster) -> None:
    """From an empty volume to a share whose statement the ledger confirms."""
    drawn = run_locally(c, 2)
    c.run(f"dploda sample --run {drawn} --n 1500 --out drawn && mkdir pictures && cp -r drawn/images/{{ring,square}} pictures/")
    c.follow("tar -C pictures")
    flags = "--nominal-size 300 --size 16 --encoder none"
    c.follow("helm install first", "--nominal-size 5000", flags)
    assert "is complete" in c.follow("kubectl -n dploda logs -f")
    c.follow("kubectl -n dploda exec dploda-operator-0 -- share first")
    assert (c.work / "first/share/samples.npz").exists()
    c.dploda("ledger export --out ledger.export")
    c.dploda("ledger verify first/share/privacy.json --ledger ledger.export")
    assert "leads" in c.follow("kubectl -n dploda exec dploda-operator-0 -- dploda status")


def start_prometheus(c: Cluster) -> None:
    """Prometheus runs on the node, where no policy applies. So pods try the policy."""
    c.run("setsid prometheus --config.file deploy/prometheus/kubernetes.yaml --web.listen-address 127.0.0.1:9090 >prometheus.log 2>&1 & echo $! >prometheus.pid")
    address = c.pods("coordinator")["dploda-coordinator-0"]["status"]["podIP"]
    c.run("kubectl create namespace monitoring")
    for namespace in ("monitoring", "default"):
        until(f"{namespace} can have pods", lambda: c.run(f"kubectl -n {namespace} run client --image busybox:1.37 -- sleep inf"))
        c.run(f"kubectl -n {namespace} wait --for condition=Ready --timeout 5m pod/client")
    scrape = f"exec client -- wget -qO- http://{address}:7403/metrics"
    until("the namespace monitoring gets metrics", lambda: "dploda_work_waiting" in c.run(f"timeout 10 kubectl -n monitoring {scrape}"))
    assert "dploda_" not in c.run(f"timeout 5 kubectl -n default {scrape}", check=False)
    c.run("kubectl delete pods -A -l run=client --now")


def workers_wanted(c: Cluster) -> int:
    """Asks Prometheus what the chart tells KEDA to ask."""
    chart = c.run("helm template dploda deploy/helm -f site.yaml --set workers.autoscale.prometheus=http://prometheus")
    query = json.loads(chart.split(" query: ")[1].splitlines()[0])
    answer = c.run(f"curl -fsS --noproxy '*' 'http://127.0.0.1:9090/api/v1/query?query={urllib.parse.quote(query)}'")
    results = json.loads(answer)["data"]["result"]
    return int(results[0]["value"][1]) if results else -1


def steps_done(c: Cluster) -> int:
    job = c.status()["job"]
    return int(job["done"]) if job and job["total"] == STEPS else 0


def await_step(c: Cluster) -> None:
    before = steps_done(c)
    until(f"the job goes on after step {before}", lambda: steps_done(c) > before)


def scaled_job(c: Cluster) -> None:
    """From no worker to eight and back, an eviction and a killed leader leave the bytes of a local run."""
    local = run_locally(c, STEPS)
    c.run("tar -c base | kubectl -n dploda exec -i dploda-operator-0 -- tar -x")
    c.scale(0)
    until("no work waits", lambda: workers_wanted(c) == 0 and not c.pods("worker"))
    c.run("helm install scaled deploy/job -n dploda --set-file config=run.yaml --set submit='--test-seed 1'")
    until("work waits", lambda: workers_wanted(c) == 8)
    c.scale(8)
    until("eight workers compute", lambda: c.ready_workers() == 8 and steps_done(c) > 0)
    first = c.pods("worker")["dploda-worker-0"]

    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "dploda-worker-1"}}
    c.run(f"echo '{json.dumps(eviction)}' | kubectl create --raw /api/v1/namespaces/dploda/pods/dploda-worker-1/eviction -f -")
    c.scale(2)
    await_step(c)
    same = c.pods("worker")["dploda-worker-0"]
    assert same["metadata"]["uid"] == first["metadata"]["uid"] and same["status"]["containerStatuses"][0]["restartCount"] == 0
    c.scale(0)
    until("all workers are gone", lambda: not c.pods("worker"))
    until("the job waits", lambda: 0 < steps_done(c) < STEPS)
    assert c.status()["reserve"]["lost"] == 0, "workers that left have cost budget"

    c.run("kubectl -n dploda delete pod -l job-name=scaled")  # its successor must not submit a second job
    c.scale(2)
    await_step(c)
    leader = c.leader()
    container = c.pods("coordinator")[leader]["status"]["containerStatuses"][0]["containerID"].split("/")[-1]
    say(f"killing {leader} at step {steps_done(c)}")
    c.run(f"ctr -n k8s.io tasks kill --signal KILL {container}")
    c.run("kubectl -n dploda wait --for condition=Complete --timeout 20m job/scaled")
    c.follow("kubectl -n dploda exec dploda-operator-0 -- share first", "first", "scaled")
    for name in ("adapter.safetensors", "diffusion_pytorch_model.safetensors", "samples.npz"):
        assert filecmp.cmp(local / name, c.work / "scaled/share" / name, shallow=False), name
    assert [job["name"] for job in c.status()["jobs"]].count("scaled") == 1
    assert "[redacted]" not in c.run(f"kubectl -n dploda logs {leader}")
    until("no work waits", lambda: workers_wanted(c) == 0)


def no_second_ledger(c: Cluster) -> None:
    """A rollback, a lost volume, new certificates and a reinstallation keep the ledger. Without it, the cluster waits."""
    spent = ledger(c)
    c.scale(2)
    c.run("helm upgrade dploda deploy/helm -n dploda -f site.yaml --set operator.labels.a=b --set workers.labels.a=b --wait")
    c.run("helm rollback dploda 1 -n dploda --wait")
    assert len(c.pods("worker")) == 2, "Helm has changed the number of workers"
    c.scale(1)
    before = {replica["id"] for replica in c.status()["replicas"]}
    c.follow("kubectl -n dploda delete pvc/")
    until("a new replica has joined", lambda: {replica["id"] for replica in c.status()["replicas"]} - before)
    c.await_whole()
    assert ledger(c) == spent

    c.run("kubectl -n dploda delete secret dploda-pool dploda-operator dploda-coordinator-{0,1,2}")
    c.follow("kubectl -n dploda delete job")
    c.follow("helm upgrade dploda deploy/helm -n dploda -f site.yaml --wait --wait-for-jobs")
    c.follow("kubectl -n dploda rollout restart")
    c.run("kubectl -n dploda rollout status statefulset --timeout 10m")
    until("the worker is back", lambda: c.ready_workers() == 1)

    c.follow("helm uninstall")
    install(c)
    assert ledger(c) == spent

    c.follow("helm uninstall")
    c.run("kubectl -n dploda delete pvc state-dploda-coordinator-{0,1,2}")
    c.run("helm install dploda deploy/helm -n dploda -f site.yaml")
    c.run("kubectl -n dploda wait --for condition=Complete --timeout 5m job -l app.kubernetes.io/component=setup")
    for n in range(3):
        ask = f"status --cluster dploda-coordinator-{n}.dploda-coordinator:7400"
        until(f"coordinator {n} says that it has no ledger", lambda: "has no ledger" in c.dploda(ask, check=False))


def fresh(c: Cluster, _: Path) -> None:
    install_anew(c)
    private_job(c)


def scaling(c: Cluster, _: Path) -> None:
    install_anew(c)
    start_prometheus(c)
    scaled_job(c)
    c.run("kill $(cat prometheus.pid)")


def one_ledger(c: Cluster, _: Path) -> None:
    install_anew(c)
    c.dploda("domain register earlier --epsilon 3 --delta 1e-5")
    no_second_ledger(c)


def trial(c: Cluster, _: Path) -> None:
    restrict(c, "dploda-trial")
    c.follow("helm install dploda deploy/helm -n dploda-trial")
    (c.work / "demo.yaml").write_text(CONFIG.replace("STEPS", "2").replace("base: base", "base: builtin:small"))
    c.follow("helm install demo", "internal/command/demo/", "")
    c.follow("kubectl -n dploda-trial exec")
    assert (c.work / "demo/share/samples.npz").exists()
    c.follow("kubectl delete namespace dploda-trial")


def make_identities(c: Cluster) -> None:
    shutil.rmtree(c.work / "identities", ignore_errors=True)
    c.follow("dploda certs init identities")
    c.follow("kubectl create namespace")
    c.follow("for n in 0 1 2; do kubectl -n dploda create secret")
    restrict(c)


def own_authority(c: Cluster, _: Path) -> None:
    write_site(c, coordinators=PATIENT)
    make_identities(c)
    c.follow("kubectl -n dploda create secret generic dploda-operator")
    c.follow("helm install dploda deploy/helm -n dploda -f")
    form = readme("kubectl -n dploda exec dploda-operator-0 -- dploda cluster form")
    until("the cluster is formed", lambda: c.run(form))
    c.await_whole()
    until("a worker has joined", lambda: c.ready_workers() == 1)
    assert "formed already" in c.run(form, check=False)


def prepare_released(c: Cluster) -> None:
    """Makes what the README of release 0.11.0 asks for, beside one worker."""
    make_identities(c)
    c.run("dploda certs issue identities --role worker --name dploda-worker-0")
    c.run("kubectl -n dploda create secret generic dploda-worker-0 --from-file=identities/dploda-worker-0")


def as_released(c: Cluster, released: Path, arguments: str) -> str:
    """Runs that release's program on the node, which no policy keeps from the coordinators."""
    addresses = ",".join(pod["status"].get("podIP", "127.0.0.1") + ":7400" for pod in c.pods("coordinator").values())
    return c.run(f"{released}/dploda {arguments} --cluster {addresses} --identity identities/operator")


def register_released(c: Cluster, released: Path) -> None:
    until("a domain is registered", lambda: as_released(c, released, "domain register earlier --epsilon 3 --delta 1e-5"))


def fill_released(c: Cluster) -> None:
    """That release is unready while the images' volume is empty."""
    c.run("kubectl -n dploda wait --for jsonpath={.status.phase}=Bound --timeout 5m pvc/dploda-data")
    volume = c.run("kubectl -n dploda get pvc dploda-data -o jsonpath={.spec.volumeName}")
    (c.node / "volumes" / volume.removeprefix("volume-") / "placeholder").touch()


def upgrade(c: Cluster, released: Path) -> None:
    """From the chart of release 0.11.0, back to it, and forth again."""
    prepare_released(c)
    write_site(c, image={"tag": "released"}, workers={"count": 1})
    c.run(f"helm install dploda {released}/deploy/helm -n dploda -f site.yaml --set firstStart=true")
    fill_released(c)
    register_released(c, released)
    c.run(f"helm upgrade dploda {released}/deploy/helm -n dploda -f site.yaml --wait --timeout 10m")

    write_site(c, coordinators=PATIENT)
    command = readme("helm upgrade dploda deploy/helm -n dploda -f site.yaml --wait --timeout")
    assert "dploda-operator is missing" in c.run(command, check=False)
    c.follow("kubectl -n dploda create secret generic dploda-operator")
    assert "second ledger" in c.run(command, check=False)
    c.follow("kubectl -n dploda delete secret -l")
    c.follow(command)
    c.await_whole()
    assert "earlier" in c.dploda("domain show earlier")
    assert "Rollback was a success" not in c.run("helm rollback dploda 1 -n dploda", check=False)

    c.run("helm rollback dploda 2 -n dploda --wait --timeout 10m")
    until("the old worker is back", lambda: '"dploda-worker-0"' in as_released(c, released, "status --json"))
    c.follow(command)
    c.await_whole()
    (c.work / "short.yaml").write_text(CONFIG.replace("STEPS", "2").replace("base: base", "base: builtin:small"))
    c.run("helm install later deploy/job -n dploda --set-file config=short.yaml --wait --wait-for-jobs --timeout 10m")
    assert "earlier" in c.dploda("domain show earlier")


def kustomize(c: Cluster, released: Path) -> None:
    """From the plain manifests of release 0.11.0 to the rendered chart."""
    prepare_released(c)
    c.run(f"kubectl kustomize {released}/deploy/kubernetes/trial | sed s/dploda:latest/dploda:released/ | kubectl apply -f -")
    fill_released(c)
    register_released(c, released)
    c.follow("kubectl -n dploda create secret generic dploda-operator")
    c.follow("helm template", "site.yaml", "deploy/helm/trial.yaml")
    c.run("kubectl -n dploda rollout status statefulset --timeout 10m")
    c.await_whole(1)
    assert "earlier" in c.dploda("domain show earlier")
    assert "--init" not in str(c.pods("coordinator")["dploda-coordinator-0"]["spec"])


PARTS = {part.__name__: part for part in (trial, fresh, scaling, one_ledger, own_authority, upgrade, kustomize)}


def main() -> None:
    folder, program, released = (Path(argument).resolve() for argument in sys.argv[1:4])
    (folder / "bin").mkdir(parents=True)
    (folder / "bin/dploda").symlink_to(program)
    os.environ["PATH"] = f"{folder}/bin:{os.environ['PATH']}"
    os.environ["XDG_STATE_HOME"] = str(folder / "state")
    failed = []
    with Cluster(folder) as c:
        c.load("dploda:latest", program)
        c.load("dploda:released", released / "dploda")
        for name in sys.argv[4:] or PARTS:
            say(f"== {name}")
            try:
                PARTS[name](c, released)
            except AssertionError, RuntimeError:
                traceback.print_exc()
                c.describe()
                failed.append(name)
            c.run("kubectl delete namespace dploda --ignore-not-found")
    if failed:
        sys.exit(f"FAILED: {' '.join(failed)}")
    say("ok")


if __name__ == "__main__":
    main()
