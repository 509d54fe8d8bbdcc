# Writes a backup into FOLDER. Only when that has succeeded does it delete all but the newest KEEP.
mkdir -p "$FOLDER"
cd "$FOLDER"
find . -name '*.partial' -mtime +0 -delete
polymq backup "$(date -u +%Y-%m-%dT%H%M%SZ).polymq"
ls -r ????-??-??T??????Z.polymq | tail -n "+$((KEEP + 1))" | xargs -r rm --
