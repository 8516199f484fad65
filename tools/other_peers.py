"""The peers of tools/bench_torch.py besides cmd/gpucheck/torch_peer.py: PEFT's layers under Opacus, and
ONNX Runtime. Each function returns a step."""

import functools
import io
from collections.abc import Callable
from typing import Any

import numpy as np
import onnxruntime
import peft
import torch
import torch_peer as peer
from opacus import GradSampleModule
from torch import nn


def peft_finetune(config: dict[str, Any], examples: int, copies: int, rank: int) -> Callable[[], object]:
    """LoRA on all convolutions. It lacks LoDA's nonlinearity, and so does a little less."""
    model = peer.network(config, "contiguous")
    targets = [name for name, m in model.named_modules() if isinstance(m, nn.Conv2d)]
    peft.inject_adapter_in_model(peft.LoraConfig(r=rank, lora_alpha=rank, target_modules=targets), model)
    model.class_embedding.requires_grad_()
    for m in model.modules():
        if isinstance(m, nn.Conv2d) and m.weight.requires_grad:
            m.register_forward_pre_hook(peer.contiguous)
    GradSampleModule(model, loss_reduction="sum")  # hooks the model itself
    batch = peer.Batch(config, examples, copies, "contiguous")
    return lambda: peer.clipped_sum(peer.by_opacus(model, batch.noised()), 1e-3)


class Positional(nn.Module):
    """A network with the arguments and the result that the exporter can trace."""

    def __init__(self, model: nn.Module) -> None:
        super().__init__()
        self.model = model

    def forward(self, sample: torch.Tensor, timestep: torch.Tensor, label: torch.Tensor) -> torch.Tensor:
        return peer.predict(self.model, sample, timestep, label)


def onnx_evaluate(config: dict[str, Any], images: int, rank: int) -> Callable[[], object]:
    """One network evaluation with adapters, on as many threads as PyTorch is set to."""
    model, batch = Positional(peer.adapted(config, rank, "contiguous")).eval(), peer.Batch(config, images, 1, "contiguous")
    inputs = {"sample": batch.sample, "timestep": batch.timestep, "label": batch.label}
    file = io.BytesIO()
    with torch.no_grad():
        torch.onnx.export(model, tuple(inputs.values()), file, input_names=list(inputs), dynamo=False)
        want = model(*(v[:1] for v in inputs.values())).numpy()

    @functools.cache
    def session(threads: int) -> onnxruntime.InferenceSession:
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = threads
        return onnxruntime.InferenceSession(file.getvalue(), options, providers=["CPUExecutionProvider"])

    def step() -> np.ndarray:
        return session(torch.get_num_threads()).run(None, {name: v.numpy() for name, v in inputs.items()})[0]

    np.testing.assert_allclose(step()[:1], want, atol=1e-3 * np.abs(want).max())
    return step
