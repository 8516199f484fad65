"""PyTorch's side of cmd/gpucheck, which starts it and gives it lines of JSON.

Needs torch alone. Everything is in bfloat16, and every step is replayed as one CUDA graph,
which is the fastest way; the work itself is torch_peer's and torch_compiled's.
"""

import json
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

import torch
import torch_compiled as compiled
import torch_peer as peer
import torch_unet

DEVICE = "cuda" if torch.cuda.is_available() else "cpu"
LAYOUT = "channels_last"

Step = Callable[[], object]
Task = dict[str, Any]


def rate(step: Step, images: float, seconds: float) -> float:
    """Images a second of the median step."""
    times: list[float] = []
    start = time.perf_counter()
    while not times or time.perf_counter() - start < seconds:
        begin = time.perf_counter()
        step()
        if DEVICE == "cuda":
            torch.cuda.synchronize()
        times.append(time.perf_counter() - begin)
    return images / statistics.median(times)


def graphed(step: Step) -> Step:
    """Compiles and warms up a step, and captures it, so that Python launches no kernels."""
    if DEVICE != "cuda":
        step()
        return step
    torch.cuda.synchronize()
    stream, graph = torch.cuda.Stream(), torch.cuda.CUDAGraph()
    with torch.cuda.stream(stream):
        for _ in range(3):
            step()
    with torch.cuda.graph(graph, stream=stream):
        step()
    return lambda _holds_the_weights=step: graph.replay()  # type: ignore[misc]


def eager_finetune(config: Task, examples: int, copies: int, rank: int) -> Step:
    peer.AT_A_TIME = examples
    return peer.finetune(config, examples, copies, rank, "bmm", LAYOUT)


def ways(task: Task) -> Iterator[tuple[str, Callable[[], Step], float]]:
    """The ways of a work: a name, how to prepare a step, and the images of one."""
    config, images, rank = task["config"], task["images"], task["rank"]
    if task["work"] == "finetune":
        examples = max(1, images // task["copies"])
        for name, finetune in ("compiled", compiled.finetune), ("eager", eager_finetune):
            yield name, partial(finetune, config, examples, task["copies"], rank), examples
        return
    evaluate = partial(peer.evaluate, config, images, rank, LAYOUT)
    yield "compiled", partial(evaluate, compiled.compile_blocks), images / task["evaluations"]
    yield "eager", evaluate, images / task["evaluations"]


def prepared(task: Task) -> tuple[dict[str, tuple[Step, float]], dict[str, object]]:
    """The step and images of each way that works, and why the others do not."""
    steps: dict[str, tuple[Step, float]] = {}
    failed: dict[str, object] = {}
    for name, prepare, images in ways(task):
        try:
            with torch.device(DEVICE):
                step = prepare()
            steps[name] = graphed(step), images
        except Exception as e:  # too little memory, or a way that does not work there
            failed[name] = f"{type(e).__name__}: {e}"[:300]
    return steps, failed


def main() -> None:
    torch.backends.cudnn.benchmark = True
    torch.set_default_dtype(torch.bfloat16)
    peer.UNet2DModel = torch_unet.UNet
    steps: dict[str, tuple[Step, float]] = {}
    print(json.dumps({"torch": torch.__version__, "cuda": DEVICE == "cuda"}), flush=True)
    for line in sys.stdin:
        task = json.loads(line)
        if "config" in task:
            steps.clear()
            steps, answer = prepared(task)
        else:
            answer = {name: rate(step, images, task["seconds"] / len(steps)) for name, (step, images) in steps.items()}
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
