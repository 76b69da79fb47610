#!/usr/bin/env bash
# A policy with one setting that a type of queue lacks does not apply to that type at all.
#
# Guess: a classic queue ignores `delivery-limit`, and still takes `max-length` from the same policy.
# Seen with RabbitMQ 4.3.6: the broker accepts the policy. Once `delivery-limit` is added, the classic queue has no
# policy and no length limit any more.
#
#     {"max-length": 5}: {"max-length":5}
#     {"max-length": 5, "delivery-limit": 3}: {}
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
broker

api() {
    curl -sSf --noproxy '*' -u guest:guest -H 'content-type: application/json' -X "$1" "http://127.0.0.1:$http/api/$2" "${@:3}"
}

# Sets the policy, and prints the settings that hold for the queue. Without statistics the answer is current.
settings() {
    api PUT policies/%2F/limits -d "{\"pattern\": \"work\", \"apply-to\": \"queues\", \"definition\": $1}"
    api GET 'queues/%2F/work?disable_stats=true' | sed 's/.*"effective_policy_definition":\({[^}]*}\).*/\1/'
}

api PUT queues/%2F/work -d '{"durable": true, "arguments": {"x-queue-type": "classic"}}'
held=()
for definition in '{"max-length": 5}' '{"max-length": 5, "delivery-limit": 3}'; do
    held+=("$(settings "$definition")")
    echo "$definition: ${held[-1]}"
done
if [ "${held[*]}" != '{"max-length":5} {}' ]; then
    echo "CHANGED: the second policy should not apply to the classic queue" >&2
    exit 1
fi
