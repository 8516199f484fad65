"""Writes the golden files of model/autoencoder and of latent pipelines, with diffusers and torch.

    python tools/golden_autoencoder.py        # from the repository's root
    python tools/golden_autoencoder.py --published FOLDER    # of stabilityai/sd-vae-ft-mse

Networks are tiny, with random weights that float16 holds exactly, and are computed in float64.

model/autoencoder/testdata/VARIANT is an autoencoder's folder with golden.safetensors:

    images     [n, channels, height, width], 0 to 255
    latents    what a diffusion model sees of them: (the mean - shift_factor) * scaling_factor
    noise      other latents, and
    decoded    the images of these, in [-1, 1] and not clamped

pipeline/sampling/testdata/VARIANT is a pipeline's folder, with the noise from which dploda draws
its first images and the images that diffusers makes of that in ten steps of DDIM.
"""

import argparse
import pathlib
import shutil
import subprocess
import tempfile
from typing import Any
from unittest import mock

import torch
from diffusers import AutoencoderKL, AutoencoderTiny, DDIMScheduler, LDMPipeline, UNet2DModel, VQModel
from safetensors.torch import load_file, save_file

STEPS = 10


def levels(n: int) -> dict[str, Any]:
    return {"down_block_types": ("DownEncoderBlock2D",) * n, "up_block_types": ("UpDecoderBlock2D",) * n, "norm_num_groups": 2}


# Between them they take every branch.
VARIANTS: dict[str, tuple[Any, dict[str, Any]]] = {
    "kl": (AutoencoderKL, dict(levels(3), block_out_channels=(4, 6, 8), scaling_factor=0.7, shift_factor=0.2)),
    "kl-plain": (AutoencoderKL, dict(
        levels(2), in_channels=1, out_channels=1, block_out_channels=(4, 6), layers_per_block=2, latent_channels=2,
        use_quant_conv=False, use_post_quant_conv=False, mid_block_add_attention=False,
    )),
    "tiny": (AutoencoderTiny, dict(
        encoder_block_out_channels=(6, 6, 6), decoder_block_out_channels=(5, 5, 5), num_encoder_blocks=(1, 0, 2), num_decoder_blocks=(2, 1, 0),
        scaling_factor=1.5, shift_factor=-0.1,
    )),
    "vq": (VQModel, dict(levels(2), block_out_channels=(4, 6), latent_channels=5, vq_embed_dim=3, num_vq_embeddings=24, scaling_factor=0.8)),
}


def randomized(model: Any) -> Any:
    """Moves the weights so far off their start that every layer counts."""
    with torch.no_grad():
        for name, p in model.named_parameters():
            if name.startswith("quantize."):
                p.normal_()
            p.copy_((p + 0.2 * torch.randn_like(p) if p.dim() == 1 else 1.5 * p).half())
        if isinstance(model, AutoencoderTiny):  # most of its pixels are to lie between black and white
            model.decoder.layers[-1].bias.fill_(0.5)
    return model.double().eval()


def encode(vae: Any, images: torch.Tensor) -> torch.Tensor:
    encoded = vae.encode(images / 127.5 - 1)
    mean = encoded.latent_dist.mode() if isinstance(vae, AutoencoderKL) else encoded.latents
    return (mean - (vae.config.get("shift_factor") or 0)) * vae.config.scaling_factor


def decode(vae: Any, latents: torch.Tensor) -> torch.Tensor:
    return vae.decode(latents / vae.config.scaling_factor + (vae.config.get("shift_factor") or 0)).sample


def save(tensors: dict[str, torch.Tensor], path: pathlib.Path) -> None:
    save_file({name: t.float().contiguous() for name, t in tensors.items()}, path)


def write_golden(vae: Any, images: torch.Tensor, path: pathlib.Path) -> None:
    latents = encode(vae, images)
    noise = (latents + 0.5 * torch.randn_like(latents)).float().double()
    save({"images": images, "latents": latents, "noise": noise, "decoded": decode(vae, noise)}, path)


def noise_of(folder: pathlib.Path) -> torch.Tensor:
    with tempfile.TemporaryDirectory() as scratch:
        out = pathlib.Path(scratch, "check")
        subprocess.run(["go", "run", "./cmd/dploda", "export", "--format", "check", "--base", str(folder), "--out", str(out)], check=True)
        return load_file(out / "check.safetensors")["noise"].double()


def write_pipeline(vae: Any, part: str, prediction: str, folder: pathlib.Path) -> None:
    """diffusers' LDMPipeline draws. It knows no shift, which is added where it decodes."""
    channels = vae.config.get("vq_embed_dim") or vae.config.latent_channels
    unet = randomized(UNet2DModel(
        sample_size=4, in_channels=channels, out_channels=channels, block_out_channels=(4, 8), layers_per_block=1, norm_num_groups=2,
        down_block_types=("DownBlock2D",) * 2, up_block_types=("UpBlock2D",) * 2, attention_head_dim=4,
    ))
    scheduler = DDIMScheduler(
        beta_schedule="scaled_linear", beta_start=0.0005, beta_end=0.004, prediction_type=prediction, clip_sample=False, timestep_spacing="trailing"
    )
    pipe = LDMPipeline(vqvae=vae, unet=unet, scheduler=scheduler)
    shutil.rmtree(folder, ignore_errors=True)
    pipe.to(torch.float16).save_pretrained(folder)
    pipe.to(torch.float64)
    (folder / "vqvae").rename(folder / part)
    index = folder / "model_index.json"
    index.write_text(index.read_text().replace('"vqvae"', f'"{part}"'))
    noise, unshifted = noise_of(folder), vae.decode
    with mock.patch(f"{LDMPipeline.__module__}.randn_tensor", return_value=noise):
        with mock.patch.object(vae, "decode", lambda z: unshifted(z + (vae.config.get("shift_factor") or 0))):
            images = pipe(batch_size=len(noise), num_inference_steps=STEPS, output_type="np").images
    save({"noise": noise, "images": 255 * torch.from_numpy(images).permute(0, 3, 1, 2)}, folder / "golden.safetensors")


@torch.no_grad()
def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--published", type=pathlib.Path, help="write the golden file of this autoencoder alone")
    args = parser.parse_args()
    testdata = pathlib.Path("model/autoencoder/testdata")
    torch.manual_seed(1)
    if args.published:
        smooth = torch.nn.functional.interpolate(torch.rand(1, 3, 4, 6), scale_factor=8, mode="bilinear")
        vae = AutoencoderKL.from_pretrained(args.published).double().eval()
        write_golden(vae, (255 * smooth).round().double(), testdata / f"{args.published.name}.safetensors")
        return
    made = {}
    for name, (kind, config) in VARIANTS.items():
        vae = made[name] = randomized(kind(**config))
        vae.half().save_pretrained(testdata / name)
        write_golden(vae.double(), torch.randint(256, (2, vae.config.in_channels, 16, 24)).double(), testdata / name / "golden.safetensors")
    for name, part, prediction in ("vq", "vqvae", "epsilon"), ("kl", "vae", "v_prediction"), ("tiny", "vae", "v_prediction"):
        write_pipeline(made[name], part, prediction, pathlib.Path("pipeline/sampling/testdata", name))


if __name__ == "__main__":
    main()
