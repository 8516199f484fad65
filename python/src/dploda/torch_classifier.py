"""The direct classifier in PyTorch. Classifier.module makes one."""

import json
from pathlib import Path
from typing import Any

import torch
import transformers
from safetensors import safe_open
from torch import Tensor
from torch.nn import functional as F

LUMA = (0.299, 0.587, 0.114)
OVERSHOOT = 0.3  # by which augmentations, such as bicubic scaling, may push a pixel beyond 0 or 1


class LinearClassifier(torch.nn.Module):  # type: ignore[misc]
    """Maps images [n, channels, height, width] from 0 to 1 to logits: one for each class, and then for each value of each further label.

    It takes what Classifier.prepare returns, and other images that need no more than scaling to the run's size.
    The encoder is frozen, and head can be trained.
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
        self.channels, self.height, self.width = settings["image"]
        self.steps = settings.get("reading", settings).get("transform") or {}  # files of version 1 have no "reading"
        self.size, self.layers = view["size"], view["layers"]
        self.planes = 3 if settings.get("by_plane") else 1
        self.encoder = transformers.AutoModel.from_pretrained(encoder_folder, dtype=torch.float32).requires_grad_(False)
        self.head = torch.nn.Linear(len(centre), len(bias))
        self.head.load_state_dict({"weight": weight, "bias": bias})
        self.register_buffer("centre", centre)
        for name in "mean", "std":
            self.register_buffer(name, torch.tensor(json.loads(view["settings"])["image_" + name], dtype=torch.float32).view(3, 1, 1))
        self.eval()

    def forward(self, images: Any, answers: Any = None, planes: Any = None) -> Tensor:
        """The images with the same number in answers get one row of logits, as the slices of a volume do. Without it each gets its own."""
        logits: Tensor = self.head(self.features(images, answers, planes))
        return logits

    def features(self, images: Any, answers: Any = None, planes: Any = None) -> Tensor:
        """What head takes: for each plane, the mean of its images' tokens, centred, with all layers equally long."""
        if self.planes > 1 and planes is None:
            raise ValueError("this classifier sees a volume in three planes: call it as module(*classifier.prepare(volumes))")
        tokens = self.tokens(self.scaled(images if isinstance(images, Tensor) else torch.as_tensor(images, device=self.centre.device)))
        centres = self.centre.view(self.planes, *tokens.shape[1:])
        if answers is None and self.planes == 1:
            centred = (tokens - centres).unsqueeze(1)
        else:
            answers = torch.as_tensor(range(len(tokens)) if answers is None else answers, device=tokens.device)
            planes = torch.as_tensor(planes, device=tokens.device) if self.planes > 1 else torch.zeros_like(answers)
            # A sum points where the mean does, and a plane without images keeps its zeros.
            sums = tokens.new_zeros(int(answers.max()) + 1, *centres.shape)
            centred = sums.index_put((answers, planes), tokens - centres[planes], accumulate=True)
        unit: Tensor = F.normalize(centred.float(), dim=3).flatten(1) / (centres.shape[0] * centres.shape[1]) ** 0.5
        return unit.to(self.head.weight.dtype)

    def scaled(self, images: Tensor) -> Tensor:
        """Brings images to the run's size and colours, and then to what the encoder takes."""
        self.check(images)
        x = images.float()  # on a processor, PyTorch antialiases only in float32 and float64
        if self.channels == 1 and x.shape[1] == 3:
            x = (x * x.new_tensor(LUMA).view(3, 1, 1)).sum(1, keepdim=True)
        if x.shape[2:] != (self.height, self.width):
            x = resizing(x.shape[2], self.height).to(x) @ x @ resizing(x.shape[3], self.width).to(x).T
        x = F.interpolate(x, self.size, mode="bilinear", antialias=True)
        return ((x - self.mean) / self.std).to(self.centre.dtype)

    def check(self, images: Tensor) -> None:
        if not images.is_floating_point():
            raise TypeError("images are floats from 0 to 1: divide bytes by 255")
        if images.ndim != 4 or images.shape[1] not in (1, 3):
            raise ValueError(f"images are a batch [n, channels, height, width] with 1 or 3 channels, not {list(images.shape)}")
        if torch.compiler.is_compiling() or torch.jit.is_tracing():  # a graph cannot branch on values
            return
        if not ((images >= -OVERSHOOT) & (images <= 1 + OVERSHOOT)).all():
            raise ValueError("images are floats from 0 to 1: divide by 255 and do not normalise them, or take classifier.prepare(images)")
        height, width = images.shape[2:]
        framed = self.steps.keys() & {"crop_margins", "crop", "pad"}
        stretched = self.steps.keys() & {"keep_proportions", "fill"} and height * self.width != width * self.height
        if (height, width) != (self.height, self.width) and (framed or stretched):
            raise ValueError(f"the run cropped or padded such images to {self.width} x {self.height} pixels: call module(*classifier.prepare(images))")

    def tokens(self, x: Tensor) -> Tensor:
        """Some layers' mean patch tokens, and the class token. output_hidden_states would leave hooks behind, which pickle refuses."""
        config = self.encoder.config
        states = [self.encoder.embeddings(x)]
        for layer in self.encoder.encoder.layer[:self.layers[-1]]:
            output = layer(states[-1])
            states.append(output if isinstance(output, Tensor) else output[0])  # transformers 4 returns tuples
        layers = [F.layer_norm(states[i], [config.hidden_size], eps=config.layer_norm_eps) for i in self.layers]
        leading = 1 + getattr(config, "num_register_tokens", 0)
        return torch.stack([*(layer[:, leading:].mean(1) for layer in layers), layers[-1][:, 0]], 1)


def resizing(before: int, after: int) -> Tensor:
    """The matrix [after, before] of a run's resize: the mean of the area that a pixel covers, or linear interpolation where the axis grows."""
    if after > before:
        interpolated: Tensor = F.interpolate(torch.eye(before)[None], after, mode="linear")[0].T
        return interpolated
    edges = torch.arange(after + 1, dtype=torch.float64)[:, None] * before / after
    starts = torch.arange(before)
    covered: Tensor = (torch.minimum(edges[1:], starts + 1) - torch.maximum(edges[:-1], starts)).clamp(min=0)
    return covered * after / before
