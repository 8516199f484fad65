"""Writes what diffusers and torch save of a network beside its plain folder, for the tests of
package pretrained.

    python tools/golden_saved.py    # model/pretrained/testdata/saved, from the repository's root

    averaged   a moving average, by EMAModel.save_pretrained
    compiled   the same weights as a compiled network's state_dict names them
"""

import pathlib
import shutil

import torch
from diffusers import UNet2DModel
from diffusers.training_utils import EMAModel
from safetensors.torch import save_file

OUT = pathlib.Path("model/pretrained/testdata/saved")


def main() -> None:
    shutil.rmtree(OUT, ignore_errors=True)
    torch.manual_seed(1)
    unet = UNet2DModel(
        sample_size=8, block_out_channels=(4,), layers_per_block=1, norm_num_groups=2, add_attention=False,
        down_block_types=("DownBlock2D",), up_block_types=("UpBlock2D",),
    )
    EMAModel(unet.parameters(), use_ema_warmup=True, model_cls=UNet2DModel, model_config=unet.config).save_pretrained(OUT / "averaged")
    unet.save_config(OUT / "compiled")
    save_file(torch.compile(unet).state_dict(), OUT / "compiled" / "diffusion_pytorch_model.safetensors", metadata={"format": "pt"})


if __name__ == "__main__":
    main()
