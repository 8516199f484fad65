"""The direct classifier in PyTorch. Classifier.module makes one."""

import json
from pathlib import Path

import torch
import transformers
from safetensors import safe_open
from torch import Tensor
from torch.nn import functional as F

LUMA = (0.299, 0.587, 0.114)


class LinearClassifier(torch.nn.Module):  # type: ignore[misc]
    """Maps images [n, channels, height, width] from 0 to 1 to logits: one for each class, and then for each value of each further label.

    It only resizes the images, and leaves a window, margins or padding to the caller. The encoder is frozen, and head can be trained.
    """

    centre: Tensor
    mean: Tensor
    std: Tensor

    def __init__(self, file: Path, encoder_folder: str) -> None:
        super().__init__()
        with safe_open(file, "pt") as stored:
            settings = json.loads(stored.metadata()["dploda.settings"])
            centre, weight, bias = map(stored.get_tensor, ("centre", "weight", "bias"))
        view = settings["encoder"]
        self.size, self.layers, self.grey = view["size"], view["layers"], settings["image"][0] == 1
        self.encoder = transformers.AutoModel.from_pretrained(encoder_folder, dtype=torch.float32).requires_grad_(False)
        self.head = torch.nn.Linear(len(centre), len(bias))
        self.head.load_state_dict({"weight": weight, "bias": bias})
        self.register_buffer("centre", centre)
        for name in "mean", "std":
            self.register_buffer(name, torch.tensor(json.loads(view["settings"])["image_" + name], dtype=torch.float32).view(3, 1, 1))
        self.eval()

    def features(self, images: Tensor) -> Tensor:
        """What head takes: some layers' mean patch tokens and the class token, centred and equally long."""
        if not images.is_floating_point():
            raise TypeError("images are floats from 0 to 1: divide bytes by 255")
        if self.grey and images.shape[1] == 3:
            images = (images * images.new_tensor(LUMA).view(3, 1, 1)).sum(1, keepdim=True)
        x = (F.interpolate(images, self.size, mode="bilinear", antialias=True) - self.mean) / self.std
        config, states = self.encoder.config, self.encoder(x, output_hidden_states=True).hidden_states
        layers = [F.layer_norm(states[i], [config.hidden_size], eps=config.layer_norm_eps) for i in self.layers]
        leading = 1 + getattr(config, "num_register_tokens", 0)
        pooled = torch.stack([*(layer[:, leading:].mean(1) for layer in layers), layers[-1][:, 0]], 1)
        return F.normalize(F.normalize(pooled - self.centre.view(pooled.shape[1:]), dim=2).flatten(1))

    def forward(self, images: Tensor) -> Tensor:
        logits: Tensor = self.head(self.features(images))
        return logits
