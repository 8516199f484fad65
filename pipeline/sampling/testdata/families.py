"""The other side of TestFamiliesEqualDiffusersAndMONAI.

It saves networks with random weights as bases under the given folder, prints a line and waits for one.
Then it holds what dploda has made of each base against the original network.
"""

import copy
import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import diffusers
import pytest
import torch
from dploda import monai_base
from dploda.monai_base import save_monai_base
from peft import PeftModel
from safetensors.torch import load_file
from torch.nn import functional as F

# MONAI 1.6 imports all its networks, and one has this decorator, which PyTorch has dropped.
vars(torch.jit).setdefault("interface", lambda kind: kind)
from monai.networks import nets, schedulers  # noqa: E402

vars(monai_base)["query"] = lambda *_: None  # the sources have no program; the test itself loads what is saved
torch.set_num_threads(1)
torch.manual_seed(1)
diffusers.logging.set_verbosity_error()
diffusers.utils.logging.disable_progress_bar()


@dataclass
class Base:
    unet: Any
    scheduler: Any
    size: tuple[int, int]
    low: int = -1  # images go from here to 1
    autoencoder: Any = None
    scale_factor: float | None = None

    def __post_init__(self) -> None:
        for network in filter(None, (self.unet, self.autoencoder)):
            for weight in network.eval().requires_grad_(False).parameters():
                weight += 0.05 * torch.randn_like(weight)  # both libraries start some layers at zero

    def save(self, folder: Path) -> None:
        if isinstance(self.unet, diffusers.UNet2DModel):
            diffusers.DDPMPipeline(self.unet, self.scheduler).save_pretrained(folder)
        else:
            save_monai_base(folder, self.unet, self.scheduler, size=self.size, image_range=(self.low, 1), autoencoder=self.autoencoder, scale_factor=self.scale_factor)


def adm(size: tuple[int, int], down: list[str], up: list[str], **config: Any) -> Base:
    unet = diffusers.UNet2DModel(
        size, down_block_types=[d + "Block2D" for d in down], up_block_types=[u + "Block2D" for u in up], resnet_time_scale_shift="scale_shift", **config
    )
    return Base(unet, diffusers.DDPMScheduler(beta_schedule="linear", prediction_type="v_prediction", variance_type="learned_range"), size)


BASES = {
    "adm": adm(  # the ImageNet models in small
        (8, 8), ["ResnetDownsample", "AttnDown", "AttnDown"], ["AttnUp", "AttnUp", "ResnetUpsample"], out_channels=6, block_out_channels=(8, 16, 24), layers_per_block=1,
        downsample_type="resnet", upsample_type="resnet", norm_num_groups=4, attn_norm_num_groups=4, attention_head_dim=8, num_class_embeds=5,
    ),
    "adm-mixed": adm(  # no norm in the middle's attention, and convolutions on the way up
        (12, 4), ["AttnDown", "Down"], ["AttnUp", "Up"], in_channels=1, out_channels=2, block_out_channels=(6, 9), downsample_type="resnet", norm_num_groups=3, attention_head_dim=None,
    ),
    "monai": Base(
        nets.DiffusionModelUNet(2, 1, 1, (1, 2, 1), (8, 8, 12), (False, True, True), 4, num_head_channels=(0, 4, 12), num_class_embeds=3),
        schedulers.DDPMScheduler(prediction_type="v_prediction", schedule="cosine"), (8, 12), low=0,
    ),
    "monai-latent": Base(
        nets.DiffusionModelUNet(2, 3, 3, 1, (6, 12), (True, False), 2, 1e-4, resblock_updown=True, num_head_channels=3, include_fc=False, use_combined_linear=True),
        schedulers.DDIMScheduler(schedule="scaled_linear_beta", beta_start=0.0015, beta_end=0.0195, clip_sample=False), (16, 8), low=0, scale_factor=30,
        autoencoder=nets.AutoencoderKL(2, 1, 1, (1, 2, 1), (4, 8, 8), (False, True, False), 3, 2, with_decoder_nonlocal_attn=False),
    ),
    "monai-colour": Base(
        nets.DiffusionModelUNet(2, 2, 2, 1, (8,), (False,), 8),
        schedulers.DDIMScheduler(900, prediction_type="v_prediction", beta_end=0.03, clip_sample=False), (6, 6), scale_factor=0.7,
        autoencoder=nets.AutoencoderKL(2, 3, 3, 1, (4, 6), (False, False), 2, 2, 1e-3, with_encoder_nonlocal_attn=False, include_fc=False, use_combined_linear=True),
    ),
}


