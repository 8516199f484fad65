# One image for coordinators, workers and operators. Build it from the root of
# the repository:
#
#   docker build -f deploy/Dockerfile -t dploda:latest .
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# Static: the image below holds no C library.
RUN CGO_ENABLED=0 go build -trimpath -ldflags="-s -w" -o /out/dploda ./cmd/dploda
RUN go run -C tools ./licenses /out/THIRD_PARTY_LICENSES.txt
# Empty folders with the right owner: a new volume takes both from the image.
RUN mkdir -p /out/state /out/tmp && chmod 0700 /out/state && chmod 1777 /out/tmp

# For GPU workers: --target cuda. What loads NVIDIA's driver needs a C library.
FROM build AS build-cuda
RUN CGO_ENABLED=0 go build -trimpath -ldflags="-s -w" -tags cuda -o /out/dploda ./cmd/dploda

FROM debian:13-slim AS cuda
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /src/LICENSE /out/THIRD_PARTY_LICENSES.txt /usr/share/doc/dploda/
COPY --from=build-cuda /out/dploda /usr/local/bin/dploda
COPY --from=build-cuda --chown=65532:65532 /out/state /var/lib/dploda
# Containers that mount one volume here share the locks of the GPUs.
COPY --from=build-cuda --chown=65532:65532 /out/state /run/dploda
USER 65532:65532
# The image names no GPU, so a container has those that it was given and no others.
ENV NVIDIA_DRIVER_CAPABILITIES=compute XDG_RUNTIME_DIR=/run/dploda
# GKE mounts the driver's libraries here and tells the linker nothing. libcuda loads the others by their names.
ENV LD_LIBRARY_PATH=/usr/local/nvidia/lib64
# Above capability 9.0 the driver compiles the kernels. It would keep them under $HOME, and this user has none.
ENV CUDA_CACHE_PATH=/tmp/cuda
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/local/bin/dploda"]
CMD ["--help"]

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /src/LICENSE /out/THIRD_PARTY_LICENSES.txt /usr/share/doc/dploda/
COPY --from=build /out/dploda /usr/local/bin/dploda
COPY --from=build --chown=65532:65532 /out/state /var/lib/dploda
COPY --from=build --chown=65532:65532 /out/tmp /tmp
USER 65532:65532
ENV PATH=/usr/local/bin
STOPSIGNAL SIGTERM
# A coordinator's admin port; a worker's container gives its own test.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s --retries=3 CMD ["/usr/local/bin/dploda", "health", "--admin", "127.0.0.1:7403"]
ENTRYPOINT ["/usr/local/bin/dploda"]
CMD ["--help"]
