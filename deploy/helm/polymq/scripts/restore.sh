# Imports the backup that the argument names. If that is a folder, it takes the newest backup in it.
file=$1
if [ -d "$file" ]; then file=$(ls "$file"/*.polymq | tail -n 1); fi
if [ ! -f "$file" ]; then
  echo "There is no backup at $1. Set restore.path to one of these, without /backups/:" >&2
  find /backups -name '*.polymq' >&2
  exit 1
fi
echo "Importing $file"
polymq store import "$file"
