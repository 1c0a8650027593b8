//go:build system

package server

import (
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestEtcdProvider(t *testing.T) {
	server := weirtest.Etcd(t, weirtest.EtcdOptions{})
	keyStore{
		name: "etcd", section: `etcd: { endpoints: [ "` + weirtest.Refused(t) + `", "` + server.Addr + `" ] }`, stop: server.Stop,
		set: func(key, value string) { server.Ctl("put", "traefik/"+key, value) },
		empty: func() {
			if err := os.RemoveAll(server.Data); err != nil {
				t.Fatal(err)
			}
			server.Start()
		},
	}.follow(t)
}

func TestRedisProvider(t *testing.T) {
	server := weirtest.Redis(t, weirtest.RedisOptions{Args: []string{"--notify-keyspace-events", "K$gxe"}})
	_, port, _ := strings.Cut(server.Addr, ":")
	keyStore{
		name: "redis", section: `redis: { endpoints: [ "` + server.Addr + `" ] }`, stop: server.Stop, empty: server.Start, // it keeps nothing on disk
		set: func(key, value string) { weirtest.Run(t, "redis-cli", "-p", port, "SET", "traefik/"+key, value) },
	}.follow(t)
}

func TestZooKeeperProvider(t *testing.T) {
	server := weirtest.ZooKeeper(t)
	client := server.Client("writer:word")
	keyStore{
		name: "zookeeper", section: `zooKeeper: { endpoints: [ "` + server.Addr + `" ] }`, stop: server.Stop,
		set: func(key, value string) { client.Set("/traefik/"+key, value) },
	}.follow(t)
}
