"""Steers images by the guide.safetensors of a dploda run, in PyTorch. Images are from -1 to 1."""

import math
from collections.abc import Callable
from typing import Any

import torch
from torch import Tensor
from torch.nn import functional as F

# The features of format 1. All settings of the steering are in the file's metadata.
SIDE, BLOCKS, BLOCK_NORM, BIAS_INPUT = 32, [384, 512, 192, 192], 0.49, 0.19
COLOURS = [[1 / 3, 1 / 3, 1 / 3], [1, 0, -1], [0.5, -1, 0.5]]


def pool(x: Tensor, side: int, sigma: float) -> Tensor:
    n = x.shape[-1]
    z = ((torch.arange(side)[:, None] + 0.5) * n / side - 0.5 - torch.arange(n)).to(x) / sigma
    weights = F.normalize((-z * z / 2).exp() * (z.abs() < 6), p=1)
    return weights @ x @ weights.T


def contrast(x: Tensor, sigma: float, floor: float) -> Tensor:
    return (pool(x.square().sum(1, keepdim=True), x.shape[-1], sigma) + floor**2).sqrt()


def planes_of(images: Tensor) -> Tensor:
    x = F.interpolate(images, (SIDE, SIDE), mode="bicubic", antialias=True).expand(-1, 3, -1, -1)
    return torch.einsum("pc,ncyx->npyx", x.new_tensor(COLOURS), x)


def features_of(guide: dict[str, Tensor], x: Tensor) -> Tensor:
    """The layout, edges, mean responses and peak responses of planes."""
    layout = pool(x, 16, 0.8)
    layout = layout - pool(layout, 16, 2.5)
    layout = layout / contrast(layout, 2.5, 0.03)
    angles = torch.arange(8).to(x)[:, None, None] * math.pi / 4
    falling, rising = x[:, :1, 1:, 1:] - x[:, :1, :-1, :-1], x[:, :1, :-1, 1:] - x[:, :1, 1:, :-1]
    edges = pool(((falling + rising) * angles.cos() + (falling - rising) * angles.sin()).relu() / 2, 8, 1.6)
    means, peaks = [], []
    for filters in guide["filters"]:
        responses = F.conv2d(x, filters[:, :27].reshape(-1, 3, 3, 3), filters[:, 27]).relu().flatten(2)
        means.append((responses.mean(2) + 0.002).sqrt() / 5)
        peaks.append((responses.max(2).values + 0.01).sqrt() / 12)
        x = F.avg_pool2d(x, 2)
    parts = layout[:, 0] / 16, pool(layout[:, 1:], 8, 0.8) / 8, edges / contrast(edges, 1, 0.02) / 8, *means, *peaks
    return torch.cat([part.flatten(1) for part in parts], 1)


def logits_of(guide: dict[str, Tensor], features: Tensor) -> Tensor:
    x = torch.cat([BLOCK_NORM * F.normalize(block) for block in (features - guide["centre"]).split(BLOCKS, 1)], 1)
    return F.pad(x, (0, 1), value=BIAS_INPUT) @ guide["weights"][:, : len(guide["counts"])]


def direction(guide: dict[str, Tensor], steering: dict[str, Any], features: Tensor, classes: Tensor, confidence: float) -> Tensor:
    """Where features must move; zero for those that show their class."""
    loss = F.cross_entropy(logits_of(guide, features) / steering["temperature"], classes, reduction="none")
    d = -F.normalize(torch.autograd.grad(loss.sum(), features)[0]) * ((-loss).exp() < confidence)[:, None]
    templates = guide["templates"][classes].split(BLOCKS[:2], 1)
    for template, have, part in zip(templates, features.split(BLOCKS, 1), d.split(BLOCKS, 1), strict=False):
        norm = template.norm(dim=1, keepdim=True)
        part += steering["pull"] * F.normalize(template) * ((have * template).sum(1, keepdim=True) < norm * (norm - steering["slack"]))
    return d * guide["known"][classes, None]


@torch.enable_grad()
def steer(guide: dict[str, Tensor], steering: dict[str, Any], stage: dict[str, Any], images: Tensor, classes: Tensor) -> Tensor:
    luma = planes_of(images)[:, :1]
    velocity, gain = torch.zeros_like(images), contrast(luma - pool(luma, SIDE, 2), 2, 0.02)
    for _ in range(stage["steps"]):
        x = images.detach().requires_grad_()
        planes = planes_of(x)
        features = features_of(guide, planes)
        toward = direction(guide, steering, features, classes, stage["confidence"])
        d = gain * torch.autograd.grad(features, planes, toward)[0]
        d = torch.cat([pool(d[:, :1], SIDE, steering["luma_blur"]), steering["chroma"] * pool(d[:, 1:], SIDE, steering["chroma_blur"])], 1)
        d = torch.autograd.grad(planes, x, d)[0]
        velocity = steering["momentum"] * velocity + d / (d.square().mean((1, 2, 3), keepdim=True) + 1e-20).sqrt()
        images = torch.where(toward.any(1)[:, None, None, None], (images + stage["rate"] * velocity).clamp(-1, 1), images)
    return images


def steerer(guide: dict[str, Tensor], steering: dict[str, Any], classes: Tensor) -> Callable[[Tensor, Tensor, int], Tensor]:
    """A function of the network's estimate, what earlier links made of it, and the steps that are left, this one included."""

    def apply(estimate: Tensor, adjusted: Tensor, left: int) -> Tensor:
        if left > len(steering["stages"]):
            return adjusted
        stage = steering["stages"][-left]
        if stage["exclusive"]:
            adjusted = torch.where(guide["known"][classes, None, None, None] > 0, estimate, adjusted)
        return steer(guide, steering, stage, adjusted, classes)

    return apply


def link(job: Any, guide: dict[str, Tensor], settings: dict[str, Any]) -> None:
    """Makes an exported pipeline steer its estimates."""
    job.steer = steerer(guide, settings["steering"], job.classes)
