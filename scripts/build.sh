#!/bin/sh
# Builds weir and shows the progress, because a first build takes minutes.
# usage: scripts/build.sh OUTPUT [flags of go build]
set -eu
output=$1
shift

echo "Building $output"
# This also downloads the modules.
stale=$(go list -deps -f '{{if .Stale}}{{.ImportPath}}{{end}}' "$@" ./cmd/weir)
total=$(printf '%s\n' "$stale" | wc -l)
if [ "$total" -lt 20 ]; then
	exec go build -o "$output" "$@" ./cmd/weir
fi

echo "Compiling $total packages. Later builds reuse them."
count=0
# go build -v prints the name of each package. The last line carries its exit status through the pipeline.
{ go build -v -o "$output" "$@" ./cmd/weir 2>&1 && echo "= 0" || echo "= $?"; } | while IFS= read -r line; do
	case $line in
	"= "*) exit "${line#= }" ;;
	*[[:space:]]*) printf '%s\n' "$line" >&2 ;;
	*)
		count=$((count + 1))
		# The last packages take longest.
		step=$((total - count < 50 ? 10 : 50))
		if [ $((count % step)) -eq 0 ]; then
			echo "[$count/$total] $line"
		fi
		;;
	esac
done
echo "Built $output"
