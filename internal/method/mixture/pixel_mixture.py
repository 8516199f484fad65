"""Diffusion that starts from a dploda run's mixture.safetensors of format 4 or later, in PyTorch. Images are from -1 to 1."""

import math
from collections.abc import Callable, Sequence
from typing import Any

import torch
from torch import Tensor
from torch.nn import functional as F

POSE, MAX_AFFINE = 6, 0.45  # the numbers of a pose, and their bound
LAST_NOISE, VISIBLE_NOISE = 0.15, 0.06  # the last step is at this share of the first one's noise, or at this noise
LAYOUT_END = 0.3  # that share, where a refinement follows
STRATA, STRIDE = 16, 7  # consecutive images of a class take their components from different strata
MAX_SHIFT = 100  # the factor by which attributes may change a component's share
BUMP_WIDTH, MIN_BUMP_CELLS = 0.07, 0.55  # the standard deviation of a finding, in sides and in cells of a grid
PATCH, REACH, PLACES = 15, 2.5, 12  # a blob's samples a side, the radii that they reach, and the cells a side of its places


def dct_matrix(n: int) -> Tensor:
    k = torch.arange(n)[:, None]
    return torch.cos(math.pi * k * (2 * k.T + 1) / (2 * n)) * ((k + 1).clamp(max=2) / n).sqrt()


def posed(planes: Tensor, pose: Tensor) -> Tensor:
    """Undoes the registration. Beyond each side lies that side's median."""
    framed = F.pad(planes, (1, 1, 1, 1))
    framed[..., [0, -1]] = planes[..., [0, -1]].median(2, keepdim=True).values
    framed[:, :, [0, -1]] = planes[:, :, [0, -1]].median(3, keepdim=True).values
    maps = (F.pad(pose.clamp(-MAX_AFFINE, MAX_AFFINE), (0, 3)).reshape(-1, 3, 3) + torch.eye(3)).inverse()[:, :2]
    return F.grid_sample(framed, F.affine_grid(maps, list(framed.shape), False), "bicubic", "border", False)[..., 1:-1, 1:-1]


def images_of(mixture: dict[str, Tensor], shape: Sequence[int], features: Tensor) -> tuple[Tensor, Tensor]:
    """The images that have these features, and their contrasts."""
    channels, height, width = shape
    light, log_contrast, pose, layout = (features / mixture["weights"]).split([channels, 1, POSE, len(mixture["order"])], 1)
    contrast, coefficients = log_contrast.clamp(max=0).exp(), torch.zeros(len(features), math.prod(shape))
    coefficients[:, mixture["order"].long()] = contrast * layout
    planes = dct_matrix(height).T @ coefficients.reshape(-1, *shape) @ dct_matrix(width) + light[..., None, None]
    images = torch.einsum("pc,npyx->ncyx", math.sqrt(channels) * dct_matrix(channels), posed(planes, pose))
    return images.clamp(-1, 1), contrast[:, 0]


def timesteps_of(alpha_bar: Tensor, noise: Tensor) -> Tensor:
    """The timesteps whose noise, for a signal of 1, is nearest."""
    return (((1 - alpha_bar) / alpha_bar).sqrt() - noise[:, None]).abs().argmin(1)


def first_timesteps(alpha_bar: Tensor, noise: Tensor, end: int, replicated: bool) -> Tensor:
    """Those below end. The noise of a grey image's three channels averages out."""
    return timesteps_of(alpha_bar, noise * math.sqrt(3 if replicated else 1)).clamp(max=end - 1)


def draw4(mixture: dict[str, Tensor], shape: Sequence[int], classes: Tensor, randn: Callable[..., Tensor]) -> tuple[Tensor, Tensor, None]:
    n, varying = len(classes), mixture["factors"].shape[-1]
    components = (mixture["shares"][classes].cumsum(1)[:, :-1] <= torch.special.ndtr(randn(n, 1))).sum(1)
    features = mixture["means"][classes, components]
    for row, z, k, component in zip(features, randn(n, varying), classes, components, strict=True):
        row[:varying] += z @ mixture["factors"][k, component]
    return *images_of(mixture, shape, features), None


def bumps(grid: Sequence[int], places: Tensor) -> Tensor:
    """The DCT of Gaussians of height 1, less their means. Places are from -1 to 1."""
    down, across = (
        (-((torch.arange(n) + 0.5 - (places[:, axis, None] + 1) * n / 2) / max(BUMP_WIDTH * n, MIN_BUMP_CELLS)).square() / 2).exp() @ dct_matrix(n).T
        for axis, n in enumerate(grid)
    )
    return F.pad((down[:, :, None] * across[:, None]).flatten(1)[:, 1:], (1, 0))


def findings(mixture: dict[str, Tensor], shape: Sequence[int], classes: Tensor, randn: Callable[..., Tensor]) -> Tensor:
    """The terms of each class's finding at a random place."""
    token, colour, centre, reach = mixture["findings"][classes].tensor_split([-4 - shape[0], -4, -2], 1)
    places = centre + reach * (2 * torch.special.ndtr(randn(len(classes), 2)) - 1)
    pixels, tokens = colour[:, :, None] * bumps(shape[1:], places)[:, None], bumps(mixture["grid"].long().tolist(), places)[:, :, None] * token[:, None]
    return torch.cat([pixels.flatten(1), tokens.flatten(1)], 1)