def close(what: str, got: torch.Tensor, want: torch.Tensor) -> None:
    error = ((got - want).abs().max() / want.abs().max()).item()
    assert got.shape == want.shape and error <= 1e-4, f"{what}: relative error {error:.2g}"


def same_images(what: str, got: torch.Tensor, levels: torch.Tensor) -> None:
    assert ((levels > 0) & (levels < 255)).float().mean() > 0.3, f"{what}: most pixels are black or white"
    difference = (got.clamp(0, 1) * 255 - levels).abs().max().item()
    assert difference <= 1, f"{what}: {difference:.1f} levels from dploda's images"


def predict(unet: Any, x: torch.Tensor, t: torch.Tensor, labels: torch.Tensor | None) -> torch.Tensor:
    y = unet(x, t.long().expand(len(x)), class_labels=None if labels is None else labels.long())
    return getattr(y, "sample", y)[:, : x.shape[1]]


def with_classes(unet: Any, rows: int) -> Any:
    """A copy with a new class embedding, as the card of a PEFT export says."""
    unet = copy.deepcopy(unet)
    width = next(w for name, w in unet.named_parameters() if "time_emb_proj.weight" in name).shape[1]
    unet.num_class_embeds, unet.class_embedding = rows, torch.nn.Embedding(rows, width)
    return unet


def check_base(base: Base, folder: Path) -> None:
    c = load_file(folder / "check" / "check.safetensors")
    close("prediction", c["prediction"], predict(base.unet, c["sample"], c["timestep"], c.get("label")))
    drawn = load_file(folder / "drawn.safetensors")
    x, bars = drawn["noise"], base.scheduler.alphas_cumprod
    step = len(bars) // 10
    base.scheduler.set_timesteps(10)
    for t in range(len(bars) - 1, 0, -step):  # DDIM, from the estimates of the library's own scheduler
        y = predict(base.unet, x, torch.tensor(t), drawn["class"] if "label" in c else None)
        if isinstance(base.scheduler, diffusers.DDPMScheduler):
            scheduler = diffusers.DDIMScheduler.from_config(base.scheduler.config)
            scheduler.set_timesteps(10)
            clean = scheduler.step(y, t, x).pred_original_sample
        else:
            clean = base.scheduler.step(y, t, x)[1]
        noise = (x - bars[t].sqrt() * clean) / (1 - bars[t]).sqrt()
        x = base.scheduler.add_noise(clean, noise, torch.tensor([t - step])) if t >= step else clean
    if base.autoencoder:
        x = base.autoencoder.decode(x / base.scale_factor)
        images = base.low + (1 - base.low) * drawn["images"] / 255
        close("latents", drawn["latents"], base.scale_factor * base.autoencoder.encode(images)[0])
    same_images("the base", (x - base.low) / (1 - base.low), drawn["images"])


def loda(down: torch.Tensor, up: torch.Tensor, layer: Any, inputs: tuple[torch.Tensor, ...], output: torch.Tensor) -> torch.Tensor:
    if down.dim() == 4:
        return output + 1.5 * F.conv2d(F.silu(F.conv2d(inputs[0], down, None, layer.stride, layer.padding)), up)
    return output + 1.5 * F.linear(F.silu(F.linear(inputs[0], down)), up)


