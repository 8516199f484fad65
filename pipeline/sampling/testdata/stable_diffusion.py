"""The other side of TestStableDiffusionEqualsDiffusers: stable_diffusion.py FOLDER ""|1.5|2.1|fixture

It saves pipelines with random weights under FOLDER: small ones, or one of a published size. Then it prints a line, waits for
one, and holds what dploda has made of each against diffusers, transformers and PEFT. With "fixture" it only writes the
first small one, as model/pretrained/testdata/prompted has it.
"""

import json
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import diffusers
import tokenizers
import torch
import transformers
from peft import PeftModel
from safetensors.torch import load_file, save_file
from torch.nn import functional as F

torch.set_num_threads(1)
torch.manual_seed(1)
for library in diffusers, transformers:
    library.logging.set_verbosity_error()
    library.utils.logging.disable_progress_bar()

BEGIN, END = "<|startoftext|>", "<|endoftext|>"
# The first three are the classes'. The others only test the tokenizer.
PROMPTS = [
    "A chest X-ray!", "pneumonia's  shadow,\tgrade 12", "Röntgen_bild 肺 " * 30, "", " it'll  DO ", "Ünï-code é e\u0301 İ ½ 🙂!!", "a<|endoftext|>b", "x\u00a0y\u2003z\n",
]  # fmt: skip
CROSS_DOWN, CROSS_UP = "CrossAttnDownBlock2D", "CrossAttnUpBlock2D"
SMALL: dict[str, dict[str, Any]] = {
    "one": {  # as 1.x
        "unet": {"sample_size": 4, "block_out_channels": (8, 16), "layers_per_block": 1, "attention_head_dim": 2, "norm_num_groups": 4, "cross_attention_dim": 16,
                 "down_block_types": (CROSS_DOWN, "DownBlock2D"), "up_block_types": ("UpBlock2D", CROSS_UP)},
        "text": {"hidden_size": 16, "intermediate_size": 32, "num_hidden_layers": 2, "num_attention_heads": 2, "max_position_embeddings": 24},
    },
    "two": {  # as 2.x, and wide enough for the kernels of the true sizes: heads of 24 channels on 96 pixels
        "unet": {"sample_size": (8, 12), "block_out_channels": (48, 32), "layers_per_block": 1, "attention_head_dim": (2, 4), "norm_num_groups": 8, "cross_attention_dim": 32,
                 "down_block_types": (CROSS_DOWN, CROSS_DOWN), "up_block_types": (CROSS_UP, CROSS_UP), "use_linear_projection": True, "upcast_attention": True},
        "text": {"hidden_size": 32, "intermediate_size": 48, "num_hidden_layers": 1, "num_attention_heads": 4, "hidden_act": "gelu"},
        "prediction_type": "v_prediction", "pad": "!", "as_published": True,
    },
    "odd": {  # 512 pixels wide, where other bases' latents are decoded in tiles
        "unet": {"sample_size": (4, 64), "block_out_channels": (6, 9, 12), "layers_per_block": (1, 2, 1), "attention_head_dim": (1, 3, 2), "norm_num_groups": 3, "cross_attention_dim": 10,
                 "down_block_types": ("DownBlock2D", CROSS_DOWN, "DownBlock2D"), "up_block_types": (CROSS_UP, "UpBlock2D", CROSS_UP), "transformer_layers_per_block": (2, 1, 1),
                 "downsample_padding": 0, "flip_sin_to_cos": False, "freq_shift": 1, "time_embedding_dim": 14, "norm_eps": 1e-3},
        "text": {"hidden_size": 10, "intermediate_size": 7, "num_hidden_layers": 3, "num_attention_heads": 5, "max_position_embeddings": 13}, "tokens": 11, "levels": 4,
    },
}  # fmt: skip
PUBLISHED: dict[str, dict[str, Any]] = {
    "1.5": {"side": 32, "text": {"hidden_size": 768, "intermediate_size": 3072, "num_hidden_layers": 12, "num_attention_heads": 12, "vocab_size": 49408}},
    "2.1": {
        "text": {"hidden_size": 1024, "intermediate_size": 4096, "num_hidden_layers": 23, "num_attention_heads": 16, "vocab_size": 49408, "hidden_act": "gelu"},
        "side": 16, "prediction_type": "v_prediction", "pad": "!", "as_published": True,
    },
}  # fmt: skip


def vocabulary() -> tuple[dict[str, int], list[tuple[str, str]]]:
    """CLIP's order: the bytes, the bytes that end a word, some merges, and the special tokens."""
    letters = sorted(tokenizers.pre_tokenizers.ByteLevel.alphabet())
    merges = [("c", "h"), ("s", "t</w>"), ("e", "st</w>"), ("ch", "est</w>"), ("r", "a"), ("ra", "y</w>"), ("'", "s</w>"), ("Ã", "¶"), ("o", "n"), ("!", "!</w>"), ("a", "d")]
    return {token: i for i, token in enumerate([*letters, *(c + "</w>" for c in letters), *map("".join, merges), BEGIN, END])}, merges