def draw_blobs(values: Tensor, size: Sequence[int], randn: Callable[..., Tensor]) -> Tensor:
    """Each image's row, column, radius and contrast of a blob, from its class's values. They are NaN if that has none."""
    _, places, moments = values.tensor_split([-PLACES * PLACES - 4, -4], 1)
    choice, within, spread = torch.special.ndtr(randn(len(values), 5)).tensor_split([1, 3], 1)
    cell = (places.cumsum(1)[:, :-1] <= choice).sum(1)
    centres = (torch.stack([cell // PLACES, cell % PLACES], 1) + within) * torch.tensor(size) / PLACES - 0.5
    blobs = torch.cat([centres, (moments[:, ::2] + moments[:, 1::2] * math.sqrt(3) * (2 * spread - 1)).exp()], 1)
    return blobs.where(places.sum(1, keepdim=True) > 0, math.nan)


def paint(images: Tensor, values: Tensor, blobs: Tensor) -> Tensor:
    """Adds each class's patch at its blob's place, size and contrast."""
    painted, (channels, height, width) = images.to("cpu", torch.float32, copy=True), images.shape[1:]
    for image, patch, (row, column, radius, contrast) in zip(painted, values[:, : -PLACES * PLACES - 4], blobs, strict=True):
        if row.isfinite():
            grid = torch.stack(torch.meshgrid(torch.arange(width) - column, torch.arange(height) - row, indexing="xy"), 2) / (REACH * radius)
            inside = grid.abs().amax(2) < 1
            p = F.grid_sample(patch.reshape(1, channels, PATCH, PATCH), grid[None], align_corners=True)[0][:, inside]
            image[:, inside] = (image[:, inside] + contrast * p).clamp(-1, 1)
    return painted.to(images)


def means_of(mixture: dict[str, Tensor], classes: Tensor, randn: Callable[..., Tensor], attributes: Tensor | None) -> tuple[Tensor, Tensor]:
    """Draws each image's component. Returns these, and their means with the effects of all labels."""
    ordinals = F.one_hot(classes).cumsum(0).gather(1, classes[:, None]) - 1
    shares, offsets = mixture["shares"][classes], mixture["offsets"][classes]
    if attributes is not None and "effects" in mixture:
        means = mixture["attribute_means"][classes]
        indicators = torch.zeros_like(means).scatter(1, attributes + mixture["attribute_starts"].long(), 1)
        effects, shifts = ((indicators - means) @ mixture["attribute_basis"].T @ mixture["effects"]).tensor_split([offsets.shape[1]], 1)
        shares, offsets = F.normalize((shares + shifts).clamp(shares / MAX_SHIFT, shares * MAX_SHIFT), p=1), offsets + effects
    components = (shares.cumsum(1)[:, :-1] <= (ordinals * STRIDE % STRATA + torch.special.ndtr(randn(len(classes), 1))) / STRATA).sum(1)
    return components, mixture["means"][components] + offsets


def pixels_of(terms: Tensor, shape: Sequence[int]) -> Tensor:
    return torch.einsum("npuv,pc,uy,vx->ncyx", terms[:, : math.prod(shape)].reshape(-1, *shape), *map(dct_matrix, shape))


def contrast_of(images: Tensor) -> Tensor:
    return images.var((2, 3), correction=0).mean(1).sqrt()


def draw6(
    mixture: dict[str, Tensor], shape: Sequence[int], classes: Tensor, randn: Callable[..., Tensor], attributes: Tensor | None = None,
) -> tuple[Tensor, Tensor, Tensor | None]:
    """Images, their contrasts, and the DCT of their maps of tokens without its trailing zeros."""
    components, codes = means_of(mixture, classes, randn, attributes)
    z, local = randn(len(classes), len(mixture["factor"])), mixture["locals"].shape[1]
    z[:, :local] = (z[:, None, :local] @ mixture["locals"][mixture["groups"][components].long()])[:, 0]
    codes[:, mixture["varying"].long()] += z @ mixture["factor"]
    thumbnails, tokens = codes.tensor_split([len(mixture["weights"])], 1)
    images, targets = images_of(mixture, shape, thumbnails)[0], None
    if "token_order" in mixture:
        order = mixture["token_order"].long()
        targets = torch.zeros(len(classes), int(order.max()) + 1)
        targets[:, order] = tokens[:, : len(order)] * mixture["grid"].prod().sqrt()
        if "findings" in mixture:
            pixels, found = findings(mixture, shape, classes, randn).tensor_split([math.prod(shape)], 1)
            images, targets = (images + pixels_of(pixels, shape)).clamp(-1, 1), found + F.pad(targets, (0, found.shape[1] - targets.shape[1]))
    return images, contrast_of(images), targets


def draw5(
    mixture: dict[str, Tensor], shape: Sequence[int], classes: Tensor, randn: Callable[..., Tensor], attributes: Tensor | None = None,
) -> tuple[Tensor, Tensor, Tensor]:
    n, varying, size, order = len(classes), len(mixture["factor"]), math.prod(shape), mixture["terms"].long()
    components, means = means_of(mixture, classes, randn, attributes)
    terms = torch.zeros(n, max(size, int(order.max()) + 1))
    terms[:, order] = means
    terms[:, order[:varying]] += mixture["spreads"][components, None] * randn(n, varying) @ mixture["factor"]
    if "findings" in mixture:
        found = findings(mixture, shape, classes, randn)
        terms = found + F.pad(terms, (0, found.shape[1] - terms.shape[1]))
    images = pixels_of(terms, shape)
    return images.clamp(-1, 1), contrast_of(images), terms[:, size:]


def draw(
    mixture: dict[str, Tensor], shape: Sequence[int], classes: Tensor, randn: Callable[..., Tensor],
    alpha_bar: Tensor, noise: float, end: int, replicated: bool, attributes: Tensor | None = None,
) -> tuple[Tensor, Tensor, Tensor | None]:
    """Samples, the timestep below end to which each is noised (-1 where it stays as it is), and any targets for the guide."""
    shared = draw5 if "terms" in mixture else draw6
    images, contrast, targets = shared(mixture, shape, classes, randn, attributes) if "offsets" in mixture else draw4(mixture, shape, classes, randn)
    first = first_timesteps(alpha_bar, noise * contrast, end, replicated)
    return images, first if noise else torch.full_like(first, -1), targets


def denoise(
    predict: Callable[[Tensor, Tensor], Tensor], start: Tensor, first: Tensor, noise: Tensor, alpha_bar: Tensor, steps: int, prediction_type: str,
    refined: bool = False,
) -> Tensor:
    """Noises each start to its first timestep and denoises it by DDIM. noise and the result are in the network's grid."""
    unshuffle = start.shape[2] // noise.shape[2]
    x = F.pixel_unshuffle(start.expand(-1, noise.shape[1] // unshuffle**2, -1, -1), unshuffle).to(noise)
    if first[0] < 0:
        return x
    times = [first.clamp(min=steps - 1)]
    sigma = ((1 - alpha_bar) / alpha_bar).sqrt()[times[0]]
    fall = LAYOUT_END if refined else (VISIBLE_NOISE / sigma).clamp(max=LAST_NOISE)
    for i in range(1, steps):  # evenly in the logarithm of the noise
        t = timesteps_of(alpha_bar, sigma * fall ** (i / (steps - 1)))
        times.append(torch.minimum(t, times[-1] - 1).clamp(min=steps - 1 - i))
    for t in times:
        bar = alpha_bar[t].reshape(-1, 1, 1, 1)
        a, s = bar.sqrt().to(x), (1 - bar).sqrt().to(x)
        noisy = a * x + s * noise
        y = predict(noisy, t.to(x.device))
        x = ((noisy - s * y) / a if prediction_type == "epsilon" else a * noisy - s * y).clamp(-1, 1)
        noise = (noisy - a * x) / s
    return x


def refine(
    predict: Callable[[Tensor, Tensor], Tensor], images: Tensor, noise: Tensor, alpha_bar: Tensor, strength: float, end: int, replicated: bool, prediction_type: str,
    scale: float = 1,
) -> Tensor:
    """Noises steered images by strength times their contrast, and denoises them in one step."""
    first = first_timesteps(alpha_bar, scale * strength * contrast_of(images).cpu(), end, replicated)
    x = denoise(predict, scale * images + (1 - scale), first, noise, alpha_bar, 1, prediction_type)
    x = (F.pixel_shuffle(x, images.shape[2] // noise.shape[2]) - (1 - scale)) / scale
    return (x.mean(1, keepdim=True) if replicated else x).clamp(min=-1).to(images)


def link(job: Any, mixture: dict[str, Tensor], settings: dict[str, Any]) -> None:
    """Makes an exported pipeline start from the mixture."""
    alpha_bar, prediction = job.scheduler.alphas_cumprod, job.scheduler.config.prediction_type
    if "blobs" in mixture:
        values = mixture["blobs"][job.classes]
        blobs = draw_blobs(values, settings["painted"], job.randn)
        job.painted = mixture["blobs"].any(1)
        mixture = mixture | {"findings": mixture["findings"] * ~job.painted[:, None]}  # both would draw it twice
        job.paint = lambda images: paint(images, values, blobs)
    start, first, job.targets = draw(mixture, settings["shape"], job.classes, job.randn, alpha_bar, job.scale * settings["noise"], settings["end"], job.grey, job.attributes)
    strength = settings["refine_noise"]
    job.denoise = lambda predict, noise: denoise(predict, job.scale * job.prepare(start) + (1 - job.scale), first, noise, alpha_bar, job.steps, prediction, strength > 0)
    if strength:
        job.refine = lambda predict, like, images: refine(predict, images, job.randn(*like.shape).to(like), alpha_bar, strength, settings["end"], job.grey, prediction, job.scale)
