"""Writes a base's folder from networks of MONAI, so that the dploda program never opens a pickle."""

import json
import operator
import os
import shutil
from pathlib import Path
from typing import Any

import numpy as np

from dploda.program import Error, query


def save_monai_base(
    folder: str | os.PathLike[str], unet: Any, scheduler: Any, *, size: int | tuple[int, int], image_range: tuple[float, float],
    autoencoder: Any = None, scale_factor: float | None = None,
) -> Path:
    """Writes MONAI's 2D DiffusionModelUNet into a new folder, which `--base` then takes. It needs the package safetensors.

    The networks do not know how they were trained, so say it:
        scheduler: the DDPMScheduler, DDIMScheduler or PNDMScheduler of the training.
        size: the side, or the height and width, of the training images in pixels.
        image_range: (0, 1) or (-1, 1), to which their intensities were scaled.
        autoencoder, scale_factor: the AutoencoderKL of a latent model, and the factor of its LatentDiffusionInferer.

    Raises ValueError for what dploda cannot compute, and then leaves no file.
    """
    from monai.networks.nets import AutoencoderKL, DiffusionModelUNet
    from safetensors.torch import save_file

    if tuple(image_range) not in ((0, 1), (-1, 1)):
        raise ValueError(f"image_range must be (0, 1) or (-1, 1), not {image_range}")
    if (autoencoder is None) != (scale_factor is None):
        raise ValueError("give autoencoder and scale_factor together; the factor is 1 if the latents were not scaled")
    unit_range = bool(image_range[0] == 0)
    sides = [operator.index(side) for side in np.broadcast_to(size, 2)]
    networks = {}
    if scale_factor is not None:
        autoencoder = unwrap(autoencoder, AutoencoderKL)
        networks["vae"] = autoencoder, autoencoder_config(autoencoder) | {"scaling_factor": float(scale_factor), "unit_range": unit_range}
        factor = 2 ** (len(autoencoder.encoder.channels) - 1)
        if any(side % factor for side in sides):
            raise ValueError(f"size is {size}, and this autoencoder takes multiples of {factor}")
        sides, unit_range = [side // factor for side in sides], False
    unet = unwrap(unet, DiffusionModelUNet)
    networks["unet"] = unet, unet_config(unet) | {"sample_size": sides, "unit_range": unit_range}
    files = {f"{name}/config.json": config for name, (_, config) in networks.items()}
    files["scheduler/scheduler_config.json"] = scheduler_config(scheduler)
    files["model_index.json"] = {name: ["monai", type(network).__name__] for name, (network, _) in networks.items()}

    base = Path(folder)
    if base.exists() and any(base.iterdir()):
        raise FileExistsError(f"{base} is not empty: name a new folder")
    existed = base.exists()
    try:
        for name, (network, _) in networks.items():
            (base / name).mkdir(parents=True)
            tensors = {key: tensor.cpu().float().contiguous() for key, tensor in network.state_dict().items()}
            save_file(tensors, base / name / "diffusion_pytorch_model.safetensors", {"format": "pt"})
        for name, content in files.items():  # the index comes last: a folder that has one is whole
            (base / name).parent.mkdir(exist_ok=True)
            (base / name).write_text(json.dumps(content, indent=2, default=lambda value: value.tolist()) + "\n", encoding="utf-8")
        query("inspect", base.absolute())
    except BaseException as error:
        (base / "model_index.json").unlink(missing_ok=True)
        for part in [base / name for name in [*networks, "scheduler"]] if existed else [base]:
            shutil.rmtree(part, ignore_errors=True)
        if isinstance(error, Error):
            raise ValueError(str(error)) from None
        raise
    return base


def unwrap(network: Any, kind: Any) -> Any:
    """The 2D network inside torch.compile's or DistributedDataParallel's wrapper."""
    while hasattr(network, "_orig_mod") or hasattr(network, "module"):
        network = getattr(network, "_orig_mod", None) or network.module
    if getattr(type(network), "forward", None) is not kind.forward:
        raise ValueError(
            f"dploda takes monai.networks.nets.{kind.__name__}, not {type(network).__module__}.{type(network).__name__}; "
            "weights of the package monai-generative load into it by load_old_state_dict"
        )
    if (dims := parts(network, "Convolution")[0].spatial_dims) != 2:
        raise ValueError(f"spatial_dims of this {kind.__name__} is {dims}; dploda takes 2D networks")
    return network


def parts(network: Any, kind: str) -> list[Any]:
    return [module for module in network.modules() if type(module).__name__ == kind]


def shared_config(network: Any) -> dict[str, Any]:
    """The arguments that both networks have, and that only their layers remember."""
    norm, attentions = parts(network, "GroupNorm")[0], parts(network, "SABlock")
    return {
        "spatial_dims": 2, "norm_num_groups": norm.num_groups, "norm_eps": norm.eps,
        "include_fc": all(a.include_fc for a in attentions), "use_combined_linear": any(a.use_combined_linear for a in attentions),
    }


def unet_config(unet: Any) -> dict[str, Any]:
    if unet.with_conditioning:
        raise ValueError("this DiffusionModelUNet has cross-attention (with_conditioning); dploda takes those with class labels or with no condition")
    return shared_config(unet) | {
        "_class_name": "DiffusionModelUNet", "in_channels": unet.in_channels, "out_channels": unet.out_channels,
        "channels": list(unet.block_out_channels), "num_res_blocks": list(unet.num_res_blocks),
        "attention_levels": [bool(a) for a in unet.attention_levels], "num_head_channels": list(unet.num_head_channels),
        "resblock_updown": bool(unet.down_blocks[0].resblock_updown), "num_class_embeds": unet.num_class_embeds,
    }


def autoencoder_config(autoencoder: Any) -> dict[str, Any]:
    encoder, decoder = autoencoder.encoder, autoencoder.decoder
    if parts(decoder, "ConvTranspose2d"):
        raise ValueError("this AutoencoderKL has use_convtranspose; dploda takes those that upsample to the nearest pixel")
    in_levels = sum(encoder.num_res_blocks)
    return shared_config(autoencoder) | {
        "_class_name": "MonaiAutoencoderKL", "in_channels": encoder.in_channels, "out_channels": decoder.out_channels,
        "latent_channels": autoencoder.latent_channels, "channels": list(encoder.channels), "num_res_blocks": list(encoder.num_res_blocks),
        "attention_levels": [bool(a) for a in encoder.attention_levels],
        "with_encoder_nonlocal_attn": len(parts(encoder, "AEKLResBlock")) > in_levels,
        "with_decoder_nonlocal_attn": len(parts(decoder, "AEKLResBlock")) > in_levels,
    }


def scheduler_config(scheduler: Any) -> dict[str, Any]:
    """The same noise in diffusers' terms. A scheduler of MONAI keeps its values of β, but not their schedule's name."""
    if not hasattr(scheduler, "betas"):
        raise ValueError(f"{type(scheduler).__name__} has no betas; dploda takes denoising networks, not flow matching")
    prediction = str(scheduler.prediction_type)
    if prediction not in ("epsilon", "v_prediction"):
        raise ValueError(f"prediction_type is {prediction}; dploda takes networks that predict epsilon or v_prediction")
    betas = scheduler.betas.cpu().double().numpy()
    steps, first, last = len(betas), float(f"{betas[0]:.6g}"), float(f"{betas[-1]:.6g}")
    signal = np.cos((np.arange(steps + 1) / steps + 0.008) / 1.008 * np.pi / 2) ** 2
    schedules = {
        "linear": np.linspace(first, last, steps),
        "scaled_linear": np.linspace(first**0.5, last**0.5, steps) ** 2,
        "squaredcos_cap_v2": np.minimum(1 - signal[1:] / signal[:-1], 0.999),
    }
    for name, values in schedules.items():
        if np.allclose(betas, values, rtol=1e-3, atol=5e-7):  # MONAI computes them in float32
            return {
                "_class_name": "DDPMScheduler", "prediction_type": prediction, "num_train_timesteps": steps,
                "beta_schedule": name, "beta_start": first, "beta_end": last,
            }
    raise ValueError("the scheduler's noise is none of linear_beta, scaled_linear_beta and cosine with s=0.008; dploda does not take sigmoid_beta or a schedule of your own")
