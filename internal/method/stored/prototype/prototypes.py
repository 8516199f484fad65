"""Conditions an exported pipeline on the prototypes.safetensors of a dploda run."""

from typing import Any

import torch


def link(job: Any, tensors: dict[str, torch.Tensor], settings: dict[str, Any]) -> None:
    """Gives each image one of its class's prototypes, from -1 to 1, unless the caller gave some."""
    if job.condition is None:
        weights = tensors["weights"][job.classes].cumsum(1)
        cluster = (weights < torch.special.ndtr(job.randn(len(weights), 1)) * weights[:, -1:]).sum(1)
        job.condition = 2 * tensors["prototypes"][job.classes, cluster] - 1
