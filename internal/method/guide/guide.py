"""Steers and classifies images by the guide of a dploda run, in PyTorch. Images are from -1 to 1."""

import hashlib
import json
import math
import os
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import Any

import torch
from torch import Tensor
from torch.nn import functional as F

# The statistics of formats 3 to 5. The filters and all settings of the steering are in the file.
BANDS, MIN_CONTRAST, FLATNESS = 16, 0.01, 0.05
INHERITED, INHERITED_GAIN = slice(16, 28), 1.5  # the channels that a level hands to the next
PEAKED, PEAK_WEIGHT = [9, 10, 11, 33, 34, 35], 5
MAPPED, MAP_SIDE = [*range(8), *range(16, 24)], 8
REDUCE_BLUR, POOL_BLUR, MAP_BLUR = 0.35, 0.6, 0.4
SMOOTHING = {"coarse": 0, "coarse_blur": 2, "window": 1}  # where the file has no such keys
BIAS_INPUT, CONTRAST_FLOOR = 0.2, 5e-6
CHANNEL_GAIN, MIN_DEVIATION = 4, 1e-3  # of the tokens' covariance
EFFECT_RIDGE = 0.1  # of the mean eigenvalue of the effects
PIXELS = {"image_mean": [0.485, 0.456, 0.406], "image_std": [0.229, 0.224, 0.225]}  # ImageNet's, for an encoder that names none


def coordinates(n: int) -> Tensor:
    return (2 * torch.arange(n) + 1 - n) / n


@cache
def gaussian(inputs: int, outputs: int, sigma: float) -> Tensor:
    z = (coordinates(outputs)[:, None] - coordinates(inputs)) * outputs / (2 * sigma)
    return F.normalize((-z * z / 2).exp() * (z.abs() < 5.9), p=1)


def blur(x: Tensor, sigma: float, size: Sequence[int] | None = None) -> Tensor:
    """Gaussian averages over sigma pixels of the result."""
    rows, columns = (gaussian(n, m, sigma).to(x) for n, m in zip(x.shape[2:], size or x.shape[2:], strict=True))
    return rows @ x @ columns.T


@cache
def positions(height: int, width: int) -> Tensor:
    y, x = torch.meshgrid(coordinates(height), coordinates(width), indexing="ij")
    bump = (-x * x - y * y).exp()
    return torch.stack([torch.full_like(x, 0.5), bump**1.5 - 0.5, bump**6 - 0.15, bump**20, y / 2, x / 2, (x * x - y * y) / 2])


