"""PyTorch's side of BenchmarkBesidePyTorch in internal/vit: python tools/bench_vit.py NAME

Prints the folder of a model of the hub. Then, for each line with a number of images and their side,
prints the processor seconds of their features and the gradient to their pixels, on one thread.
"""

import sys
import time

import torch
import transformers
from golden_vit import IMAGENET, features
from huggingface_hub import snapshot_download

torch.set_num_threads(1)
folder = snapshot_download(sys.argv[1], allow_patterns=["*.json", "model.safetensors"])
model = transformers.AutoModel.from_pretrained(folder).eval().requires_grad_(False)
print(folder, flush=True)
for line in sys.stdin:
    images, side = map(int, line.split())
    x = (2 * torch.rand(images, 3, side, side) - 1).requires_grad_()
    began = time.process_time()
    torch.autograd.grad(features(model, x, [1, 3, 6, 9, 12], IMAGENET).square().mean(), x)
    print(time.process_time() - began, flush=True)
