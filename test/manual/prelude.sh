# Functions for the shell that runs a page.
set -o monitor -o pipefail
mkdir -p /run/bin
printf '#!/bin/sh\nexec node "%s/dist/app/main.js" "$@"\n' "$CLONE" > /run/bin/polymq
chmod +x /run/bin/polymq
PATH=/run/bin:$PATH
# As in the tutorial, a new folder in the clone finds the package and the SDKs.
mkdir "$CLONE/scratch"
cd "$CLONE/scratch"

sudo() { "$@"; }

# Fails unless each argument is a program or a file.
has() {
  local name
  for name; do command -v "$name" || [ -e "$name" ] || return; done
}

# Repeats a command until it succeeds, for a minute at most.
eventually() {
  local deadline=$((SECONDS + 60))
  until "$@" > /dev/null 2>&1; do
    ((SECONDS < deadline)) || { "$@"; return; }
    sleep 0.2
  done
}

# await_text TEXT FILE: waits for a background program's output, and shows it.
await_text() {
  eventually grep "$1" "$2"
  cat "$2"
  grep -q "$1" "$2"
}

# start_server SCRIPT LOG: does what a user does in a second terminal, after stopping the previous broker with Ctrl-C.
start_server() {
  stop_server
  : > "$2"
  (. "$1") >> "$2" 2>&1 &
  server=$!
  until grep -qE '^Ready\.|"message":"ready"' "$2"; do
    kill -0 "$server" 2> /dev/null || return
    sleep 0.05
  done
}

stop_server() {
  [ -n "${server-}" ] || return 0
  kill -TERM -- "-$server" 2> /dev/null
  while kill -0 -- "-$server" 2> /dev/null; do sleep 0.05; done
  server=
}

# watch_briefly SCRIPT: succeeds if the command connects to the broker and is still running a second later.
watch_briefly() {
  (. "$1") &
  local watcher=$!
  until ss -Htn state established dport = :8080 | grep -q .; do
    kill -0 "$watcher" || return
    sleep 0.05
  done
  sleep 1
  kill -TERM -- "-$watcher" || return
  while kill -0 -- "-$watcher" 2> /dev/null; do sleep 0.05; done
}

# Starts a broker with a configuration file and stops it, in a network of its own because the file may name ports.
load_config() {
  unshare --net sh -c 'ip link set lo up && polymq exec --config "$0" -- true' "$1"
}

# Starts nats-1, nats-2 and nats-3 as one cluster.
start_nats() {
  local n
  for n in 1 2 3; do
    cat > "nats-$n.conf" << EOF
server_name: nats-$n
listen: nats-$n:4222
http: nats-$n:8222
jetstream { store_dir: nats-$n, sync_interval: always }
cluster { name: manual, listen: nats-$n:6222, routes: [nats://nats-1:6222, nats://nats-2:6222, nats://nats-3:6222] }
EOF
    nats-server --config "nats-$n.conf" --log "nats-$n.log" &
  done
  for n in 1 2 3; do eventually curl -fs "nats-$n:8222/healthz"; done
}

# Starts RabbitMQ with the user ops and a message in the queue orders, on an AMQP port that leaves Polymq's free.
start_rabbitmq() {
  local api='curl -fsS -u ops:secret -H content-type:application/json old:15672/api'
  mkdir rabbitmq
  echo '[rabbitmq_management].' > rabbitmq/plugins
  printf 'listeners.tcp.default = 5673\ndefault_user = ops\ndefault_pass = secret\n' > rabbitmq/rabbitmq.conf
  PATH=$CACHE/rabbitmq/bin:$PATH RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_CONFIG_FILE=$PWD/rabbitmq/rabbitmq.conf \
    RABBITMQ_ENABLED_PLUGINS_FILE=$PWD/rabbitmq/plugins RABBITMQ_MNESIA_BASE=$PWD/rabbitmq RABBITMQ_LOG_BASE=$PWD/rabbitmq \
    "$CACHE/rabbitmq/lib/rabbitmq/sbin/rabbitmq-server" > rabbitmq/output &
  await_text completed rabbitmq/output
  $api/queues/%2F/orders -X PUT -d '{"durable": true}' &&
    $api/exchanges/%2F/amq.default/publish -d '{"routing_key": "orders", "properties": {}, "payload": "from-rabbitmq", "payload_encoding": "string"}'
}

# post PATH JSON...: sends each body to the admin API.
post() {
  local path=$1 body
  for body in "${@:2}"; do
    curl -sS --fail-with-body "localhost:8080/api/v1/$path" -H content-type:application/json -d "$body" || return
  done
}

# sqs OPERATION JSON: calls SQS with the access key $KEY, in a fraction of the AWS CLI's time.
sqs() {
  curl -sS --fail-with-body localhost:4566 --aws-sigv4 aws:amz:us-east-1:sqs --user "${KEY:-shop}:any" \
    -H content-type:application/x-amz-json-1.0 -H "x-amz-target:AmazonSQS.$1" -d "$2"
}
