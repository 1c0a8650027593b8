#!/bin/sh
# Runs Traefik's integration tests with Traefik, then with weir in its place, and lists those that only Traefik passes.
#
#   sudo tools/traefik/run.sh [PATTERN]   PATTERN chooses tests as in go test -run, for example TestSimpleSuite/TestDDOS
#
# It needs dockerd and scripts/container-deps.sh. Everything runs in namespaces without a way out. The first run compiles Traefik's tests,
# which takes minutes; they are kept in the directory CACHE. Logs are in the directory LOGS.
set -eu
version=v3.7.11
pattern=${1:-.}
cache=${CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/weir-traefik-tests}/$version
logs=${LOGS:-$(mktemp -d)}
cd "$(dirname "$0")/../.."
export CGO_ENABLED=0

compile() {
	source=$(go mod download -json "github.com/traefik/traefik/v3@$version" | sed -n 's/^\t"Dir": "\(.*\)",*$/\1/p')
	mkdir -p "$cache/source"
	cp -r --no-preserve=mode "$source/go.mod" "$source/go.sum" "$source/cmd" "$source/internal" "$source/pkg" "$source/integration" "$cache/source"
	# These need Kubernetes, a registry, a CA or a collector of traces.
	for name in k8s gateway_api knative consul etcd redis zk acme tracing; do rm "$cache"/source/integration/$name*_test.go; done
	# The module refers to a package in a module of its own, which is not published.
	mkdir "$cache/source/pkg/config/dynamic/ext"
	echo 'module github.com/traefik/traefik/dynamic/ext' >"$cache/source/pkg/config/dynamic/ext/go.mod"
	printf 'package ext\n\ntype (\n\tHTTP   struct{}\n\tRouter struct{}\n)\n' >"$cache/source/pkg/config/dynamic/ext/ext.go"
	adapt "$cache/source/integration"
	go -C "$cache/source" test -c -o "$cache/tests" ./integration
}

# These ask for the words of Traefik's API, metrics and messages alone, or for the provider rest.
others='^Test(Rest|Throttling)Suite|/(ConfigErrors|TestMetrics|TestInvalidConfig|TestMultiProvider)'

# adapt DIRECTORY: lets the tests ask for answers to requests, not for the words of Traefik's log and API.
adapt() {
	# weir writes its access log right after it has answered, and counts the requests of a connection. FastProxy marks its requests.
	sed -i 's/^\t*\(accessLog\|output\), err := os.ReadFile/time.Sleep(time.Second); &/; s/^\terr = os.Rename/\ttime.Sleep(time.Second); &/
		s/assert.GreaterOrEqual(s.T(), count, i+1)/_, _ = count, i/; /X-Traefik-Fast-Proxy/d' "$1"/*_test.go
	# Each program has a name of its own in its self-signed certificate.
	sed -i 's/if cn != commonName {/if cn != commonName \&\& (cn != "TRAEFIK DEFAULT CERT" || commonName != "weir self-signed") {/' "$1/try/condition.go"
	# Tests wait for what the API says, then go on, unless they want that it no longer says it.
	sed -i 's/^func GetRequest(/func GetAnswer(/' "$1/try/try.go"
	sed -i '/try\.GetRequest/{N;/assert\.Error(/s/GetRequest/GetAnswer/}' "$1/docker_test.go"
	cat >"$1/try/api.go" <<-END
		package try

		import (
			"strings"
			"time"
		)

		func GetRequest(url string, timeout time.Duration, conditions ...ResponseCondition) error {
			if !strings.Contains(url, ":8080/api/") {
				return GetAnswer(url, timeout, conditions...)
			}
			_ = GetAnswer(url, min(timeout, 4*time.Second), conditions...)
			return nil
		}
	END
}

# run NAME PATTERN: runs tests with the program, in namespaces of their own.
run() {
	dir=$(mktemp -d)
	group=$(basename "$dir")
	mkdir -p "$dir/root/bin" "$dir/dist/linux/amd64"
	cp -r "$cache/source/integration" "$dir"
	cp "$logs/server" "$dir/root"
	ln "$dir/root/server" "$dir/root/bin/sh"
	"program_$1" >"$dir/dist/linux/amd64/traefik"
	chmod +x "$dir/dist/linux/amd64/traefik"
	unshare --net --mount --pid --fork --kill-child --mount-proc sh -eu -s "$dir" "$group" "$cache/tests" "$2" "$others" <<-'END' >"$logs/$1.log" 2>&1 || true
		sh internal/test/containertest/docker.sh "$1" "$2" >"$1/dockerd.log" 2>&1 &
		export TESTCONTAINERS_RYUK_DISABLED=true CI=true
		until ln -sf "$1/socket" /run/docker.sock && docker info >/dev/null 2>&1; do sleep 0.1; done
		echo nameserver 127.0.0.1 >/etc/resolv.conf
		ip link add out type veth peer name dark
		ip link set out up; ip link set dark up
		ip route add default dev out
		image() { tar -C "$dir/root" -c . | docker import --change "EXPOSE $3" --change "ENTRYPOINT [\"/server\", \"$2\", \"-name\", \"$1\"]" - "$1" >/dev/null; }
		dir=$1
		image traefik/whoami:v1.12.0 http 80
		image nginx:1.25.3-alpine3.18 http 80
		image traefik/whoamitcp tcp 8080
		image traefik/whoamiudp udp 8080/udp
		image yaman/timeout timeout 9000
		image postgres:17-alpine idle 5432
		image redis:5.0 idle 6379
		cd "$1/integration"
		"$3" -test.v -test.timeout 1h -test.run "$4" -test.skip "$5"
	END
	find /sys/fs/cgroup -depth -type d -path "*/$group*" -exec rmdir {} +
	rm -r "$dir"
}

passed() { sed -n 's/^    --- PASS: \([^ ]*\).*/\1/p' "$logs/$1.log" | sort; }

program_traefik() { cat /opt/weir-test-deps-traefik/bin/traefik; }

# Traefik takes its settings from flags if there is no file; weir converts them.
program_weir() {
	cat <<-END
		#!/bin/sh
		case "\$*" in *--configFile=* | --help) exec $logs/weir run "\$@" ;; esac
		$logs/weir import -- "\$@" >flags.yaml
		exec $logs/weir run -c flags.yaml
	END
}

[ -x "$cache/tests" ] || compile
go build -o "$logs/weir" ./cmd/weir
go -C tools/traefik build -o "$logs/server" .
[ -e "$cache/traefik" ] || { run traefik . && passed traefik >"$cache/traefik"; }
run weir "$pattern"
passed weir >"$logs/passed"
sed -n 's/^=== RUN  *\([^ /]*\/[^ /]*\)$/\1/p' "$logs/weir.log" | sort | comm -12 - "$cache/traefik" >"$logs/expected"
echo "Traefik passes $(wc -l <"$logs/expected") of these tests, weir $(comm -12 "$logs/expected" "$logs/passed" | wc -l) of them, not:"
comm -23 "$logs/expected" "$logs/passed"
echo "logs: $logs"
