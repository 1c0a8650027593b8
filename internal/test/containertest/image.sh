# $1 archive, $2 name, $3 text of the page, $4 port
set -eu
dir=$(mktemp -d)
trap 'rm -r "$dir"' EXIT
mkdir -p "$dir/root/html"
cp -L "$(command -v busybox)" "$dir/root/"
printf '%s\n' "$3" >"$dir/root/html/index.html"
tar -C "$dir/root" -cf "$dir/layer.tar" .
sum=$(sha256sum "$dir/layer.tar" | cut -d' ' -f1)
cat >"$dir/config.json" <<C
{"architecture":"amd64","os":"linux","config":{"Cmd":["/busybox","httpd","-f","-p","$4","-h","/html"]},"rootfs":{"type":"layers","diff_ids":["sha256:$sum"]}}
C
printf '[{"Config":"config.json","RepoTags":["%s"],"Layers":["layer.tar"]}]' "$2" >"$dir/manifest.json"
tar -C "$dir" -cf "$1" manifest.json config.json layer.tar
