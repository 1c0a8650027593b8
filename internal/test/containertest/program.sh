# $1 archive, $2 name, $3 program
set -eu
dir=$(mktemp -d)
trap 'rm -r "$dir"' EXIT
mkdir "$dir/root" "$dir/root/tmp"
cp -L "$3" "$dir/root/program"
tar -C "$dir/root" -cf "$dir/layer.tar" .
sum=$(sha256sum "$dir/layer.tar" | cut -d' ' -f1)
cat >"$dir/config.json" <<C
{"architecture":"amd64","os":"linux","config":{"Entrypoint":["/program"]},"rootfs":{"type":"layers","diff_ids":["sha256:$sum"]}}
C
printf '[{"Config":"config.json","RepoTags":["%s"],"Layers":["layer.tar"]}]' "$2" >"$dir/manifest.json"
tar -C "$dir" -cf "$1" manifest.json config.json layer.tar
