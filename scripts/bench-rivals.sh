#!/bin/sh
# Installs the load balancers that `make bench` compares weir with. They go to a directory of their own, with their
# libraries, and leave the system's packages alone. It needs root on Debian, and micromamba.
set -eu

prefix=/opt/weir-bench-rivals

# conda-forge has no HAProxy, and builds nginx with debug logging and without HTTP/3. Both come from Debian 14, like dnsdist.
# Debian keeps only the latest patch release of a package, so these are pinned to their stable branches.
suite=forky
debian='haproxy=3.2.* nginx=1.30.* libnginx-mod-stream=1.30.* libssl3t64=3.6.* dnsdist=2.1.*'
conda='traefik=3.7.1 caddy=2.11.2'

if [ "$(cat "$prefix/packages" 2>/dev/null)" = "$debian $conda" ]; then
	exit
fi
if ! command -v micromamba >/dev/null 2>&1; then
	echo "bench-rivals: install micromamba first: https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html" >&2
	exit 1
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
rm -rf "$prefix"
mkdir -p "$prefix/bin" lists/partial
chown -R _apt .

# suite_apt runs apt-get with the package lists of the suite in place of the system's.
suite_apt() {
	apt-get -qq -o Dir::Etc::SourceList="$scratch/sources.list" -o Dir::Etc::SourceParts=- -o Dir::Cache="$scratch" \
		-o Dir::State::Lists="$scratch/lists" -o Dir::State::Status=/dev/null "$@"
}

mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
: "${mirror:?no Debian mirror is known; run apt-get update}"
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $mirror $suite main" >sources.list
suite_apt update
# The libraries are the dependencies whose names say so.
libraries=$(suite_apt --print-uris --no-install-recommends install $debian |
	awk '$2 ~ /^z?lib/ { sub(/_.*/, "", $2); print $2 }')
suite_apt download $debian $libraries
for package in ./*.deb; do
	dpkg-deb --extract "$package" "$prefix"
done
ln -s usr/lib "$prefix/lib" # for nginx's modules
lib=$prefix/lib/$(uname -m)-linux-gnu
for program in sbin/haproxy sbin/nginx bin/dnsdist; do
	wrapper=$prefix/bin/${program#*/}
	# nginx runs its argv[0] in an upgrade.
	printf '#!/bin/sh\nexec %s --argv0 %s --library-path %s %s "$@"\n' "$lib"/ld-linux-*.so.* "$wrapper" "$lib" \
		"$prefix/usr/$program" >"$wrapper"
	chmod +x "$wrapper"
done
"$prefix/bin/haproxy" -v
"$prefix/bin/nginx" -v
"$prefix/bin/dnsdist" --version

micromamba create --quiet --yes --prefix "$prefix/conda" --override-channels --channel conda-forge $conda
ln -s ../conda/bin/traefik ../conda/bin/caddy "$prefix/bin"
echo "$debian $conda" >"$prefix/packages"
echo "bench-rivals: installed: $debian $conda"
