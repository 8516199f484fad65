"""Classify images with a run's share/classifier.safetensors, in PyTorch.

    python examples/python/load_classifier.py RUN/share/classifier.safetensors IMAGES.npz

IMAGES.npz is laid out as samples.npz: arr_0 holds bytes as N x height x width x channels, and
arr_1 their classes.
The names of the classes are JSON in the file's metadata, under dploda.classes.
"""

import json
import sys

import numpy as np
import torch
from safetensors import safe_open
from safetensors.torch import load_file
from torch.nn import functional as F

from from_guide import Guide


def logits(weights, images, guide=None, contrast=False):
    """The classes' scores of images, which are bytes as N x channels x height x width."""

    def convolve(name, x, **geometry):
        return F.conv2d(x, weights[f"{name}.weight"], weights[f"{name}.bias"], **geometry)

    def activate(name, x):
        return torch.tanh(F.group_norm(x, 4, weights[f"{name}.weight"], weights[f"{name}.bias"]))

    x = images.float() / 127.5 - 1
    if guide:
        return guide.classify(x)
    if contrast:
        x = torch.cat([x, 3 * (x - F.avg_pool2d(x, 17, 1, 8))], 1)
    if "patches.weight" in weights:  # images of more than 64 pixels a side
        stride = weights["patches.weight"].shape[-1] // 2
        x = F.relu(convolve("patches", F.pad(x, [stride // 2, stride - stride // 2] * 2), stride=stride))
    if "dense.weight" in weights:  # the direct CNN
        x = convolve("conv2", activate("norm1", F.max_pool2d(convolve("conv1", x, stride=2, padding=3), 2)))
        while min(x.shape[2:]) > 5:
            x = F.max_pool2d(x, 2)
        x = activate("norm3", convolve("dense", activate("norm2", x)))
    else:  # the cnn of synthetic images
        for name in ("conv1", "conv2", "conv3"):
            x = F.max_pool2d(F.relu(convolve(name, x, padding=1)), 2)
    return convolve("linear", x).flatten(1)


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    weights, data = load_file(sys.argv[1]), np.load(sys.argv[2])
    with safe_open(sys.argv[1], framework="pt") as f:
        if "dploda.linear" in f.metadata():
            sys.exit("this classifier needs its encoder: load it with dploda.Classifier(FILE).module()")
        guide = Guide(weights, json.loads(f.metadata()["dploda.settings"])) if "dploda.guide" in f.metadata() else None
        contrast = f.metadata().get("network") == "cnn-contrast"
    images = torch.from_numpy(data["arr_0"]).permute(0, 3, 1, 2)
    predicted = torch.cat([logits(weights, some, guide, contrast).argmax(1) for some in images.split(32)])
    print(f"accuracy {(predicted.numpy() == data['arr_1']).mean():.4f}")


if __name__ == "__main__":
    main()
