# What a tag becomes: see "Cutting a release" in CONTRIBUTING.md.
version: 2
project_name: dploda

env: [CGO_ENABLED=0]

before:
  hooks: [go run -C tools ./licenses ../THIRD_PARTY_LICENSES.txt]

builds:
  - id: cpu
    main: ./cmd/dploda
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64, windows_amd64]
    flags: &flags [-trimpath]
    ldflags: &ldflags ["-s -X github.com/dploda/dploda/internal/system/buildinfo.Version=v{{ .Version }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
    hooks:
      post:
        - cmd: python3 -m pip wheel --quiet --no-deps --wheel-dir dist/wheels ./python
          env: ["DPLODA_BINARY={{ .Path }}", "GOOS={{ .Os }}", "GOARCH={{ .Arch }}"]
  - id: cuda
    main: ./cmd/dploda
    targets: [linux_amd64, linux_arm64]
    tags: [cuda]
    flags: *flags
    ldflags: *ldflags
    mod_timestamp: "{{ .CommitTimestamp }}"
  - id: gpucheck
    main: ./cmd/gpucheck
    binary: gpucheck
    targets: [linux_amd64, linux_arm64]
    tags: [cuda]
    flags: *flags
    ldflags: [-s]
    mod_timestamp: "{{ .CommitTimestamp }}"

archives:
  - id: cpu
    ids: [cpu]
    name_template: "dploda_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    format_overrides: [{goos: windows, formats: [zip]}]
    files: &files
      - LICENSE
      - THIRD_PARTY_LICENSES.txt
      - README.md
      - CHANGELOG.md
      - {src: deploy/release/Dockerfile, strip_parent: true}
  - id: cuda
    ids: [cuda, gpucheck]
    name_template: "dploda-cuda_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    files: *files

checksum:
  name_template: checksums.txt
  extra_files: &wheels [{glob: dist/wheels/*.whl}]

changelog:
  disable: true # CHANGELOG.md is written by hand

release:
  github: {owner: dploda, name: dploda}
  draft: true
  extra_files: *wheels
