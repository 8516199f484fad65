"""Writes internal/nn/encoder/testdata: small ResNets with random weights, and their features.

    pip install timm torchvision safetensors
    python tools/golden_encoder.py internal/nn/encoder/testdata

Each folder is a network as the hub has it, with images beside it, as bytes, and the
features that PyTorch computes of them: scaled by interpolate, normalised as config.json
says, pooled.
"""

import json
import pathlib
import sys
from collections.abc import Mapping

import torch
import torchvision
from safetensors.torch import save_file
from timm.models.resnet import BasicBlock, Bottleneck, ResNet
from torch.nn.functional import adaptive_avg_pool2d, interpolate

NORMAL = {"mean": [0.485, 0.456, 0.406], "std": [0.229, 0.224, 0.225]}


def randomise(model):
    """Weights that keep activations near 1, and statistics that are not the defaults."""
    for module in model.modules():
        if isinstance(module, torch.nn.Conv2d):
            torch.nn.init.normal_(module.weight, std=(2 / module.weight[0].numel()) ** 0.5)
        if isinstance(module, torch.nn.BatchNorm2d):
            torch.nn.init.uniform_(module.weight, 0.5, 1.0)
            torch.nn.init.normal_(module.bias, std=0.2)
            torch.nn.init.normal_(module.running_mean, std=0.2)
            torch.nn.init.uniform_(module.running_var, 0.5, 2.0)
    return model.eval()


def features(model, images, side, config):
    """The pooled features of images [n, channels, height, width] of bytes."""
    x = interpolate(images.float() / 255, size=(side, side), mode="bicubic", antialias=True, align_corners=False)
    mean, std = (torch.tensor(config[k]).view(1, -1, 1, 1) for k in ("mean", "std"))
    with torch.inference_mode():
        return model((x.expand(-1, len(config["mean"]), -1, -1) - mean) / std)


def write(folder, model, config, side, shapes):
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "config.json").write_text(json.dumps(config, indent=2) + "\n")
    save_file({k: v.contiguous() for k, v in model.state_dict().items()}, folder / "model.safetensors")
    if isinstance(model, torchvision.models.ResNet):
        model.fc = torch.nn.Identity()
    golden = {}
    for c, h, w in shapes:
        images = torch.randint(0, 256, (3, c, h, w), dtype=torch.uint8)
        golden[f"images {c} {h} {w}"] = images
        golden[f"features {c} {h} {w}"] = features(model, images, side, config.get("pretrained_cfg", NORMAL)).float()
    save_file(golden, folder / "golden.safetensors", metadata={"side": str(side)})


def write_cut(folder: pathlib.Path, model: ResNet, config: Mapping[str, object]) -> None:
    """The features after two stages, in 4x4 cells."""

    def cut(x: torch.Tensor) -> torch.Tensor:
        x = model.maxpool(model.act1(model.bn1(model.conv1(x))))
        return adaptive_avg_pool2d(model.layer2(model.layer1(x)), 4).flatten(1)

    images = torch.randint(0, 256, (3, 3, 32, 32), dtype=torch.uint8, generator=torch.Generator().manual_seed(2))
    golden = {"images 3 32 32": images, "features 3 32 32": features(cut, images, 64, config)}
    save_file(golden, folder / "cut.safetensors", metadata={"side": "64", "stages": "2"})


def main(out):
    torch.manual_seed(1)
    small = {"num_classes": 0, "channels": (8, 12, 16, 20)}
    basic = randomise(ResNet(BasicBlock, [2, 2, 2, 2], **small))
    other = {"tag": "random", "mean": [0.5, 0.4, 0.3], "std": [0.2, 0.3, 0.4]}
    write(out / "resnet18", basic, {"architecture": "resnet18", "num_classes": 0, "pretrained_cfg": other}, 40, [(3, 32, 32), (1, 28, 28), (3, 50, 70)])
    write_cut(out / "resnet18", basic, other)
    small["channels"] = (4, 4, 8, 8)
    deep = randomise(ResNet(Bottleneck, [3, 4, 6, 3], **small))
    write(out / "resnet50", deep, {"architecture": "resnet50", "pretrained_cfg": NORMAL | {"tag": "random"}}, 33, [(3, 32, 32)])

    class Narrow(torchvision.models.ResNet):
        """torchvision's network, with a sixteenth of the channels after the first layer."""

        def _make_layer(self, block, planes, blocks, stride=1, dilate=False):
            return super()._make_layer(block, planes // 16, blocks, stride, dilate)

    narrow = Narrow(torchvision.models.resnet.BasicBlock, [3, 4, 6, 3], num_classes=3)
    write(out / "torchvision34", randomise(narrow), {"architecture": "resnet34"}, 32, [(3, 32, 32)])


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
