"""Trains a small Stable Diffusion on CIFAR-100 with diffusers, as a base for the X-rays of docs/results/paper.md.

    python tools/small_stable_diffusion.py DATA/cifar100 my-base

The autoencoder and the noise schedule are Stable Diffusion's own. Only the U-Net learns, from images enlarged to 64 pixels
whose captions are their classes' names. The text encoder keeps its random weights, and reads single letters.
"""

import argparse
import time
from pathlib import Path
from typing import Any

import diffusers
import numpy as np
import tokenizers
import torch
import transformers
from PIL import Image
from torch import Tensor
from torch.nn import functional as F

AUTOENCODER = "stabilityai/sd-vae-ft-mse"
SIDE, TOKENS, TEXT_WIDTH = 64, 16, 32
BATCH, RATE, CAPTION_DROP = 32, 2e-3, 0.1


def untrained() -> Any:
    letters = sorted(tokenizers.pre_tokenizers.ByteLevel.alphabet())
    ids = {token: i for i, token in enumerate([*letters, *(c + "</w>" for c in letters), "<|startoftext|>", "<|endoftext|>"])}
    text = {"hidden_size": TEXT_WIDTH, "intermediate_size": 2 * TEXT_WIDTH, "num_hidden_layers": 2, "num_attention_heads": 2}
    text |= {"max_position_embeddings": TOKENS, "vocab_size": len(ids), "bos_token_id": len(ids) - 2, "eos_token_id": len(ids) - 1}
    unet = diffusers.UNet2DConditionModel(
        sample_size=SIDE // 8,
        block_out_channels=(32, 64),
        down_block_types=("CrossAttnDownBlock2D", "DownBlock2D"),
        up_block_types=("UpBlock2D", "CrossAttnUpBlock2D"),
        layers_per_block=1,
        norm_num_groups=8,
        attention_head_dim=2,
        cross_attention_dim=TEXT_WIDTH,
    )
    return diffusers.StableDiffusionPipeline(
        vae=diffusers.AutoencoderKL.from_pretrained(AUTOENCODER),
        text_encoder=transformers.CLIPTextModel(transformers.CLIPTextConfig.from_dict(text)),
        tokenizer=transformers.CLIPTokenizer(ids, [], model_max_length=TOKENS),
        unet=unet,
        scheduler=diffusers.PNDMScheduler(1000, 0.00085, 0.012, "scaled_linear", skip_prk_steps=True, steps_offset=1),
        safety_checker=None,
        feature_extractor=None,
        requires_safety_checker=False,
    )


@torch.no_grad()
def encoded(pipe: Any, folder: Path, count: int) -> tuple[Tensor, Tensor]:
    """Returns the first images' latents, and their captions' embeddings. The set's classes take turns."""
    names = (folder / "classes.txt").read_text().split()
    pixels = torch.tensor(np.array(Image.open(folder / "train-1.png"))).view(-1, 32, 32, 3)[:count].permute(0, 3, 1, 2) / 127.5 - 1
    images = F.interpolate(pixels, SIDE, mode="bicubic").clamp(-1, 1)
    latents = torch.cat([pipe.vae.encode(part).latent_dist.mean for part in images.split(8)]) * pipe.vae.config.scaling_factor
    return latents, pipe.encode_prompt([names[i % len(names)] for i in range(len(images))], "cpu", 1, False)[0]


def train(pipe: Any, latents: Tensor, captions: Tensor, steps: int) -> None:
    empty = pipe.encode_prompt("", "cpu", 1, False)[0].detach()
    adam = torch.optim.AdamW(pipe.unet.parameters(), fused=True)
    rate = torch.optim.lr_scheduler.OneCycleLR(adam, RATE, total_steps=steps, pct_start=0.1)
    for step in range(1, steps + 1):
        i, t = torch.randint(len(latents), (BATCH,)), torch.randint(1000, (BATCH,))
        noise = torch.randn_like(latents[i])
        text = torch.where(torch.rand(BATCH, 1, 1) < CAPTION_DROP, empty, captions[i])
        loss = F.mse_loss(pipe.unet(pipe.scheduler.add_noise(latents[i], noise, t), t, text).sample, noise)
        adam.zero_grad()
        loss.backward()
        torch.nn.utils.clip_grad_norm_(pipe.unet.parameters(), 1)
        adam.step()
        rate.step()
        if step % 100 == 0:
            print(f"step {step}: loss {loss.item():.3f}, {time.process_time():.0f} processor seconds", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cifar100", type=Path, help="a folder with classes.txt and train-1.png, a column of images")
    parser.add_argument("out", type=Path)
    parser.add_argument("--images", type=int, default=500)
    parser.add_argument("--steps", type=int, default=800)
    args = parser.parse_args()
    torch.manual_seed(0)
    pipe = untrained()
    latents, captions = encoded(pipe, args.cifar100, args.images)
    train(pipe, latents, captions, args.steps)
    pipe.save_pretrained(args.out)


if __name__ == "__main__":
    main()