def save(folder: Path, case: dict[str, Any]) -> None:
    ids, merges = vocabulary()
    text = transformers.CLIPTextModel(transformers.CLIPTextConfig(**{"vocab_size": len(ids), "bos_token_id": ids[BEGIN], "eos_token_id": ids[END]} | case["text"]))
    length, pad = case.get("tokens", text.config.max_position_embeddings), case.get("pad", END)
    tokenizer = transformers.CLIPTokenizer(ids, merges, pad_token=pad, model_max_length=length)
    unet = diffusers.UNet2DConditionModel.from_config(case["unet"])
    vae = diffusers.AutoencoderKL(
        down_block_types=("DownEncoderBlock2D",) * case.get("levels", 2), up_block_types=("UpDecoderBlock2D",) * case.get("levels", 2),
        block_out_channels=(4,) * case.get("levels", 2), norm_num_groups=2, scaling_factor=4,
    )  # fmt: skip
    for network in text, unet, vae:
        for weight in network.requires_grad_(False).parameters():
            if weight.dim() == 1:  # norms start at 1 and 0
                weight += 0.1 * torch.randn_like(weight)
    for layer in text.modules():  # transformers' start is so small that attention would be uniform
        if isinstance(layer, torch.nn.Linear):
            layer.reset_parameters()
    scheduler = diffusers.PNDMScheduler(1000, 0.00085, 0.012, "scaled_linear", skip_prk_steps=True, steps_offset=1, prediction_type=case.get("prediction_type", "epsilon"))
    diffusers.StableDiffusionPipeline(vae, text, tokenizer, unet, scheduler, None, None, requires_safety_checker=False).save_pretrained(folder)
    if case.get("as_published"):
        save_as_published(folder, ids, merges, pad, length)


def save_as_published(folder: Path, ids: dict[str, int], merges: list[tuple[str, str]], pad: str, length: int) -> None:
    """Rewrites the text encoder and the tokenizer in the form of transformers 4, in which Stable Diffusion was published."""
    (folder / "tokenizer" / "tokenizer.json").unlink()
    special = {name: {"content": token, "normalized": True} for name, token in {"bos_token": BEGIN, "eos_token": END, "unk_token": END}.items()}
    for name, content in {
        "vocab.json": json.dumps(ids),
        "merges.txt": "".join(f"{a} {b}\n" for a, b in [("#version:", "0.2"), *merges]),
        "special_tokens_map.json": json.dumps(special | {"pad_token": pad}),
        "tokenizer_config.json": json.dumps({k: v | {"__type": "AddedToken"} for k, v in special.items()} | {"pad_token": END, "model_max_length": length, "tokenizer_class": "CLIPTokenizer"}),
    }.items():
        (folder / "tokenizer" / name).write_text(content, encoding="utf-8")
    path = folder / "text_encoder" / "model.safetensors"
    weights = {"text_model." + name.removeprefix("text_model."): w.half() for name, w in load_file(path).items()}
    save_file(weights | {"text_model.embeddings.position_ids": torch.arange(length)[None]}, path, {"format": "pt"})


def original(folder: Path) -> Any:
    """The base's own pipeline, with the sampler of dploda's check."""
    pipe = diffusers.StableDiffusionPipeline.from_pretrained(folder / "base", dtype=torch.float32)
    pipe.scheduler = diffusers.DDIMScheduler.from_config(pipe.scheduler.config, timestep_spacing="trailing", clip_sample=False, set_alpha_to_one=True)
    pipe.set_progress_bar_config(disable=True)
    pipe.unet.requires_grad_(False)
    return pipe


def embedded(pipe: Any) -> dict[str, torch.Tensor]:
    with torch.no_grad():
        states = pipe.encode_prompt([*PROMPTS[:3], ""], "cpu", 1, False)[0]
    return {"ids": pipe.tokenizer(PROMPTS, padding="max_length", truncation=True, return_tensors="pt").input_ids.float(), "states": states}


def close(what: str, got: torch.Tensor, want: torch.Tensor) -> None:
    error = ((got - want).abs().max() / want.abs().max()).item()
    print(f"{what}: relative error {error:.2g}", file=sys.stderr)
    assert got.shape == want.shape and error <= 1e-4


