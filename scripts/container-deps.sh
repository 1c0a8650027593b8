#!/bin/sh
# Installs the programs that `make test-system` takes from conda-forge: Docker Compose, a Kubernetes node, Helm, Consul,
# Nomad, MongoDB, actionlint, moto, which implements the APIs of AWS, and Traefik, whose responses are compared with weir's.
set -eu

# install DIRECTORY PACKAGES... makes an environment with exactly these packages.
install() {
	prefix=$1
	shift
	if [ "$(cat "$prefix/packages" 2>/dev/null)" = "$*" ]; then
		return
	fi
	if ! command -v micromamba >/dev/null 2>&1; then
		echo "container-deps: install micromamba first: https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html" >&2
		exit 1
	fi
	rm -rf "$prefix"
	log=$(micromamba create --yes --prefix "$prefix" --override-channels --channel conda-forge "$@" 2>&1) || {
		printf '%s\n' "$log" >&2
		exit 1
	}
	printf '%s\n' "$*" >"$prefix/packages"
	echo "container-deps: installed: $*"
}

# MySQL is only for `make mysql-test` and `make bench-switchover`: Debian has MariaDB.
if [ "${1:-}" = mysql ]; then
	install /opt/weir-test-deps-mysql mysql-server=9.6.0
	exit
fi

# Kubernetes 1.34 is the last version that starts where the kernel has only control groups of version 1.
install /opt/weir-test-deps docker-compose=5.5.1 kubernetes-server=1.34.3 kubernetes-node=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 \
	cni-plugins=1.3.0 coredns=1.8.4
install /opt/weir-test-deps-registries consul=1.7.3 nomad=1.11.3
install /opt/weir-test-deps-moto moto=5.1.22
install /opt/weir-test-deps-helm kubernetes-helm=4.2.0
install /opt/weir-test-deps-actionlint actionlint=1.7.12
install /opt/weir-test-deps-traefik traefik=3.7.1
install /opt/weir-test-deps-mongodb mongodb=8.0.23
echo "container-deps: everything is installed"
