"""MONAI's networks with as much of diffusers' interface as pipeline.py uses. Their files hold the arguments of their constructors."""

import json
from typing import Any

import torch
from diffusers.configuration_utils import FrozenDict
from diffusers.utils import BaseOutput
from safetensors.torch import load

# MONAI 1.6 imports all its networks, and one has this decorator, which PyTorch has dropped.
vars(torch.jit).setdefault("interface", lambda kind: kind)
from monai.networks.nets import AutoencoderKL, DiffusionModelUNet  # noqa: E402

OURS = "_class_name", "sample_size", "unit_range", "scaling_factor"  # keys that no constructor takes


class Loaded(torch.nn.Module):
    def __init__(self, config: bytes, weights: bytes) -> None:
        keys = json.loads(config)
        super().__init__(**{key: value for key, value in keys.items() if key not in OURS})
        self.config = FrozenDict(keys)
        self.load_state_dict(load(weights))
        self.eval()

    @property
    def device(self) -> torch.device:
        return next(self.parameters()).device

    @property
    def dtype(self) -> torch.dtype:
        return next(self.parameters()).dtype


class UNet(Loaded, DiffusionModelUNet):
    def forward(self, x: torch.Tensor, t: torch.Tensor, class_labels: torch.Tensor | None = None) -> Any:
        return BaseOutput(sample=super().forward(x, t.to(x.device).expand(len(x)), class_labels=class_labels))


class Autoencoder(Loaded, AutoencoderKL):
    def decode(self, z: torch.Tensor) -> Any:
        images = super().decode(z)
        return BaseOutput(sample=2 * images - 1 if self.config["unit_range"] else images)


COMPONENTS = {"unet": UNet, "vae": Autoencoder}
