"""diffusers' UNet2DModel in plain PyTorch, for machines that have no diffusers."""

import math

import torch
from torch import nn
from torch.nn import functional as F


class Residual(nn.Module):
    def __init__(self, c, cin, cout, emb):
        super().__init__()
        self.norm1 = nn.GroupNorm(c["norm_num_groups"], cin, c["norm_eps"])
        self.conv1 = nn.Conv2d(cin, cout, 3, padding=1)
        self.time_emb_proj = nn.Linear(emb, cout)
        self.norm2 = nn.GroupNorm(c["norm_num_groups"], cout, c["norm_eps"])
        self.conv2 = nn.Conv2d(cout, cout, 3, padding=1)
        self.conv_shortcut = nn.Conv2d(cin, cout, 1) if cin != cout else nn.Identity()

    def forward(self, x, emb, skip=None):
        if skip is not None:
            x = torch.cat([x, skip], 1)
        h = self.conv1(F.silu(self.norm1(x))) + self.time_emb_proj(F.silu(emb))[:, :, None, None]
        return self.conv_shortcut(x) + self.conv2(F.silu(self.norm2(h)))


class Attention(nn.Module):
    def __init__(self, c, width):
        super().__init__()
        self.heads = width // (c["attention_head_dim"] or width)
        self.group_norm = nn.GroupNorm(c["norm_num_groups"], width, c["norm_eps"])
        self.to_q, self.to_k, self.to_v = (nn.Linear(width, width) for _ in range(3))
        self.to_out = nn.ModuleList([nn.Linear(width, width)])

    def forward(self, x):
        n, c, h, w = x.shape
        y = self.group_norm(x).permute(0, 2, 3, 1).flatten(1, 2)
        q, k, v = (f(y).view(n, h * w, self.heads, -1).transpose(1, 2) for f in (self.to_q, self.to_k, self.to_v))
        y = F.scaled_dot_product_attention(q, k, v).transpose(1, 2).reshape(n, h * w, c)
        return x + self.to_out[0](y).view(n, h, w, c).permute(0, 3, 1, 2)


class Resampler(nn.Module):
    """Halves or doubles the sides."""

    def __init__(self, width, stride, padding):
        super().__init__()
        self.conv = nn.Conv2d(width, width, 3, stride, padding)
        self.doubles, self.pads = stride == 1, padding == 0

    def forward(self, x):
        if self.doubles:
            x = F.interpolate(x, scale_factor=2.0, mode="nearest")
        elif self.pads:
            x = F.pad(x, (0, 1, 0, 1))
        return self.conv(x)


class Block(nn.Module):
    """A level on one side, or the middle; attention follows each of its first layers."""

    def __init__(self, c, widths, out, emb, attention, resampler=None):
        super().__init__()
        self.resnets = nn.ModuleList(Residual(c, w, out, emb) for w in widths)
        self.attentions = nn.ModuleList(Attention(c, out) for _ in range(attention))
        if resampler:
            setattr(self, resampler[0], nn.ModuleList([Resampler(out, *resampler[1:])]))
        self.resampler = resampler and resampler[0]

    def layer(self, i, x, emb, skip=None):
        x = self.resnets[i](x, emb, skip)
        return self.attentions[i](x) if i < len(self.attentions) else x

    def resample(self, x):
        return getattr(self, self.resampler)[0](x)


class TimeEmbedding(nn.Module):
    def __init__(self, c, width):
        super().__init__()
        self.c, self.linear_1, self.linear_2 = c, nn.Linear(c["block_out_channels"][0], width), nn.Linear(width, width)

    def forward(self, timestep):
        half = self.linear_1.in_features // 2
        angle = torch.arange(half, dtype=torch.float32, device=timestep.device) * (-math.log(10000) / (half - self.c["freq_shift"]))
        angle = timestep[:, None].float() * angle.exp()
        waves = [angle.cos(), angle.sin()] if self.c["flip_sin_to_cos"] else [angle.sin(), angle.cos()]
        return self.linear_2(F.silu(self.linear_1(torch.cat(waves, 1).to(self.linear_1.weight.dtype))))


class UNet(nn.Module):
    def __init__(self, **c):
        super().__init__()
        widths, layers = c["block_out_channels"], c["layers_per_block"]
        emb, last = c["time_embedding_dim"] or 4 * widths[0], len(widths) - 1
        self.time_embedding = TimeEmbedding(c, emb)
        self.class_embedding = nn.Embedding(c["num_class_embeds"], emb)
        self.conv_in = nn.Conv2d(c["in_channels"], widths[0], 3, padding=1)
        self.down_blocks, self.up_blocks = nn.ModuleList(), nn.ModuleList()
        skips, x = [widths[0]], widths[0]
        for i, w in enumerate(widths):
            down = ("downsamplers", 2, c["downsample_padding"]) if i < last else None
            attention = layers if c["down_block_types"][i].startswith("Attn") else 0
            self.down_blocks.append(Block(c, [x] + [w] * (layers - 1), w, emb, attention, down))
            skips += [w] * (layers + (i < last))
            x = w
        self.mid_block = Block(c, [x, x], x, emb, int(c["add_attention"]))
        for i, w in enumerate(reversed(widths)):
            taken = [x + skips.pop()] + [w + skips.pop() for _ in range(layers)]
            attention = layers + 1 if c["up_block_types"][i].startswith("Attn") else 0
            self.up_blocks.append(Block(c, taken, w, emb, attention, ("upsamplers", 1, 1) if i < last else None))
            x = w
        self.conv_norm_out = nn.GroupNorm(c["norm_num_groups"], x, c["norm_eps"])
        self.conv_out = nn.Conv2d(x, c["out_channels"], 3, padding=1)

    def forward(self, sample, timestep, class_labels, return_dict=False):
        emb = self.time_embedding(timestep) + self.class_embedding(class_labels)
        x = self.conv_in(sample)
        skips = [x]
        for block in self.down_blocks:
            for i in range(len(block.resnets)):
                x = block.layer(i, x, emb)
                skips.append(x)
            if block.resampler:
                x = block.resample(x)
                skips.append(x)
        x = self.mid_block.resnets[1](self.mid_block.layer(0, x, emb), emb)
        for block in self.up_blocks:
            for i in range(len(block.resnets)):
                x = block.layer(i, x, emb, skips.pop())
            if block.resampler:
                x = block.resample(x)
        return (self.head(x),)

    def head(self, x):
        return self.conv_out(F.silu(self.conv_norm_out(x)))
