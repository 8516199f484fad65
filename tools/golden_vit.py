"""Writes what transformers computes with a DINOv2: features of images, and a gradient to their pixels.

    pip install transformers
    python tools/golden_vit.py internal/nn/vit/testdata
    python tools/golden_vit.py --published facebook/dinov2-small FOLDER

The first makes small models with random weights, the second downloads one. Beside each lies
golden.safetensors. The gradient is that of the features' mean squared distance from a target.
"""

import argparse
import json
import pathlib
from collections.abc import Sequence

import torch
import transformers
from huggingface_hub import snapshot_download
from safetensors.torch import save_file
from torch.nn.functional import interpolate, layer_norm, mse_loss

IMAGENET = {"image_mean": [0.485, 0.456, 0.406], "image_std": [0.229, 0.224, 0.225]}


def features(model: torch.nn.Module, x: torch.Tensor, layers: Sequence[int], pixels: dict[str, list[float]]) -> torch.Tensor:
    """The mean patch token of some layers and the last one's class token, of images in [-1, 1]."""
    mean, std = (torch.tensor(pixels[k]).view(3, 1, 1) for k in ("image_mean", "image_std"))
    states = model(((x + 1) / 2 - mean) / std, output_hidden_states=True).hidden_states
    normed = [layer_norm(states[i], states[i].shape[-1:], eps=model.config.layer_norm_eps) for i in layers]
    leading = 1 + getattr(model.config, "num_register_tokens", 0)
    return torch.cat([*(h[:, leading:].mean(1) for h in normed), normed[-1][:, 0]], 1)


def write_golden(folder: pathlib.Path, shapes: Sequence[tuple[int, int, int]], layers: Sequence[int]) -> None:
    model = transformers.AutoModel.from_pretrained(folder, dtype=torch.float32).eval().requires_grad_(False)
    preprocessor = folder / "preprocessor_config.json"
    pixels = json.loads(preprocessor.read_text()) if preprocessor.exists() else IMAGENET
    tensors: dict[str, torch.Tensor] = {}
    for i, (channels, height, width) in enumerate(shapes):
        x = interpolate(2 * torch.rand(1, channels, 9, 9) - 1, (height, width), mode="bilinear").requires_grad_()
        y = features(model, x, layers, pixels)
        target = torch.randn_like(y)
        (gradient,) = torch.autograd.grad(mse_loss(y, target), x)
        found = {"image": x, "features": y, "target": target, "gradient": gradient}
        tensors |= {f"{name} {i}": t[0].detach().contiguous() for name, t in found.items()}
    save_file(tensors, folder / "golden.safetensors", metadata={"layers": json.dumps(layers)})


def write_random(folder: pathlib.Path, model: torch.nn.Module) -> None:
    """Weights that keep activations near 1, and none that is a default."""
    for name, p in model.named_parameters():
        if p.dim() in (2, 4):
            torch.nn.init.normal_(p, std=p[0].numel() ** -0.5)
        else:
            torch.nn.init.normal_(p, mean=float(name.endswith(("norm1.weight", "norm2.weight", "lambda1"))), std=0.3)
    model.half().save_pretrained(folder)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--published", metavar="NAME")
    parser.add_argument("folder", type=pathlib.Path)
    args = parser.parse_args()
    torch.manual_seed(1)
    if args.published:
        snapshot_download(args.published, local_dir=args.folder, allow_patterns=["*.json", "model.safetensors"])
        write_golden(args.folder, [(3, 112, 112), (3, 56, 56), (1, 70, 154)], [1, 3, 6, 9, 12])
        return
    small = {"hidden_size": 32, "num_attention_heads": 2, "num_hidden_layers": 2, "patch_size": 3, "image_size": 15}
    shapes = [(3, 15, 15), (3, 6, 24), (1, 3, 3)]  # as trained; fewer and more patches; one
    plain, giant = args.folder / "plain", args.folder / "giant"
    write_random(plain, transformers.Dinov2Model(transformers.Dinov2Config(**small, mlp_ratio=2)))
    write_golden(plain, shapes, [0, 2])
    # All that other members of the family have: registers, SwiGLU, a head, other statistics of pixels.
    config = transformers.Dinov2WithRegistersConfig(**small, mlp_ratio=3, use_swiglu_ffn=True, qkv_bias=False)
    write_random(giant, transformers.Dinov2WithRegistersForImageClassification(config))
    (giant / "preprocessor_config.json").write_text(json.dumps({"image_mean": [0.5, 0.4, 0.3], "image_std": [0.2, 0.3, 0.4]}) + "\n")
    write_golden(giant, shapes, [1, 2])


if __name__ == "__main__":
    main()
