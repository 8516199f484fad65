# An image of the program in a release's archive for Linux, with or without CUDA. In the folder
# that the archive was unpacked in:
#
#   docker build -t dploda:latest .
FROM debian:13-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
COPY LICENSE THIRD_PARTY_LICENSES.txt /usr/share/doc/dploda/
COPY dploda /usr/local/bin/dploda
# A new volume takes its owner from the image.
RUN install -d -m 0700 -o 65532 -g 65532 /var/lib/dploda
USER 65532:65532
ENV NVIDIA_VISIBLE_DEVICES=all NVIDIA_DRIVER_CAPABILITIES=compute
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/local/bin/dploda"]
CMD ["--help"]