def halved(size: Sequence[int]) -> list[int]:
    return [(n + 1) // 2 for n in size]


def spreads(images: Tensor) -> Tensor:
    """The root mean squares of the images' differences from their mean image, up to light and contrast."""
    x = (images - images.mean((2, 3), keepdim=True)).flatten(1)
    common = F.normalize(x.sum(0, keepdim=True))
    return (x - x @ common.T @ common).square().mean(1).sqrt().reshape(-1, 1, 1, 1)


def triangles(inputs: int, outputs: int, start: Tensor, length: Tensor) -> Tensor:
    """The weights with which each of some boxes is resampled along an axis."""
    step = (length * inputs / outputs).reshape(-1, 1, 1, 1)
    centres = inputs * start.reshape(-1, 1, 1, 1) + (torch.arange(outputs).to(step)[:, None] + 0.5) * step - 0.5
    return F.normalize((step.clamp(min=1) - (torch.arange(inputs).to(step) - centres).abs()).clamp(min=0), p=1, dim=3)


def precondition(gradient: Tensor, variance: Tensor, averaging: float, s: dict[str, float]) -> Tensor:
    """Smooths a gradient, and divides it by its local running root mean square as in Adam. It updates the variance."""
    d = blur(gradient, s["blur"])
    luma = d.mean(1, keepdim=True)
    d = luma + s["chroma"] * blur(d - luma, s["chroma_blur"])
    d = F.normalize(d + s["coarse"] * blur(d, s["coarse_blur"]), dim=(1, 2, 3)) * math.sqrt(d[0].numel())
    variance.lerp_(blur(d.square().mean(1, keepdim=True), s["window"]), averaging)
    return d / (variance + s["epsilon"]).sqrt()


def mask(images: Tensor, s: dict[str, float]) -> Tensor:
    """Shortens the steps where an image has less contrast than elsewhere."""
    masking, detail = s.get("masking", 0), images - blur(images, s["coarse_blur"])
    contrast = blur(detail.square().mean(1, keepdim=True), s["coarse_blur"]) + CONTRAST_FLOOR
    return ((1 + masking) / (1 + masking * contrast.mean((2, 3), keepdim=True) / contrast)).sqrt()


def damp(module: torch.nn.Module, fraction: float) -> None:
    """Makes a module drop a fraction of its gradient."""
    module.register_forward_hook(lambda _module, _inputs, y: y.lerp(y.detach(), fraction))


class Model:
    """Each class's mean features of one kind, and a linear classifier of them."""

    def __init__(self, tensors: dict[str, Tensor], steering: dict[str, Any]) -> None:
        self.tensors, self.steering = tensors, steering
        self.effect: Tensor | float = 0  # of the attributes, for each image of the cohort under way
        self.pull = 0.0

    def condition(self, k: int, attributes: Tensor, contrast: float, pull: float) -> None:
        """Sets the effects for a cohort of class k."""
        t = self.tensors
        means = t["attribute_means"][k].repeat(len(attributes), 1)
        indicators = torch.zeros_like(means).scatter(1, attributes.to(means.device) + t["attribute_starts"].long(), 1)
        self.effect, self.pull = contrast * (indicators - means) @ t["attribute_basis"].T @ t["effects"], pull

    def own_error(self, features: Tensor, k: int, metric: Tensor | float) -> Tensor | float:
        """Points each image to its own prediction, within the span of the effects."""
        if not self.pull:
            return 0
        weighted = self.tensors["effects"] * metric
        gram, error = weighted @ self.tensors["effects"].T, self.tensors["means"][k] + self.effect - features.detach()
        gram += EFFECT_RIDGE * (gram.trace() + 1e-12) / len(gram) * torch.eye(len(gram)).to(gram)
        return self.pull * error @ weighted.T @ gram.inverse() @ weighted

    def standardise(self, statistics: Tensor) -> Tensor:
        """The pooled mean stands for the first statistics, where a thumbnail lacks them."""
        t = self.tensors
        first = len(t["centre"]) - statistics.shape[1]
        return torch.cat([(t["pooled"] + self.effect)[..., :first].expand(len(statistics), -1), (statistics - t["centre"][first:]) * t["gains"][first:]], 1)

    def logits(self, features: Tensor) -> Tensor:
        x = F.pad(F.normalize((features - self.tensors["pooled"]) * self.tensors["relevance"]), (0, 1), value=BIAS_INPUT)
        return x @ self.tensors["weights"][:, : x.shape[1]].T

    def assign(self, deviations: Tensor, k: int) -> Tensor:
        """Gives each image a component of class k, within their quotas. Those that lean most toward one choose first."""
        offsets, proportions = self.tensors["offsets"][k], self.tensors["proportions"][k]
        quotas, components = torch.zeros_like(proportions), [-1] * len(deviations)
        for _ in deviations:
            quotas[(proportions / (2 * quotas + 1)).argmax()] += 1
        for choice in (deviations @ offsets.T).flatten().argsort(descending=True, stable=True).tolist():
            image, component = divmod(choice, len(offsets))
            if components[image] < 0 and quotas[component] > 0:
                components[image] = component
                quotas[component] -= 1
        return torch.tensor(components, device=offsets.device)

    def mismatch(self, features: Tensor, k: int, metric: Tensor | float, assigned: "Assigned") -> Tensor:
        """Compares the cohort with class k at first, and from then on each of its parts with a component."""
        mean = self.tensors["means"][k]
        if self not in assigned:
            if "offsets" in self.tensors:
                assigned[self] = self.assign((features - features.mean(0)) * metric, k)
            return (mean - features.mean(0)).expand_as(features) * metric
        components = assigned[self]
        offsets, together = self.tensors["offsets"][k, components], F.normalize((components[:, None] == components).to(features), p=1)
        return (mean + offsets - offsets.mean(0) - together @ features) * metric

    def match(self, features: Tensor, k: int, metric: Tensor | float, assigned: "Assigned") -> Tensor:
        """Points to where the cohort has the mean features of class k, and the classifier recognises each image."""
        t, s, features = self.tensors, self.steering, features - self.effect
        d = self.mismatch(features.detach(), k, metric, assigned)
        if t["known"][k]:
            log_p = (self.logits(features) / s["temperature"]).log_softmax(1)[:, k, None]
            weight = (s["classifier"] * (1 - log_p.detach().exp())).clamp(max=1)
            d += weight * d.norm(dim=1, keepdim=True) * F.normalize(torch.autograd.grad(log_p.sum(), features)[0])
        return d


Assigned = dict[Model, Tensor]  # the components of a cohort's images, within one pass


def encoder_folder(source: str, sha256: str) -> Path:
    """Finds a folder, or a name on the hub, and refuses other weights than the run's."""
    from huggingface_hub import snapshot_download

    if not os.path.isdir(source):
        name, _, revision = source.partition("@")
        source = snapshot_download(name, revision=revision or "main", allow_patterns=["*config.json", "model*.safetensors*"])
    folder, digest = Path(source), hashlib.sha256()
    for file in list(folder.glob("model.safetensors")) or sorted(folder.glob("model-*.safetensors")):
        digest.update(file.read_bytes())
    if digest.hexdigest() != sha256:
        raise ValueError(f"the encoder in {folder} is not the run's, whose model.safetensors has the SHA-256 {sha256}")
    return folder


def pixel_statistics(folder: Path) -> dict[str, Any]:
    file = folder / "preprocessor_config.json"
    pixels: dict[str, Any] = PIXELS | (json.loads(file.read_bytes()) if file.exists() else {})
    return {"image_mean": [0] * 3, "image_std": [1] * 3} if pixels.get("do_normalize") is False else pixels


class Encoder(Model):
    """The model of a pre-trained encoder's features. source is its folder, or its name on the hub."""

    def __init__(self, tensors: dict[str, Tensor], steering: dict[str, Any], source: str, recorded: str = "") -> None:
        import transformers

        super().__init__(tensors, steering)
        folder = encoder_folder(source, steering["sha256"])
        self.network = transformers.AutoModel.from_pretrained(folder).to(tensors["means"]).eval().requires_grad_(False)
        own = self.network.config.to_dict() | pixel_statistics(folder)
        for key, value in json.loads(recorded or "{}").items():
            if not torch.equal(torch.tensor(own[key]).float(), torch.tensor(value).float()):
                raise ValueError(f"the encoder in {folder} is not the run's: {key} must be {value}, not {own[key]}")
        self.mean, self.std = torch.tensor([own["image_mean"], own["image_std"]]).reshape(2, 3, 1, 1)
        if damping := steering.get("damping"):
            for layer in self.network.encoder.layer:
                damp(layer.norm1, damping["attention"])
                damp(layer.norm2, damping["mlp"])

    def boxes(self, n: int, randn: Callable[..., Tensor]) -> Tensor:
        """The top, left, height and width of random crops."""
        zoom, top, left = torch.special.ndtr(randn(n, 3)).T
        zoom = self.steering["min_zoom"] + (1 - self.steering["min_zoom"]) * zoom
        return torch.stack([top * (1 - zoom), left * (1 - zoom), zoom, zoom], 1)

    def encode(self, images: Tensor, boxes: Tensor) -> tuple[Tensor, Tensor]:
        """The statistics, and the patch tokens of their layers."""
        rows, columns = (triangles(images.shape[2 + a], self.steering["size"][a], boxes[:, a], boxes[:, 2 + a]) for a in range(2))
        x = ((rows @ images @ columns.mT + 1) / 2 - self.mean.to(images)) / self.std.to(images)
        config, states = self.network.config, self.network(x, output_hidden_states=True).hidden_states
        layers = [F.layer_norm(states[i], [config.hidden_size], eps=config.layer_norm_eps) for i in self.steering["layers"]]
        leading = 1 + getattr(config, "num_register_tokens", 0)
        patches = torch.stack(layers)[:, :, leading:]
        return torch.cat([*patches.mean(2), layers[-1][:, 0]], 1), patches

    def features(self, images: Tensor, boxes: Tensor) -> Tensor:
        return self.standardise(self.encode(images, boxes)[0])

    @torch.enable_grad()
    def gradient(self, cohort: Tensor, k: int, boxes: Tensor, assigned: Assigned, targets: Tensor | None = None, done: float = 0) -> Tensor:
        cohort = cohort.detach().requires_grad_()
        features = self.features(cohort, boxes.to(cohort))
        return torch.autograd.grad(features, cohort, self.match(features, k, 1, assigned))[0]


class TokenEncoder(Encoder):
    """Format 5 adds the covariance of the projected patch tokens, and pulls these toward each image's own map."""

    def encode(self, images: Tensor, boxes: Tensor) -> tuple[Tensor, Tensor]:
        """The statistics, and the projected tokens less their mean."""
        t, (pooled, patches) = self.tensors, super().encode(images, boxes)
        layers = [self.steering["layers"].index(layer) for layer in self.steering["map"]["layers"]]
        tokens = torch.einsum("lntw,lcw->ntc", patches[layers], t["token_basis"]) + t["token_offsets"]
        tokens = tokens - tokens.mean(1, keepdim=True)
        x = CHANNEL_GAIN * tokens / (t["token_deviations"] + MIN_DEVIATION).sqrt()
        i, j = torch.triu_indices(x.shape[2], x.shape[2])
        statistics = torch.cat([pooled, (x.mT @ x / x.shape[1])[:, i, j]], 1)
        return F.pad(statistics, (0, len(t["centre"]) - statistics.shape[1])), tokens

    def crop(self, targets: Tensor, boxes: Tensor) -> Tensor:
        """Evaluates the DCT of each image's map at the tokens of its crop."""
        s, cosines = self.steering, []
        for axis, (n, m) in enumerate(zip(s["map"]["grid"], s["grid"], strict=True)):
            k, at = torch.arange(n).to(boxes), boxes[:, axis, None] + boxes[:, 2 + axis, None] * (torch.arange(m).to(boxes) + 0.5) / m
            cosines.append((math.pi * k * at[..., None]).cos() * ((k + 1).clamp(max=2) / n).sqrt())
        shape = [*s["map"]["grid"], s["map"]["channels"]]
        maps = F.pad(targets.to(boxes), (0, math.prod(shape) - targets.shape[1])).unflatten(1, shape)
        wanted = torch.einsum("nuvc,nyu,nxv->nyxc", maps, *cosines).flatten(1, 2)
        return s["contrast"] * (wanted - wanted.mean((0, 1)))

    @torch.enable_grad()
    def gradient(self, cohort: Tensor, k: int, boxes: Tensor, assigned: Assigned, targets: Tensor | None = None, done: float = 0) -> Tensor:
        def normalised(d: Tensor) -> Tensor:
            return F.layer_norm(d, d.shape[1:], eps=1e-12)

        s, cohort, boxes = self.steering, cohort.detach().requires_grad_(), boxes.to(cohort)
        (statistics, tokens), metric = self.encode(cohort, boxes), torch.ones_like(self.tensors["gains"])
        metric[(len(s["layers"]) + 1) * s["width"] :] = s["covariance"]
        features = self.standardise(statistics)
        match = normalised((self.match(features, k, metric, assigned) + self.own_error(features, k, metric)) * self.tensors["gains"])
        pull = 0 * tokens if targets is None else s["pull"] * max(0, 1 - done / s["until"]) * normalised(self.crop(targets, boxes) - tokens)
        return torch.autograd.grad([statistics, tokens], cohort, [match, pull])[0]


class Guide(Model):
    """settings are the file's metadata under dploda.settings. encoder is the source of the Encoder, unless DPLODA_ENCODER names one.

    encoder_settings are those in the adapter's recipe. An encoder with others is refused.
    """

    def __init__(self, tensors: dict[str, Tensor], settings: dict[str, Any], device: torch.device | str = "cpu", encoder: str = "",
                 encoder_settings: str = "") -> None:
        super().__init__({name: tensor.to(device) for name, tensor in tensors.items()}, settings["steering"])
        for block in settings.get("blocks", []):  # before format 6, a block's settings lie beside the others
            settings = settings | block["settings"]
        self.mapped, self.effects, self.coast = settings["mapped"], settings.get("effects", {}), settings.get("coast", 0)
        self.attributes: Tensor | None = None  # [image, attribute] of those to be steered; without, they are their class's average
        self.thumbnail = len(tensors["whitening"]) - settings["levels"]  # its level in the pyramid
        self.sizes = [settings["image"][1:]]
        for level in range(1, len(tensors["whitening"])):
            self.sizes.append(settings["thumbnail"] if level == self.thumbnail else halved(self.sizes[-1]))
        self.encoder = None
        if "encoder" in settings:
            encoder = os.environ.get("DPLODA_ENCODER") or encoder
            if not encoder:
                raise ValueError(f"set DPLODA_ENCODER to the folder of this run's encoder, whose SHA-256 is {settings['encoder']['sha256']}")
            own = {name.removeprefix("encoder."): tensor for name, tensor in self.tensors.items() if name.startswith("encoder.")}
            tokens = settings.get("tokens", {})
            self.encoder = (TokenEncoder if tokens else Encoder)(own, settings["encoder"] | tokens, encoder, encoder_settings)

    def channels(self, images: Tensor, finer: Tensor | None) -> Tensor:
        """Describes each pixel of a level. finer are the channels of the level from which it inherits."""
        filters, (n, colours, *size) = self.tensors["filters"], images.shape
        responses = F.conv2d(F.pad(images, [filters.shape[-1] // 2] * 4, "replicate"), filters, self.tensors["biases"])
        bands, colour, tones = responses.tensor_split([BANDS, BANDS + colours], 1)
        root = (bands.square().mean(1, keepdim=True) + MIN_CONTRAST**2) ** 0.25
        signed, tones = bands / root, torch.cat([root - FLATNESS / root, colour, tones.abs()], 1)
        anisotropies = (signed[:, :4].abs() - signed[:, 4:8].abs()).unflatten(1, (2, 2)).sum(2)
        means = torch.cat([tones[:, :4], anisotropies], 1).mean((2, 3), keepdim=True).expand(-1, -1, *size)
        position = positions(*size).to(images).expand(n, -1, -1, -1)
        rest = [position[:, :3]] if finer is None else [position, INHERITED_GAIN * blur(finer[:, INHERITED], POOL_BLUR, size)]
        return torch.cat([signed, signed.abs(), tones, means, *rest], 1)

    def blocks(self, images: Tensor) -> Iterator[tuple[str, int, Tensor]]:
        """The kind, level and values of each block of statistics. A thumbnail lacks the finer levels."""
        first, channels = self.sizes.index(list(images.shape[2:])), None
        for level, size in enumerate(self.sizes[first:], first):
            images = blur(images, REDUCE_BLUR, size) if level > first else images
            channels = self.channels(images, None if level == self.thumbnail else channels)
            x, n = channels.flatten(2), channels.shape[1]
            whitening, (i, j) = self.tensors["whitening"][level, : n * n].reshape(n, n), torch.triu_indices(n, n).to(x.device)
            yield "gram", level, (whitening @ (x @ x.mT / x.shape[2]) @ whitening)[:, i, j] * torch.where(i == j, 1, math.sqrt(2))
            peaked = x[:, PEAKED]
            yield "peaks", level, PEAK_WEIGHT * torch.stack([peaked.min(2).values, peaked.max(2).values], 2).flatten(1)
            if 0 <= level - self.thumbnail < self.mapped:
                yield "maps", level, blur(channels[:, MAPPED], MAP_BLUR, [min(side, MAP_SIDE) for side in size]).flatten(1)

    def features(self, blocks: Sequence[tuple[str, int, Tensor]]) -> Tensor:
        return self.standardise(torch.cat([values for _, _, values in blocks], 1))

    def classify(self, images: Tensor) -> Tensor:
        """The logits of equally likely classes. An encoder adds those of a crop of the middle."""
        logits = self.logits(self.features(list(self.blocks(images))))
        if e := self.encoder:
            return logits + e.logits(e.features(images, e.boxes(len(images), torch.zeros).to(images)))
        return logits

    @torch.enable_grad()
    def gradient(self, cohort: Tensor, k: int, peaks: float, assigned: Assigned) -> Tensor:
        s, cohort = self.steering, cohort.detach().requires_grad_()
        blocks = list(self.blocks(cohort))
        features = self.features(blocks)
        weights = {"gram": 1, "maps": s["maps"], "peaks": peaks}
        metric = torch.cat([torch.full_like(values[0], weights[kind]) for kind, _, values in blocks])
        first = features.shape[1] - len(metric)
        d = self.match(features, k, F.pad(metric, (first, 0)) / self.tensors["gains"].square(), assigned)
        for (kind, level, _), part in zip(blocks, d[:, first:].split([values.shape[1] for _, _, values in blocks], 1), strict=True):
            if kind == "peaks":  # spots may grow only at coarse levels, where they leave no specks
                outward = (part > 0) == torch.arange(part.shape[1], device=d.device) % 2
                part *= torch.where(outward & (level > self.thumbnail), s["grow"], s["fade"])
        smooth = torch.cat([torch.full_like(values[0], kind != "peaks") for kind, _, values in blocks])
        d += self.own_error(features, k, F.pad(metric * smooth, (first, 0)) / self.tensors["gains"].square())
        return torch.autograd.grad(features, cohort, d)[0]

    def descend(self, cohort: Tensor, k: int, randn: Callable[..., Tensor] | None, steps: int, rate: float, momentum: float, peaks: float,
                targets: Tensor | None = None) -> Tensor:
        """Follows the texture's gradient and, given randn for its crops, the encoder's."""
        s = SMOOTHING | self.steering
        assigned: Assigned = {}
        rates, velocity, variances = rate * (s["min_spread"] + spreads(cohort)), torch.zeros_like(cohort), [torch.zeros_like(cohort[:, :1]) for _ in range(2)]
        gradients = steps - (self.coast and (steps + self.coast // 2) // self.coast)
        for step in range(gradients):
            averaging = 1 / min(step + 1, s["memory"])
            velocity = momentum * velocity + precondition(self.gradient(cohort, k, peaks, assigned), variances[0], averaging, s)
            if randn and (e := self.encoder):
                gradient = e.gradient(cohort, k, e.boxes(len(cohort), randn), assigned, targets, step / steps)
                smoothing = e.steering["smoothing"]
                velocity += e.steering["gain"] * mask(cohort, smoothing) * precondition(gradient, variances[1], averaging, smoothing)
            taken = range(step, steps if step == gradients - 1 else step + 1)  # the last steps follow the momentum alone
            cohort = (cohort + rates * sum(momentum ** (i - step) * (1 - i / steps) for i in taken) * velocity).clamp(-1, 1)
        return cohort

    @torch.inference_mode(False)
    def steer(self, images: Tensor, classes: Tensor, settings: dict[str, Any], randn: Callable[..., Tensor] | None = None, targets: Tensor | None = None) -> Tensor:
        """One pass. The images of each class must fill whole cohorts."""
        images = images.to(self.tensors["means"], copy=True)
        for rows in classes.argsort(stable=True).split(self.steering["cohort"]):
            if self.attributes is not None and "effects" in self.tensors:
                for model in filter(None, [self, self.encoder]):
                    model.condition(int(classes[rows[0]]), self.attributes[rows.to(self.attributes.device)], **self.effects)
            images[rows] = self.descend(images[rows], int(classes[rows[0]]), randn, **settings, targets=None if targets is None else targets[rows.to(targets.device)])
        return images

    def prepare(self, starts: Tensor, classes: Tensor) -> Tensor:
        """Steers a mixture's samples, before the network denoises them."""
        return self.steer(starts, classes, self.steering["prepare"]).to(starts)

    def finish(self, images: Tensor, classes: Tensor, randn: Callable[..., Tensor], refine: Callable[[Tensor], Tensor] = lambda x: x,
               targets: Tensor | None = None, steer_again: bool = False) -> Tensor:
        """Steers what the network drew, lets it refine that, and enlarges thumbnails."""
        images = refine(self.steer(images, classes, self.steering["finish"]))
        if steer_again:
            images = self.steer(images, classes, self.steering["finish"])
        if self.thumbnail > 0:
            grain = self.steering["grain"] * randn(len(images), 1, *self.sizes[0]).to(images)
            images = F.interpolate(images, self.sizes[0], mode="bicubic", antialias=True) + grain
            images = self.steer(images, classes, self.steering["enlarge"])
        return self.steer(images, classes, self.encoder.steering["pass"], randn, targets) if self.encoder else images


@torch.inference_mode(False)
def link(job: Any, tensors: dict[str, Tensor], settings: dict[str, Any]) -> None:
    """Makes an exported pipeline steer its cohorts. The tensors are cloned, since autograd refuses those loaded in inference mode."""
    if job.painted is not None:  # the classifier would draw the finding again
        tensors = tensors | {name: tensor * ~job.painted for name, tensor in tensors.items() if name.endswith("known")}
    guide = Guide({name: tensor.clone() for name, tensor in tensors.items()}, settings["guide"], job.device, settings.get("encoder", ""),
                  settings.get("encoder_settings", ""))
    guide.attributes = job.attributes
    job.prepare = lambda starts: guide.prepare(starts, job.classes)
    job.finish = lambda images, refine: guide.finish(images, job.classes, job.randn, refine, job.targets, settings["steer_again"])
