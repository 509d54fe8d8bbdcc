# README.md describes what each client does. This script takes one name, and ends with mosquitto_sub.
name=$1
set -- -h 127.0.0.1 -p "$PORT_mqtt" -u app -P "$(printenv "SECRET_${name#*-}")" -t "$name"
while kill -0 $$; do
  sleep 2
  timeout 10 mosquitto_pub "$@" -m "$(date +%s)000"
done >/dev/null 2>&1 &
exec mosquitto_sub "$@" -F "received $name %p"
