"""Draws images with the network beside this file. diffusers finds it through model_index.json:

    from diffusers import DiffusionPipeline
    pipe = DiffusionPipeline.from_pretrained("FOLDER", trust_remote_code=True)  # this file
    images = pipe(batch_size=8).images

dploda wrote it, since UNet2DModel alone does not say how images go in: through
an autoencoder and pixel-unshuffle, under a class's label, with adapters, and through the
links that the run's other files supply.
"""

import inspect
import json
import os
import pathlib
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from functools import partial, wraps
from types import SimpleNamespace
from typing import Any, Optional, Union

import torch
from diffusers import AutoencoderKL, AutoencoderTiny, DDIMScheduler, DiffusionPipeline, ImagePipelineOutput, UNet2DConditionModel, UNet2DModel, VQModel
from diffusers.utils.torch_utils import randn_tensor
from huggingface_hub import hf_hub_download
from huggingface_hub.utils import EntryNotFoundError
from safetensors.torch import load
from torch.nn import functional as F

ADAPTER, PREFIX = "adapter.safetensors", "base_model.model."
LABELS = "labels.safetensors"  # its link comes before the cohorts are filled, since it draws the classes
PROMPTS = "prompts.safetensors"  # a text-to-image network has the embedded prompt of each class for its class embedding
MONAI = "monai_networks.py"
NETWORK = "config.json", "diffusion_pytorch_model.safetensors"
DOCUMENTS = "README.md", "privacy.json", "PRIVACY.md", "LICENSE-BASE.txt"

# diffusers runs the pipeline.py of every local folder in one module, so nothing outside the class may depend on the folder.
#
# Each further file NAME.safetensors has a function link(job, tensors, settings) in NAME.py. It reads the job's
# classes, attributes, randn, steps, scheduler, device, grey, latent and scale (the network sees scale · image + 1 - scale), and may set
#   condition: channels that the network gets beside the image;
#   denoise(predict, noise): what replaces the scheduler's loop;
#   prepare(starts): what changes the images from which denoise starts;
#   finish(images, refine): what changes the network's images, and may enlarge them;
#   refine(predict, like, images): the network's step within finish, on a grid of the shape and type of like;
#   paint(images): what adds a finding to the finished images, and painted: whether it does, for each class.


def loading() -> dict[str, Any]:
    """The variables of the from_pretrained that is making the pipeline. diffusers passes on neither its folder nor its token."""
    frame = inspect.currentframe()
    while frame and not (frame.f_code.co_name == "from_pretrained" and "cached_folder" in frame.f_locals):
        frame = frame.f_back
    return dict(frame.f_locals) if frame else {}


def read_files(unet: UNet2DModel | None, needed: Sequence[str]) -> dict[str, bytes]:
    """Reads the files that are no component, and the DOCUMENTS that there are, from the folder or revision that is loaded."""
    caller, network = loading(), pathlib.Path(unet.config.get("_name_or_path", "") if unet else "")
    folder = pathlib.Path(caller.get("cached_folder") or (network.parent if network.name == "unet" else network)).absolute()
    options = {name: caller[name] for name in ("token", "local_files_only") if caller.get(name) is not None}

    def read(name: str) -> bytes:
        path = folder / name
        if not path.is_file() and folder.parent.name == "snapshots":  # diffusers has fetched only the components
            repository = folder.parents[1].name.removeprefix("models--").replace("--", "/")
            path = pathlib.Path(hf_hub_download(repository, name, revision=folder.name, cache_dir=folder.parents[2], **options))
        return path.read_bytes()

    files = {name: read(name) for name in needed} | {"pipeline.py": pathlib.Path(__file__).read_bytes()}
    for name in DOCUMENTS:
        with suppress(FileNotFoundError, EntryNotFoundError):
            files[name] = read(name)
    return files


def loda(
    down: torch.Tensor, up: torch.Tensor, nonlinearity: Callable[[torch.Tensor], torch.Tensor],
    layer: torch.nn.Module, inputs: tuple[torch.Tensor, ...], output: torch.Tensor,
) -> torch.Tensor:
    """A forward hook that adds up(nonlinearity(down(x))) to a layer's output (arXiv 2406.05257)."""
    if down.dim() == 4:
        return output + F.conv2d(nonlinearity(F.conv2d(inputs[0], down, stride=layer.stride, padding=layer.padding)), up)
    return output + F.linear(nonlinearity(F.linear(inputs[0], down)), up)


