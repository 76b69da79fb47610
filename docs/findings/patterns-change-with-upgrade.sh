#!/usr/bin/env bash
# RabbitMQ 4.3 on Erlang 29 refuses some patterns of policies that 3.10 on Erlang 25 accepts, and reads others differently.
#
# Guess: a pattern means the same on every release.
# Seen with RabbitMQ 3.10.8 and 4.3.6: Erlang has gone from PCRE 8 to PCRE2, and from Latin-1 letters to ASCII.
#
#     3.10  ^[\w-.]+$ on a-b: matches   ^a{,3}$ on aa: no match   ^\w on %C3%A9: matches
#     4.3  ^[\w-.]+$ on a-b: refused   ^a{,3}$ on aa: matches   ^\w on %C3%A9: no match
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"

api() {
    curl -sf --noproxy '*' -u guest:guest -H 'content-type: application/json' -X "$1" "http://127.0.0.1:$http/api/$2" "${@:3}"
}

# Prints whether a policy with a pattern applies to an exchange.
try() {
    local answer="no match"
    api PUT "exchanges/%2F/$2" -d '{"type": "direct"}'
    if ! api PUT policies/%2F/p -d "{\"pattern\": \"${1//\\/\\\\}\", \"definition\": {\"alternate-exchange\": \"x\"}}"; then
        answer=refused
    elif [[ $(api GET "exchanges/%2F/$2") == *'"policy":"p"'* ]]; then
        answer=matches
    fi
    echo "$1 on $2: $answer"
}

# Runs in a subshell, whose end stops the broker.
answers() {
    python3 "$scripts/rabbitmq_release.py" install "$1" >/dev/null
    broker --release "$1"
    echo "$1  $(try '^[\w-.]+$' a-b)   $(try '^a{,3}$' aa)   $(try '^\w' %C3%A9)"
}

old=$(answers 3.10)
new=$(answers 4.3)
printf '%s\n' "$old" "$new"
if [[ $old != *": matches "*": no match "*": matches" || $new != *": refused "*": matches "*": no match" ]]; then
    echo "CHANGED: the releases should differ in all three patterns" >&2
    exit 1
fi
