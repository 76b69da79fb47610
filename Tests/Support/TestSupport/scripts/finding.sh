# Sourced by docs/findings/*.sh: a RabbitMQ and pinned Python packages of the script's own, both gone when it ends.
#
#     broker [OPTION …]          starts 4.3, with options of rabbitmq.py; sets $amqp and $http, the ports of its first node,
#                                and $last_amqp. `release=3.13 broker` starts another release.
#     packages NAME==VERSION …   installs them; sets $python
set -euo pipefail
scripts=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

first_port() {
    local address=${1#*=}
    address=${address%%,*}
    echo "${address##*:}"
}

broker() {
    local releases=${release:-4.3}
    python3 "$scripts/rabbitmq_release.py" install ${releases//,/ } >/dev/null
    coproc BROKER { exec python3 "$scripts/rabbitmq.py" --release "$releases" "$@"; }
    trap 'kill "$BROKER_PID" && wait "$BROKER_PID"; rm -rf "$folder"' EXIT
    local addresses
    read -r -a addresses <&"${BROKER[0]}"
    amqp=$(first_port "${addresses[1]}") last_amqp=${addresses[1]##*:}
    http=$(first_port "${addresses[2]}")
}

packages() {
    python3 -m venv "$folder/venv"
    "$folder/venv/bin/pip" install --quiet --disable-pip-version-check "$@"
    python=$folder/venv/bin/python
}
