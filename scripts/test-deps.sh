#!/bin/sh
# Installs what weir's tests and benchmarks start: databases, name servers, rival proxies, load tools.
# As root on Debian it installs what is missing and prints it; otherwise it lists what is missing and exits 1.
set -eu

# package<TAB>file or program that shows it is there. A file may be a pattern.
needs='postgresql	/usr/lib/postgresql/*/bin/postgres
postgresql-client	psql
pgbouncer	pgbouncer
patroni	patroni
python3-etcd	/usr/lib/python3/dist-packages/etcd
mariadb-server	mariadbd
mariadb-client	mariadb
redis-server	redis-server
redis-tools	redis-benchmark
etcd-server	etcd
etcd-client	etcdctl
default-jre-headless	java
nginx	nginx
jq	jq
chromium	chromium
nodejs	node
varnish	varnishtest
postfix	postfix
dropbear-bin	dropbear
openssh-client	ssh
dovecot-imapd	/usr/lib/dovecot/imap
slapd	slapd
ldap-utils	ldapsearch
vsftpd	vsftpd
tftpd-hpa	in.tftpd
xrdp	xrdp
slowhttptest	slowhttptest
nghttp2-client	h2load
ngtcp2-client	gtlsclient
libnginx-mod-stream	/usr/lib/nginx/modules/ngx_stream_module.so
haproxy	haproxy
bind9	named
bind9-dnsutils	nsupdate
knot	knotd
nsd	nsd
unbound	unbound
dnsmasq-base	dnsmasq
bird2	bird
keepalived	keepalived
wrk	wrk
dnsperf	dnsperf
sip-tester	sipp
kamailio	kamailio
coturn	turnserver
freeradius	freeradius
freeradius-utils	radclient
eapoltest	eapol_test
wireguard-go	wireguard-go
wireguard-tools	wg
dnsdist	dnsdist
iperf3	iperf3
curl	curl
fonts-dejavu-core	/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf
openssl	openssl
socat	socat
docker.io	dockerd
busybox-static	busybox
netcat-openbsd	/bin/nc.openbsd
iproute2	ip
nftables	nft
conntrack	conntrack
strace	strace
procps	ps
prometheus	promtool
libsqlite3-0	/usr/lib/*/libsqlite3.so.0
gcc	gcc
libc6-dev	/usr/include/stdio.h
groff-base	groff
logrotate	/usr/sbin/logrotate
rpm	rpm
lintian	lintian
skopeo	skopeo
debootstrap	debootstrap
ca-certificates	/etc/ssl/certs/ca-certificates.crt'

# The argument vm adds what `make test-vm` needs.
if [ "${1:-}" = vm ]; then
	needs="$needs
qemu-system-x86	qemu-system-x86_64
qemu-user	qemu-aarch64
mmdebstrap	mmdebstrap
kmod	depmod
e2fsprogs	mke2fs
xz-utils	xz"
fi

PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"

present() {
	case $1 in
	/*)
		# Unquoted, so that a pattern finds its file.
		for file in $1; do
			[ -e "$file" ] && return 0
		done
		return 1
		;;
	*) command -v "$1" >/dev/null 2>&1 ;;
	esac
}

missing() {
	printf '%s\n' "$needs" | while IFS='	' read -r package sign; do
		present "$sign" || printf '%s\n' "$package"
	done
}

policy=/usr/sbin/policy-rc.d
saved=

# Debian starts a server the moment it is installed; the tests start their own, so a policy refuses all of that meanwhile.
forbid_services() {
	if [ -e "$policy" ] || [ -L "$policy" ]; then
		saved=$(mktemp -d)
		mv "$policy" "$saved/policy-rc.d"
	fi
	trap restore_services EXIT
	trap 'exit 130' INT
	trap 'exit 143' TERM
	printf '#!/bin/sh\nexit 101\n' >"$policy"
	chmod 755 "$policy"
}

restore_services() {
	rm -f "$policy"
	if [ -n "$saved" ]; then
		mv "$saved/policy-rc.d" "$policy"
		rmdir "$saved"
	fi
}

# Debian's package of ZooKeeper needs 45 others, and minutes to install them. The server uses the files of these.
zookeeper='libzookeeper-java libslf4j-java libdropwizard-metrics-java libsnappy-java'
jars=/opt/weir-test-deps-zookeeper

# Installing CrowdSec's package would register this machine with CrowdSec's central API.
crowdsec=/opt/weir-test-deps-crowdsec

# Installing chrony would replace this machine's time service.
chrony=/opt/weir-test-deps-chrony

# The tests run one module of Ansible, which needs none of the packages' dependencies.
haproxy_tools=/opt/weir-test-deps-haproxy-tools

# unpack DIRECTORY PACKAGES extracts packages without running their scripts.
unpack() {
	[ ! -e "$1" ] || return 0
	debs=$(mktemp -d)
	# Unquoted: a list of package names.
	# shellcheck disable=SC2086
	(cd "$debs" && apt-get -o APT::Sandbox::User=root download -qq $2)
	mkdir "$debs/files"
	for deb in "$debs"/*.deb; do
		dpkg-deb -x "$deb" "$debs/files"
	done
	mv "$debs/files" "$1"
	rm -r "$debs"
}

packages=$(missing | tr '\n' ' ')
packages=${packages% }
if [ -z "$packages" ] && [ -e "$jars" ] && [ -e "$crowdsec" ] && [ -e "$chrony" ] && [ -e "$haproxy_tools" ]; then
	echo "test-deps: everything is installed"
	exit 0
fi
if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null 2>&1; then
	echo "test-deps: missing: ${packages:-ZooKeeper in $jars, CrowdSec in $crowdsec, chrony in $chrony or Ansible in $haproxy_tools}" >&2
	echo "test-deps: run as root on Debian: apt-get install --no-install-recommends $packages" >&2
	exit 1
fi

# One at a time: a second run would take the first one's policy for the machine's own and leave it behind.
exec 9>/run/lock/weir-test-deps
flock 9

echo "test-deps: installing: ${packages:-ZooKeeper, CrowdSec, chrony, Ansible}"
forbid_services
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
{
	unpack "$jars" "$zookeeper"
	unpack "$crowdsec" crowdsec
	unpack "$chrony" chrony
	unpack "$haproxy_tools" 'ansible ansible-core prometheus-haproxy-exporter'
} &
# Unquoted: a list of package names.
# shellcheck disable=SC2086
apt-get -o DPkg::Lock::Timeout=300 install -y -qq --no-install-recommends $packages
wait "$!"

left=$(missing | tr '\n' ' ')
if [ -n "$left" ]; then
	echo "test-deps: still missing after the installation: $left" >&2
	exit 1
fi
echo "test-deps: installed: ${packages:-ZooKeeper, CrowdSec, chrony, Ansible}"
