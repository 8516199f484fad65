# An image of the program in a release's archive for Linux, with or without CUDA. In the folder
# that the archive was unpacked in:
#
#   docker build -t dploda:latest .
FROM debian:13-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
COPY LICENSE THIRD_PARTY_LICENSES.txt /usr/share/doc/dploda/
COPY dploda /usr/local/bin/dploda
# A new volume takes its owner from the image. Containers that mount one at /run/dploda share the locks of the GPUs.
RUN install -d -m 0700 -o 65532 -g 65532 /var/lib/dploda /run/dploda
USER 65532:65532
# The image names no GPU, so a container has those that it was given and no others.
ENV NVIDIA_DRIVER_CAPABILITIES=compute XDG_RUNTIME_DIR=/run/dploda
# GKE mounts the driver's libraries here and tells the linker nothing. libcuda loads the others by their names.
ENV LD_LIBRARY_PATH=/usr/local/nvidia/lib64
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/local/bin/dploda"]
CMD ["--help"]
