#!/bin/sh
# Links the programs of Kafka's images to the files of this folder. Usage: link.sh FOLDER, which stands for the image's root.
set -e
cd "$1"
link() {
  mkdir -p "$(dirname "$2")"
  ln -sr "opt/polymq/deploy/dev/kafka/$1" "$2"
}
for path in etc/kafka/docker/run etc/confluent/docker/run etc/confluent/docker/launch \
  opt/bitnami/scripts/kafka/run.sh usr/bin/start-kafka.sh; do
  link run "$path"
done
for name in kafka-topics kafka-acls kafka-configs kafka-broker-api-versions kafka-cluster; do
  link tool.js "usr/bin/$name"
  for folder in usr/bin opt/kafka/bin opt/bitnami/kafka/bin; do link tool.js "$folder/$name.sh"; done
done
link tool.js usr/bin/cub
# Testcontainers for Python and Go run these before `launch`. Polymq needs no properties file, formatted storage or ZooKeeper.
# They are files of their own, because the modules edit some of them.
for path in etc/confluent/docker/bash-config etc/confluent/docker/configure etc/confluent/docker/ensure usr/bin/zookeeper-server-start; do
  echo '#!/bin/sh' >"$path"
  chmod 755 "$path"
done
link kafka-storage usr/bin/kafka-storage