def whole_cohorts(classes: torch.Tensor, size: int) -> torch.Tensor:
    """The indices of all images, and then each class's first as often as its last cohort has room."""
    members = [(classes == k).nonzero()[:, 0] for k in classes.unique()]
    return torch.cat([torch.arange(len(classes)), *(indices[:1].repeat(-len(indices) % size) for indices in members)])


def without_autocast(call: Callable[..., Any]) -> Callable[..., Any]:
    @wraps(call)
    def plain(pipeline: DiffusionPipeline, *args: Any, **options: Any) -> Any:
        with torch.autocast("cpu", enabled=False), torch.autocast(pipeline._execution_device.type, enabled=False):
            return call(pipeline, *args, **options)

    return plain


class DplodaPipeline(DiffusionPipeline):
    model_cpu_offload_seq = "unet->vae"
    _optional_components = ["unet", "vae"]

    def __init__(
        self,
        scheduler: DDIMScheduler,
        unet: Optional[Union[UNet2DModel, UNet2DConditionModel]] = None,
        vae: Optional[Union[AutoencoderKL, AutoencoderTiny, VQModel]] = None,  # on whose latents the network works
        unshuffle: int = 1,  # images come out of the network as pixel_unshuffle(unshuffle) makes them
        no_label_row: bool = False,  # the class embedding's last row stands for "no label"
        guidance_scale: Union[int, float] = 1,  # 1: no guidance
        id2label: Optional[dict] = None,  # diffusers compares these types, and does not know "dict | None"
        grey: bool = False,  # images are the mean of the network's three channels, or of the autoencoder's
        adapter: Optional[dict] = None,  # ADAPTER lies beside this file: its scale, nonlinearity, time_range, and whether it is merged
        links: Optional[dict] = None,  # the settings of each further file
        chain: str = "",  # their names in order, with spaces between: diffusers takes a list for a component
        cohort: int = 1,  # so many images of a class are drawn together
        num_inference_steps: int = 50,
        autoguidance: bool = False,  # guidance leads away from the network without its adapters
        monai: str = "",  # the networks that MONAI builds, since diffusers cannot load them: "unet" or "unet vae"
    ) -> None:
        super().__init__()
        # All is read now, so that the pipeline needs neither its folder nor the hub again.
        modules = [pathlib.Path(name).with_suffix(".py").name for name in chain.split()]
        networks = {name: [f"{name}/{file}".removeprefix("unet/") for file in NETWORK] for name in monai.split()}
        prompts = [PROMPTS] if isinstance(unet, UNet2DConditionModel) else []
        self.files = read_files(unet, [*chain.split(), *modules, *prompts, *([ADAPTER] if adapter else []), *([MONAI] if monai else []), *sum(networks.values(), [])])
        self.prompts = load(self.files[PROMPTS])["prompt_embeds"] if prompts else None
        built = {name: self.run_code(MONAI)["COMPONENTS"][name](*map(self.files.get, files)) for name, files in networks.items()}
        self.register_modules(**{"unet": unet, "scheduler": scheduler, "vae": vae} | built)
        self.register_to_config(
            unshuffle=unshuffle, no_label_row=no_label_row, guidance_scale=guidance_scale, id2label=id2label,
            grey=grey, adapter=adapter, links=links, chain=chain, cohort=cohort,
            num_inference_steps=num_inference_steps, autoguidance=autoguidance, monai=monai,
        )

    def row_count(self) -> int:
        return (self.unet.config.num_class_embeds or 0) if self.prompts is None else len(self.prompts)

    def rows(self, batch_size: int, class_labels: Any) -> torch.Tensor | None:
        """The class embedding's row of each image; without labels the classes take turns."""
        if not (count := self.row_count()):
            return None
        if class_labels is None:
            return torch.arange(batch_size) % max(count - self.config.no_label_row, 1)
        named = {name: int(row) for row, name in (self.config.id2label or {}).items()}
        rows = [named.get(label, -1) if isinstance(label, str) else int(label) for label in class_labels]
        if not all(0 <= row < count for row in rows):
            raise ValueError(f"class_labels must be {self.config.id2label or f'0 to {count - 1}'}, not {class_labels}")
        return torch.tensor(rows)

    def run_code(self, file: str) -> dict[str, Any]:
        """Runs a file in a namespace of its own: imported, it would be that of the first folder which was loaded."""
        namespace: dict[str, Any] = {"__name__": __name__}
        exec(compile(self.files[file], file, "exec"), namespace)
        return namespace

    def apply_link(self, name: str, job: SimpleNamespace) -> None:
        self.run_code(pathlib.Path(name).with_suffix(".py").name)["link"](job, load(self.files[name]), self.config.links[name])

    def save_config(self, save_directory: str | os.PathLike, **options: Any) -> None:
        """save_pretrained ends with this. It adds the code, the files that are no component, and the privacy statement."""
        super().save_config(save_directory, **options)
        folder = pathlib.Path(save_directory)
        index = json.loads((folder / self.config_name).read_text(encoding="utf-8"))
        index["_class_name"] = ["pipeline", type(self).__name__]
        for key in "_name_or_path", *self.config.monai.split():
            index.pop(key, None)
        (folder / self.config_name).write_text(json.dumps(index, indent=2), encoding="utf-8")
        for name, content in self.files.items():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_bytes(content)

    def adapter_hooks(self) -> list[tuple[torch.nn.Module, Callable[..., torch.Tensor]]]:
        """Each adapted layer with the hook that adds its adapter, or that subtracts a merged one outside its time range."""
        if not (adapter := self.config.adapter):
            return []
        weights = {name.removeprefix(PREFIX): w.to(self._execution_device, self.unet.dtype) for name, w in load(self.files[ADAPTER]).items()}
        nonlinearity = {"silu": F.silu, "relu": F.relu, "identity": torch.nn.Identity()}[adapter["nonlinearity"]]
        layers = [name.removesuffix(".lora_A.weight") for name in weights if name.endswith(".lora_A.weight")]
        return [
            (self.unet.get_submodule(n), partial(loda, weights[n + ".lora_A.weight"], adapter["scale"] * weights[n + ".lora_B.weight"], nonlinearity))
            for n in layers
        ]

    # Steering takes gradients, and mixes the network's results with its own in full precision.
    @torch.inference_mode(False)
    @torch.no_grad()
    @without_autocast
    def __call__(
        self,
        batch_size: int = 1,
        class_labels: Any = None,  # a number or a name, or one for each image, in Python's, NumPy's or PyTorch's types
        generator: torch.Generator | list[torch.Generator] | None = None,
        eta: float = 0.0,
        num_inference_steps: int | None = None,
        guidance_scale: float | None = None,
        latents: torch.Tensor | None = None,  # the noise to begin from
        prototypes: torch.Tensor | None = None,
        output_type: str = "pil",
        return_dict: bool = True,
        where: dict[str, Any] | None = None,  # values that all images have, in a run with several labels
    ) -> ImagePipelineOutput | tuple:
        config, device, dtype = self.unet.config, self._execution_device, self.unet.dtype
        channels = min(config.in_channels, config.out_channels)  # without a prototype, or a learned variance
        unit_range = config.get("unit_range", False)  # the network has learnt from images of 0 to 1
        if hasattr(class_labels, "tolist"):
            class_labels = class_labels.tolist()
        if isinstance(class_labels, (int, float, str)):
            class_labels = [class_labels] * (batch_size if latents is None else len(latents))
        if class_labels is not None:
            batch_size = len(class_labels)
        if latents is None:
            size = config.sample_size
            shape = (batch_size, channels, *((size, size) if isinstance(size, int) else size))
            latents = randn_tensor(shape, generator=generator, device=device, dtype=dtype)
        if num_inference_steps is None:
            num_inference_steps = self.config.num_inference_steps
        wanted, rows = len(latents), self.rows(len(latents), class_labels)

        def randn(*shape: int) -> torch.Tensor:
            return randn_tensor(shape, generator=generator)

        table = SimpleNamespace(classes=None if class_labels is None else rows, count=wanted, where=where or {}, randn=randn, attributes=None, labels=None)
        chain = self.config.chain.split()
        if LABELS in chain:
            self.apply_link(LABELS, table)
            rows = table.classes
        elif where:
            raise ValueError("where= is for runs with several labels: use class_labels")
        if rows is not None and self.config.cohort > 1:
            source = whole_cohorts(rows, self.config.cohort)
            rows, prototypes = rows[source], None if prototypes is None else prototypes[source]
            table.attributes = None if table.attributes is None else table.attributes[source]
            if isinstance(generator, list) and len(generator) > 1:
                generator = [generator[i] for i in source]
            surplus = randn_tensor((len(rows), *latents.shape[1:]), generator=generator, device=device)[wanted:]
            latents = torch.cat([latents, surplus.to(latents)])
        job = SimpleNamespace(
            classes=rows, attributes=table.attributes, randn=randn, steps=num_inference_steps, scheduler=self.scheduler,
            device=device, grey=self.config.grey and self.vae is None, latent=self.vae is not None, condition=prototypes, denoise=None, targets=None,
            prepare=lambda starts: starts, finish=lambda images, _: images, refine=lambda _predict, _like, images: images,
            paint=lambda images: images, painted=None, scale=0.5 if unit_range else 1,
        )
        for file in chain:
            if file != LABELS:
                self.apply_link(file, job)
        no_condition = latents.new_zeros(len(latents), config.in_channels - channels, *latents.shape[2:]).to(device)
        condition = no_condition if job.condition is None else job.condition.to(device, dtype)
        hooks = self.adapter_hooks()
        scale = self.config.guidance_scale if guidance_scale is None else guidance_scale
        guided = scale != 1 and rows is not None and self.config.no_label_row
        if rows is not None:
            rows = rows.to(device)

        def network(x: torch.Tensor, t: torch.Tensor, labels: torch.Tensor | None, adapted: bool = True) -> torch.Tensor:
            with ExitStack() as attached:
                adapter = self.config.adapter
                if adapter and adapter.get("merged", False) != (adapted and bool(job.denoise or int(t) in range(*adapter["time_range"]))):
                    for layer, hook in hooks:
                        attached.enter_context(layer.register_forward_hook(hook))
                if self.prompts is not None:
                    return self.unet(x, t, self.prompts.to(x)[labels]).sample
                return self.unet(x, t, class_labels=labels).sample[:, :channels]

        def predict(x: torch.Tensor, t: torch.Tensor) -> torch.Tensor:
            y = network(torch.cat([x, condition], 1), t, rows)
            if not guided:
                return y
            plain = network(torch.cat([x, no_condition], 1), t, torch.full_like(rows, self.row_count() - 1), not self.config.autoguidance)
            return plain + scale * (y - plain)

        x = latents.to(device, dtype)
        refine = partial(job.refine, predict, x)
        if job.denoise:
            x = job.denoise(predict, x)
        else:
            self.scheduler.set_timesteps(num_inference_steps, device=device)
            options = {"eta": eta, "use_clipped_model_output": True, "generator": generator}
            known = inspect.signature(self.scheduler.step).parameters  # of another scheduler, not all
            options = {name: value for name, value in options.items() if name in known}
            x = x * self.scheduler.init_noise_sigma
            for t in self.progress_bar(self.scheduler.timesteps):
                x = self.scheduler.step(predict(self.scheduler.scale_model_input(x, t), t), t, x, **options).prev_sample
        x = F.pixel_shuffle(x, self.config.unshuffle)
        if job.grey:
            x = x.mean(1, keepdim=True)
        if unit_range:
            x = (2 * x - 1).clamp(min=-1)
        if self.vae is not None:
            x = self.vae.decode(x / self.vae.config.scaling_factor + (self.vae.config.get("shift_factor") or 0)).sample
            if self.config.grey:
                x = x.clamp(-1, 1).mean(1, keepdim=True)
        images = (job.paint(job.finish(x, refine))[:wanted] / 2 + 0.5).clamp(0, 1)
        images = images.cpu().permute(0, 2, 3, 1).float().numpy()
        if output_type == "pil":
            images = self.numpy_to_pil(images)
        output = ImagePipelineOutput(images=images)
        if table.labels is not None:
            output["labels"] = table.labels
        return output if return_dict else output.to_tuple()
