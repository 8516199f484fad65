"""Opens a dploda base, or an export of `dploda export --format diffusers`, in diffusers.

    python examples/python/load_base.py model/pretrained/builtin/demo
    dploda export --format check --base builtin:demo --out check
    python examples/python/load_base.py model/pretrained/builtin/demo --check check/check.safetensors

A base is a UNet2DModel folder. Beside config.json lies dploda.json, which says what
UNet2DModel's config has no place for (a base made elsewhere has scheduler_config.json):

    image, unshuffle     images [C, H, W] in [-1, 1] go in after pixel_unshuffle(unshuffle)
    prototype_channel    as many more input channels as the image has: a class prototype in [-1, 1], or zeros
    prediction_type, beta_schedule, beta_start, beta_end, num_train_timesteps
                         as diffusers' schedulers name them; the betas only where they are not its own
    autoencoder_sha256   there if the network works on the latents of the autoencoder in vae/, in place of images
    no_label_row         the last row of the class embedding stands for "no label"
"""

import argparse
import hashlib
import json
import pathlib

import diffusers
import torch
from diffusers import UNet2DModel
from safetensors.torch import load_file, save


def load_base(folder, **config):
    """The network, in evaluation mode, and what dploda.json says."""
    unet = UNet2DModel.from_pretrained(folder, low_cpu_mem_usage=False, **config).eval()
    path = pathlib.Path(folder, "dploda.json")
    if path.exists():
        return unet, json.loads(path.read_text())
    # A folder made elsewhere: what its scheduler says or, without one, diffusers' DDPM does.
    size = unet.config.sample_size
    h, w = (size, size) if isinstance(size, int) else size
    noise = {"prediction_type": "epsilon", "beta_schedule": "linear", "beta_start": 1e-4, "beta_end": 0.02, "num_train_timesteps": 1000}
    places = [pathlib.Path(folder, place, "scheduler_config.json") for place in (".", "../scheduler")]
    said = next((json.loads(path.read_text()) for path in places if path.exists()), {})
    noise |= {k: said[k] for k in noise if said.get(k) is not None}
    return unet, {"image": [unet.config.out_channels, h, w], "unshuffle": 1, "prototype_channel": False, **noise}


def load_autoencoder(folder: str) -> "diffusers.ModelMixin | None":
    """That of a base whose network works on latents, in the base's folder or beside a pipeline's unet/."""
    places = ["vae"] if pathlib.Path(folder, "dploda.json").exists() else ["vae", "../vae", "../vqvae"]
    for place in places:
        config = pathlib.Path(folder, place, "config.json")
        if config.exists():
            return getattr(diffusers, json.loads(config.read_text())["_class_name"]).from_pretrained(config.parent).eval()
    return None


def base_sha256(folder):
    """The name of a base that dploda wrote, as `dploda inspect` prints it; None for one made elsewhere."""
    folder = pathlib.Path(folder)
    if not (folder / "dploda.json").exists():
        return None
    weights = load_file(folder / "diffusion_pytorch_model.safetensors")
    parts = (folder / "config.json").read_bytes(), save({k: v.float() for k, v in weights.items()})
    return hashlib.sha256(b"".join(hashlib.sha256(part).digest() for part in parts)).hexdigest()


def compare(unet, path):
    """The largest difference to what dploda predicted on the inputs in a check file."""
    check = load_file(path)
    labels = check["label"].long() if "label" in check else None
    with torch.no_grad():
        y = unet(check["sample"], check["timestep"], class_labels=labels, return_dict=False)[0]
    return (y - check["prediction"]).abs().max().item()


def report(unet, path):
    """Prints the comparison; one beyond rounding ends the program with an error."""
    if path:
        difference = compare(unet, path)
        print(f"largest difference to dploda's predictions: {difference:.2g}")
        if not difference <= 1e-4:
            raise SystemExit(f"this is not the network of {path}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("base", help="a base's folder")
    parser.add_argument("--check", help="check.safetensors of `dploda export --format check`")
    args = parser.parse_args()
    unet, traits = load_base(args.base)
    print(f"{sum(p.numel() for p in unet.parameters())} parameters, {unet.config.num_class_embeds} class rows, {traits}")
    report(unet, args.check)


if __name__ == "__main__":
    main()
