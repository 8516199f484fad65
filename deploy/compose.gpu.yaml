# Gives w1 all GPUs of the machine. It needs NVIDIA's Container Toolkit.
#
#   docker compose -f compose.yaml -f compose.gpu.yaml up -d
services:
  w1:
    image: dploda-cuda:latest
    build: {target: cuda}
    environment:
      DPLODA_DEVICE: cuda # not the CPU where there is no GPU
      CUDA_CACHE_PATH: /tmp/cuda # the driver keeps compiled kernels there
    volumes: ["gpu-locks:/run/dploda"]
    deploy:
      resources:
        reservations:
          devices: [{driver: nvidia, count: all, capabilities: [gpu]}]

volumes:
  # The locks that keep two workers off one GPU hold among all containers that mount this.
  gpu-locks: {name: dploda-gpu-locks}
