"""Draws synthetic images from a dploda run in PyTorch, on a GPU if there is one.

    python examples/python/sample.py RUN/share --base BASE --n 64 --out images.npz

By DDIM, with diffusers' scheduler. `dploda sample` has more samplers and draws the
run's own images; the noise here is PyTorch's, so these are others of the same model.
With --check the noise comes from a file of `dploda export --format check`, and the
images must be dploda's. The base is a UNet2DModel without a learned variance; the share's
own pipeline draws with any.
"""

import argparse
import json
import pathlib
from functools import partial
from typing import Any

import numpy as np
import torch
from diffusers import DDIMScheduler
from safetensors import safe_open
from safetensors.torch import load_file
from torch.nn import functional as F

import from_guide
import from_mixture
import from_mixture4
from load_adapter import load_adapter
from load_base import load_autoencoder

DEVICE = "cuda" if torch.cuda.is_available() else "cpu"
BATCH = 256  # images at once: the network's memory grows with them


def settings_of(path: pathlib.Path) -> dict[str, Any]:
    """Those of a guide, or of a mixture of format 4 or later. Format 3 has none."""
    with safe_open(path, framework="pt") as f:
        return json.loads(f.metadata().get("dploda.settings", "{}"))


def whole_cohorts(n: int, classes: int, size: int) -> torch.Tensor:
    """The indices [cohorts, size] of the cohorts that hold the first n images. Image i has class i % classes."""
    first = torch.arange(n)
    return first[first // classes % size == 0, None] + classes * torch.arange(size)


class Model:
    def __init__(self, share, base):
        self.unet, self.traits, meta = load_adapter(share / "adapter.safetensors", base)
        self.plain, _, _ = load_adapter(share / "adapter.safetensors", base, on=False)
        self.unet.to(DEVICE), self.plain.to(DEVICE)
        self.vae = load_autoencoder(base)
        self.run = json.loads(meta["dploda.sampling"])
        path = share / "prototypes.safetensors"
        self.prototypes = load_file(path) if path.exists() else None
        self.mixture = load_file(share / "mixture.safetensors") if "mixture" in self.run else None
        self.format4 = settings_of(share / "mixture.safetensors") if self.mixture else {}
        path = share / "guide.safetensors"
        guided, recorded = path.name in self.run.get("files", {}), self.run.get("encoder_settings", "")
        self.guide = from_guide.Guide(load_file(path), settings_of(path), DEVICE, encoder_settings=recorded) if guided else None
        self.grey = "image" in self.run and self.run["image"][0] < self.unet.config.out_channels // self.traits["unshuffle"] ** 2
        keys = "num_train_timesteps", "beta_schedule", "beta_start", "beta_end", "prediction_type"
        schedule = {k: self.traits[k] for k in keys if k in self.traits}
        self.scheduler = DDIMScheduler(**schedule, timestep_spacing="trailing", clip_sample=self.vae is None)

    def request(self, classes, generator):
        """Noise, classes, prototypes, starts, their timesteps and the targets of images; None of what the run has not."""
        n, size = len(classes), self.unet.config.sample_size
        if "image" in self.run:
            size = [side // self.traits["unshuffle"] for side in self.run.get("thumbnail", self.run["image"][1:])]
        randn = partial(torch.randn, generator=generator)
        noise = randn(n, self.unet.config.out_channels, *((size, size) if isinstance(size, int) else size))
        prototypes, start, first, targets = None, None, None, None
        if self.prototypes is not None:
            cluster = torch.multinomial(self.prototypes["weights"][classes], 1, generator=generator)[:, 0]
            prototypes = 2 * self.prototypes["prototypes"][classes, cluster] - 1
        if self.mixture is not None:
            arguments = classes, randn, self.scheduler.alphas_cumprod, self.run["mixture"]["noise"], self.run["time_range"][1], self.grey
            if self.format4:
                start, first, targets = from_mixture4.draw(self.mixture, self.format4["shape"], *arguments)
            else:
                start, first = from_mixture.starts(self.mixture, *arguments)
        return noise, classes, prototypes, start, first, targets

    def predict(self, x, t, classes, prototypes, adapted=True):
        """Classes of -1 and prototypes of zero are none."""
        first, end = self.run["time_range"]
        unet = self.unet if adapted and (self.mixture is not None or first <= t < end) else self.plain  # adapters are off elsewhere
        labels = torch.where(classes < 0, unet.config.num_class_embeds - 1, classes)
        if self.traits["prototype_channel"]:
            none = torch.zeros_like(x[:, : unet.config.in_channels - unet.config.out_channels])
            x = torch.cat([x, none if prototypes is None else prototypes], dim=1)
        return unet(x, t, class_labels=labels, return_dict=False)[0]

    @torch.no_grad()
    def sample(self, noise, classes, prototypes, start, first, targets, steps, guidance, generator=None):
        """Images as bytes [n, channels, height, width]."""
        x, classes, scheduler = noise.to(DEVICE), classes.to(DEVICE), self.scheduler
        prototypes = None if prototypes is None else prototypes.to(DEVICE)

        def guided(x: torch.Tensor, t: torch.Tensor) -> torch.Tensor:
            y = self.predict(x, t, classes, prototypes)
            if guidance:  # classifier-free: (1+w) conditional - w unconditional
                y = (1 + guidance) * y - guidance * self.predict(x, t, torch.full_like(classes, -1), None, not self.run["sample"].get("autoguidance"))
            return y

        def prepare(starts: torch.Tensor) -> torch.Tensor:
            return self.guide.prepare(starts, classes) if self.guide else starts

        refine_noise = self.run["sample"].get("refine_noise", 0) if self.guide else 0

        def refine(images: torch.Tensor) -> torch.Tensor:
            if not refine_noise:
                return images
            fresh, end = torch.randn(noise.shape, generator=generator).to(DEVICE), self.run["time_range"][1]
            return from_mixture4.refine(guided, images, fresh, scheduler.alphas_cumprod, refine_noise, end, self.grey, self.traits["prediction_type"])

        schedule = scheduler.alphas_cumprod, steps, self.traits["prediction_type"]
        if self.format4:
            x = from_mixture4.denoise(guided, prepare(start), first.long(), x, *schedule, refine_noise > 0)
        elif self.mixture is not None:
            x = from_mixture.denoise(self.mixture, guided, start._replace(values=prepare(start.values)), first.long(), x, *schedule, self.vae is None)
        else:
            scheduler.set_timesteps(steps)
            for t in scheduler.timesteps:
                x = scheduler.step(guided(x, t), t, x, use_clipped_model_output=True).prev_sample
        x = F.pixel_shuffle(x, self.traits["unshuffle"])
        if self.grey:
            x = x.mean(1, keepdim=True)
        if self.vae is not None:  # one at a time: images may be large
            latents = x / self.vae.config.scaling_factor + (self.vae.config.get("shift_factor") or 0)
            x = torch.cat([self.vae.to(DEVICE).decode(z).sample for z in latents.split(1)])
        if self.guide:
            x = self.guide.finish(x, classes, partial(torch.randn, generator=generator), refine, targets, self.run["sample"].get("steer_again", False))
        return ((x.clamp(-1, 1) + 1) * 127.5 + 0.5).to(torch.uint8).cpu()


def check(model, path):
    """Ends the program unless dploda's noise gives dploda's images, to a level of 255."""
    c, model.guide = load_file(path), None  # its images are neither steered nor enlarged
    start = from_mixture.Start(c["start"], c["start_edges"], c["start_palette"]) if "start_edges" in c else c.get("start")
    images = model.sample(c["noise"], c["class"].long(), c.get("prototype"), start, c.get("start_timestep"), None, 10, model.run["sample"]["guidance"])
    difference = (images.float() - c["images"]).abs().max().item()
    print(f"largest difference to dploda's images: {difference:g} of 255")
    if difference > 1:
        raise SystemExit(f"these are not the images of {path}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("share", type=pathlib.Path, help="RUN/share")
    parser.add_argument("--base", required=True, help="the base's folder")
    parser.add_argument("--n", type=int, default=64)
    parser.add_argument("--steps", type=int, help="default: the run's own with a guide or a mixture of format 4 or later, else 20")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--out", default="images.npz", help="arr_0: uint8 [n, height, width, channels], arr_1: labels")
    parser.add_argument("--check", help="check.safetensors of `dploda export --format check`")
    args = parser.parse_args()
    model = Model(args.share, args.base)
    if args.check:
        check(model, args.check)
        return
    steps = args.steps or (model.run["sample"]["steps"] if model.guide or model.format4 else 20)
    classes, cohort = len(model.run["classes"]), model.guide.steering["cohort"] if model.guide else 1
    indices, generator = whole_cohorts(args.n, classes, cohort).flatten(), torch.Generator().manual_seed(args.seed)
    request, batch = model.request(indices % classes, generator), BATCH // cohort * cohort
    parts = []
    for i in range(0, len(indices), batch):
        rows = slice(i, i + batch)
        part = [values.part(rows) if isinstance(values, from_mixture.Start) else None if values is None else values[rows] for values in request]
        parts.append(model.sample(*part, steps, model.run["sample"]["guidance"], generator))
    wanted = indices.argsort()[: args.n]
    images = torch.cat(parts)[wanted]
    np.savez_compressed(args.out, images.permute(0, 2, 3, 1).numpy(), request[1][wanted].numpy())
    print(f"{args.n} images of {tuple(images.shape[1:])} in {args.out}, classes {model.run['classes']}")


if __name__ == "__main__":
    main()
