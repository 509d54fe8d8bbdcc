#!/bin/bash
# sandbox.sh FOLDER PATH...: becomes a shell on a throwaway copy of this machine. It must be started in new namespaces.
# The file systems that hold the paths are overlaid, so all writes stay in memory. Only FOLDER/shared is shared, as /run/manual.
set -eu
folder=$1
shift
if [ $$ != 1 ]; then
  echo 'sandbox.sh must be the first process of its own namespaces' >&2
  exit 1
fi

mkdir "$folder/layers"
mount -t tmpfs tmpfs "$folder/layers"
root=$folder/layers/root
mkdir "$root"
stat -c %m / "$@" | sort -u | while read -r point; do
  layer=$(mktemp -d -p "$folder/layers")
  mkdir "$layer/upper" "$layer/work"
  mount -t overlay overlay -o "lowerdir=$point,upperdir=$layer/upper,workdir=$layer/work" "$root$point"
done

# A new /run and /dev hide this machine's sockets and disks.
mount -t proc proc "$root/proc"
mount -t tmpfs tmpfs "$root/run"
mount -t tmpfs tmpfs "$root/dev"
mkdir "$root/run/manual" "$root/run/user" "$root/dev/shm"
mount --bind "$folder/shared" "$root/run/manual"
cp -a /dev/{null,zero,random,urandom,fd,stdin,stdout,stderr} "$root/dev"

# The network has only loopback, and names come only from the hosts file.
ip link set lo up
rm -f "$root"/etc/{hosts,nsswitch.conf,resolv.conf}
printf 'passwd: files\ngroup: files\nhosts: files\n' > "$root/etc/nsswitch.conf"
cat > "$root/etc/hosts" << EOF
127.0.0.1 localhost $HOSTNAME mq-1 old old-broker mq.example.com polymq.example.com login.example.com polymq.example.net
127.0.1.1 nats-1
127.0.1.2 nats-2
127.0.1.3 nats-3
EOF

exec chroot "$root" bash --norc