def check_gradients(base: Base, folder: Path) -> None:
    c, got = load_file(folder / "check" / "check.safetensors"), load_file(folder / "gradients.safetensors")
    weights = {name.removeprefix("base_model.model."): w.double().requires_grad_() for name, w in load_file(folder / "pipeline" / "adapter.safetensors").items()}
    unet = with_classes(base.unet, 4).double()
    unet.class_embedding.weight = weights["class_embedding.weight"] = torch.nn.Parameter(weights["class_embedding.weight"])
    for name, layer in unet.named_modules():
        if isinstance(layer, torch.nn.Conv2d | torch.nn.Linear):
            layer.register_forward_hook(partial(loda, weights[name + ".lora_A.weight"], weights[name + ".lora_B.weight"]))
    for i, (x, t, label) in enumerate(zip(c["sample"], c["timestep"], c["label"], strict=True)):
        y = predict(unet, x[None].double(), t, label[None])
        close("prediction with LoDA", c["prediction"][i], y[0])
        gradients = dict(zip(weights, torch.autograd.grad((y - x).square().mean(), list(weights.values())), strict=True))
        largest = max(g.abs().max() for g in gradients.values())
        for name, want in gradients.items():  # some vanish by symmetry
            assert (got[name][i] - want).abs().max() <= 1e-4 * max(want.abs().max(), 0.01 * largest), f"gradient of {name}, example {i}"


def check_pipeline(folder: Path) -> None:
    c = load_file(folder / "check" / "check.safetensors")
    pipe = diffusers.DiffusionPipeline.from_pretrained(str(folder / "pipeline"), trust_remote_code=True).to("cpu")
    pipe.save_pretrained(folder / "again")
    pipe = diffusers.DiffusionPipeline.from_pretrained(str(folder / "again"), trust_remote_code=True)
    pipe.set_progress_bar_config(disable=True)
    images = pipe(latents=c["noise"], class_labels=c["class"].int(), num_inference_steps=10, output_type="np").images
    same_images(folder.name, torch.from_numpy(images).permute(0, 3, 1, 2), c["images"])


def check_peft(base: Base, folder: Path) -> None:
    c = load_file(folder / "check" / "check.safetensors")
    unet = PeftModel.from_pretrained(with_classes(base.unet, 4), folder / "peft")
    close("prediction with LoRA", c["prediction"], predict(unet, c["sample"], c["timestep"], c["label"]))


def check_refusals(folder: Path) -> None:
    base = BASES["monai-latent"]
    unet: Callable[..., Any] = partial(nets.DiffusionModelUNet, in_channels=1, out_channels=1, num_res_blocks=1, channels=(8,), attention_levels=(True,), norm_num_groups=4)
    usual = {"unet": base.unet, "scheduler": base.scheduler, "size": 16, "image_range": (0, 1), "autoencoder": base.autoencoder, "scale_factor": 1}
    for name, change in {
        "2D networks": {"unet": unet(3)},
        "cross-attention": {"unet": unet(2, with_conditioning=True, cross_attention_dim=4)},
        "not flow matching": {"scheduler": schedulers.RFlowScheduler()},
        "sigmoid_beta": {"scheduler": schedulers.DDPMScheduler(schedule="sigmoid_beta")},
        "prediction_type is sample": {"scheduler": schedulers.DDPMScheduler(prediction_type="sample")},
        "VQVAE": {"autoencoder": nets.VQVAE(2, 1, 1)},
        "use_convtranspose": {"autoencoder": nets.AutoencoderKL(2, use_convtranspose=True)},
        "together": {"scale_factor": None},
        "multiples of 4": {"size": 18},
        "image_range": {"image_range": (0, 255)},
    }.items():
        with pytest.raises(ValueError, match=name):
            save_monai_base(folder, **usual | change)
        assert not folder.exists()


root = Path(sys.argv[1])
for name, base in BASES.items():
    base.save(root / name / "base")
print("saved", flush=True)
input()
for name, base in BASES.items():
    print(name, file=sys.stderr)
    check_base(base, root / name)
    check_gradients(base, root / name / "loda")
    check_peft(base, root / name / "lora")
    check_pipeline(root / name / "loda")
    check_pipeline(root / name / "lora")
    check_pipeline(root / name / "linear")
check_refusals(root / "refused")
