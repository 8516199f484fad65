apiVersion: v1
kind: ConfigMap
metadata:
  name: dploda
data:
  coordinators: {{ include "dploda.coordinators" . }}
  own-identity.sh: |
    set -eu
    umask 077
    cp -f "/identities/$POD_NAME"/* /identity/
  share: |
    #!/shell/sh
    # share JOB waits for a job, and writes the folder JOB/share to standard output, as a tar archive.
    set -eu
    folder=$(mktemp -d)
    trap 'rm -rf "$folder"' EXIT
    cd "$folder"
    dploda wait "$1" --out "$1" >&2
    tar -c "$1"
