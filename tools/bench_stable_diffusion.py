"""Compares the private step of Stable Diffusion 1.5 at 256 pixels in dploda and in PyTorch, on this machine's processor.

    python tools/bench_stable_diffusion.py [--target conv|attention] [--threads N]   # from the repository's root

needs Go, tools/requirements-bench.txt and 10 GB of memory. Weights are random, adapters have rank 4, and all is float32.
A step computes each example's gradient, clips it and adds it up. The peers are PEFT's LoRA under Opacus, and
cmd/gpucheck/torch_peer.py's LoDA in both layouts. Each side runs alone, and is timed after a first step.
"""

import argparse
import gc
import json
import re
import subprocess
import sys
import time
import warnings
from collections.abc import Callable
from pathlib import Path
from typing import Any

import peft
import torch
from diffusers import UNet2DConditionModel
from opacus import GradSampleModule
from torch import nn

sys.path.append(str(Path(__file__).parents[1] / "cmd" / "gpucheck"))

import torch_peer as peer  # noqa: E402

PACKAGE = Path("model/internal/stablediffusion")
RANK, CLIP = 4, 1e-3
Step = Callable[[], object]


def network() -> Any:
    """Its weights are as those of dploda's benchmark; PyTorch's own start would take longer than the steps."""
    with torch.device("meta"):
        model = UNet2DConditionModel.from_config(json.loads((PACKAGE / "testdata" / "1.5.json").read_text()))
    model.to_empty(device="cpu").requires_grad_(False)
    values = 0.02 * torch.randn(max(p.numel() for p in model.parameters()))
    for name, p in model.named_parameters():
        p.copy_(values[: p.numel()].view_as(p) + bool(re.search(r"norm\w*\.weight", name)))
    return model


def targets(model: Any, target: str) -> list[str]:
    if target == "conv":
        return [name for name, layer in model.named_modules() if isinstance(layer, nn.Conv2d)]
    return [name for name, _ in model.named_modules() if name.endswith(("to_q", "to_k", "to_v", "to_out.0"))]


def loss(model: Any, examples: int, layout: str) -> torch.Tensor:
    sample = torch.randn(examples, 4, 32, 32).to(memory_format=peer.LAYOUTS[layout])
    prediction = model(sample, torch.randint(1000, (examples,)), torch.randn(examples, 77, 768)).sample
    return (prediction - torch.randn_like(sample)).square().mean((1, 2, 3)).sum()


def with_peft(target: str, examples: int) -> Step:
    model = network()
    peft.inject_adapter_in_model(peft.LoraConfig(r=RANK, lora_alpha=RANK, target_modules=targets(model, target), init_lora_weights=False), model)
    for layer in model.modules():
        if isinstance(layer, nn.Conv2d) and layer.weight.requires_grad:
            layer.register_forward_pre_hook(peer.contiguous)
    GradSampleModule(model, loss_reduction="sum")  # hooks the model itself

    def step() -> object:
        for p in peer.trained(model).values():
            p.grad = p.grad_sample = None
        loss(model, examples, "contiguous").backward()
        return peer.clipped_sum({name: p.grad_sample for name, p in peer.trained(model).items()}, CLIP)

    return step


def with_peer(target: str, examples: int, layout: str) -> Step:
    """Each example has its own view of an adapter's weights, so that autograd gives its gradient."""
    model, leaves = network().to(memory_format=peer.LAYOUTS[layout]), dict[str, torch.Tensor]()

    def adapt(name: str, layer: Any) -> None:
        shapes = (RANK, *layer.weight.shape[1:]), (len(layer.weight), RANK, *(1 for _ in layer.weight.shape[2:]))
        a, b = ((0.02 * torch.randn(shape)).expand(examples, *shape).requires_grad_() for shape in shapes)
        leaves.update({name + ".A": a, name + ".B": b})
        if isinstance(layer, nn.Conv2d):
            layer.register_forward_hook(lambda _, x, y: y + peer.PerExample.apply(x[0], a, b, layer.stride, layer.padding, 1.0, peer.unfolded))
        else:
            layer.register_forward_hook(lambda _, x, y: torch.baddbmm(y, nn.functional.silu(x[0] @ a.mT), b.mT))

    for name in targets(model, target):
        adapt(name, model.get_submodule(name))
    return lambda: peer.clipped_sum(dict(zip(leaves, torch.autograd.grad(loss(model, examples, layout), list(leaves.values())), strict=True)), CLIP)


def measure(step: Step, examples: int) -> tuple[float, float]:
    """Seconds an example, by the clock and of processor time."""
    step()
    wall, cpu = time.perf_counter(), time.process_time()
    step()
    return (time.perf_counter() - wall) / examples, (time.process_time() - cpu) / examples


def dploda(target: str, threads: int) -> tuple[float, float]:
    command = ["go", "test", f"./{PACKAGE}", "-run=^$", f"-bench=PrivateStep/{target}", "-benchtime=1x", f"-cpu={threads}", "-timeout=0"]
    report = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    figures = {unit: float(value) for value, unit in re.findall(r"([\d.]+) (\S+/example)", report)}
    return figures["s/example"], figures["cpu-s/example"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--target", choices=("conv", "attention"), default="attention", help="where the adapters are (attention, as init has them)")
    parser.add_argument("--threads", type=int, default=1, help="threads of every side (1)")
    parser.add_argument("--examples", type=int, default=4, help="examples that PyTorch takes at a time (4); dploda takes 16")
    args = parser.parse_args()
    torch.set_num_threads(args.threads)
    warnings.simplefilter("ignore", UserWarning)  # about the hooks of Opacus
    peers = {
        "PEFT under Opacus": lambda: with_peft(args.target, args.examples),
        "peer, contiguous": lambda: with_peer(args.target, args.examples, "contiguous"),
        "peer, channels last": lambda: with_peer(args.target, args.examples, "channels_last"),
    }
    print(f"{'seconds an example':20} {'clock':>8} {'processor':>10}")
    rows: dict[str, tuple[float, float]] = {}
    for name in "dploda", *peers:
        gc.collect()  # the last network
        rows[name] = measure(peers[name](), args.examples) if name in peers else dploda(args.target, args.threads)
        print(f"{name:20} {rows[name][0]:8.2f} {rows[name][1]:10.2f}", flush=True)
    wall, cpu = (min(rows[name][i] for name in peers) / rows["dploda"][i] for i in range(2))
    print(f"{'fastest peer/dploda':20} {wall:8.2f} {cpu:10.2f}")


if __name__ == "__main__":
    main()