def same_images(what: str, draw: Callable[..., Any], c: dict[str, torch.Tensor]) -> None:
    """draw takes the noise and the classes of dploda's images."""
    levels = c["images"][:EXAMPLES]
    got = torch.from_numpy(draw(c["noise"][:EXAMPLES], c["class"][:EXAMPLES].int().tolist()).images).permute(0, 3, 1, 2)
    difference = (got * 255 - levels).abs().max().item()
    print(f"{what}: at most {difference:.2f} levels apart", file=sys.stderr)
    assert ((levels > 0) & (levels < 255)).float().mean() > 0.3 and levels.std() > 5, "the images are blank"
    assert difference <= 0.6  # dploda's are rounded


def loda(down: torch.Tensor, up: torch.Tensor, layer: Any, inputs: tuple[torch.Tensor, ...], output: torch.Tensor) -> torch.Tensor:
    if down.dim() == 4:
        return output + 1.5 * F.conv2d(F.silu(F.conv2d(inputs[0], down, None, layer.stride, layer.padding)), up)
    return output + 1.5 * F.linear(F.silu(F.linear(inputs[0], down)), up)


def check_gradients(unet: Any, states: torch.Tensor, folder: Path) -> None:
    c = load_file(folder / "gradients.safetensors")
    weights = {name.removeprefix("base_model.model."): w.requires_grad_() for name, w in load_file(folder / "adapter.safetensors").items()}
    layers = {name: layer for name, layer in unet.named_modules() if isinstance(layer, torch.nn.Conv2d | torch.nn.Linear)}
    hooks = [layer.register_forward_hook(partial(loda, weights[name + ".lora_A.weight"], weights[name + ".lora_B.weight"])) for name, layer in layers.items()]
    for i in range(len(c["sample"]) - EXAMPLES, len(c["sample"])):
        x = c["sample"][i : i + 1]
        y = unet(x, c["timestep"][i].long(), states[c["label"][i : i + 1].long()]).sample
        close("prediction with LoDA", c["prediction"][i], y[0])
        gradients = dict(zip(weights, torch.autograd.grad((y - x).square().mean(), list(weights.values())), strict=True))
        largest = max(g.abs().max() for g in gradients.values())
        error = max((c[name][i] - g).abs().max() / max(g.abs().max(), 0.01 * largest) for name, g in gradients.items())
        print(f"gradient of example {i}: relative error {error:.2g} in the worst of {len(gradients)} tensors", file=sys.stderr)
        assert error <= 1e-4
    for hook in hooks:
        hook.remove()


def check_share(folder: Path) -> None:
    pipe = diffusers.DiffusionPipeline.from_pretrained(str(folder / "pipeline"), trust_remote_code=True)
    pipe.save_pretrained(folder / "again")
    pipe = diffusers.DiffusionPipeline.from_pretrained(str(folder / "again"), trust_remote_code=True)
    pipe.set_progress_bar_config(disable=True)
    same_images(f"the share's pipeline with {folder.name}", lambda x, classes: pipe(latents=x, class_labels=classes, num_inference_steps=STEPS, output_type="np"), load_file(folder / "images.safetensors"))


def check(folder: Path) -> None:
    pipe, got = original(folder), load_file(folder / "text.safetensors")
    want = embedded(pipe)
    assert torch.equal(got["ids"], want["ids"]), f"tokens:\n{got['ids']}\n{want['ids']}"
    close("embedded prompts", got["states"], want["states"])
    check_gradients(pipe.unet, want["states"], folder / "loda")

    def draw(x: torch.Tensor, classes: list[int]) -> Any:
        return pipe([PROMPTS[k] for k in classes], *(side * pipe.vae_scale_factor for side in x.shape[2:]), STEPS, latents=x, guidance_scale=2, output_type="np")

    images = load_file(folder / "lora" / "images.safetensors")
    pipe.load_lora_weights(folder / "lora" / "peft")
    same_images("load_lora_weights", draw, images)
    if not version:
        pipe = original(folder)
        PeftModel.from_pretrained(pipe.unet, folder / "lora" / "peft")
        same_images("PeftModel", draw, images)
        check_share(folder / "lora")
        check_share(folder / "loda")


root, version = Path(sys.argv[1]), sys.argv[2]
if version == "fixture":
    save(root / "base", SMALL["one"])
    save_file(embedded(original(root)), root / "golden.safetensors", {"prompts": json.dumps(PROMPTS)})
    sys.exit()
EXAMPLES, STEPS, cases = 4, 10, SMALL
if version:  # with a narrow autoencoder: model/autoencoder tests the published one
    network = json.loads((Path(__file__).parents[3] / "model/internal/stablediffusion/testdata" / f"{version}.json").read_text()) | {"sample_size": PUBLISHED[version]["side"]}
    EXAMPLES, STEPS, cases = 2, 2, {version: PUBLISHED[version] | {"unet": network, "levels": 4}}
for name, case in cases.items():
    save(root / name / "base", case)
print(json.dumps({"Prompts": PROMPTS, "Steps": STEPS}), flush=True)
input()
for name in cases:
    print(name, file=sys.stderr)
    check(root / name)
