# $1 directory, $2 control group
set -eu
export PATH="/opt/weir-test-deps-registries/bin:$PATH:/usr/sbin:/sbin" TMPDIR="$1" CHECKPOINT_DISABLE=1
ip link set lo up
mount -t tmpfs tmpfs /run
mkdir "$1/logs"
cat >"$1/nomad.hcl" <<C
disable_update_check = true
bind_addr            = "127.0.0.1"
consul {
  auto_advertise   = false
  server_auto_join = false
  client_auto_join = false
}
client {
  network_interface = "lo"
  cgroup_parent     = "$2"
  options = {
    "driver.allowlist"     = "raw_exec"
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault,bridge,cni"
  }
}
C
consul agent -dev -bind=127.0.0.1 -dns-port=-1 -disable-host-node-id >"$1/logs/consul" 2>&1 &
nomad agent -dev -config="$1/nomad.hcl" >"$1/logs/nomad" 2>&1 &
wait
