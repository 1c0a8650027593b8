package config

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const withCommands = `
entryPoints: { web: { address: ":80" } }
tcp: { services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], holdFor: 1s,
  healthCheck: { command: [run, ARG] }, onDemand: { command: [run, ARG] } } } } }
http: { services: { s: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ], holdFor: 1s,
  healthCheck: { command: [run, ARG] }, onDemand: { command: [run, ARG] } } } } }
udp: { services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ],
  healthCheck: { command: [run, ARG] } } } } }
cluster: { name: c, bind: "127.0.0.1:7946", addresses: [
  { address: 192.0.2.1, driver: { command: [run, ARG] }, track: [ { command: [run, ARG] } ],
    notify: [ { command: [run, ARG] } ] } ] }
`

func TestCheckCommands(t *testing.T) {
	files := mustParse(t, "a.yaml", withCommands)
	if err := files.CheckCommands(files); err != nil {
		t.Error(err)
	}
	other := mustParse(t, "b.yaml", strings.ReplaceAll(withCommands, "ARG", "other"))
	if got := problemsOf(t, other.CheckCommands(files)); len(got) != strings.Count(withCommands, "ARG") {
		t.Errorf("not every command is refused: %v", got)
	}
	eachField(reflect.TypeFor[Config](), make(map[reflect.Type]bool), func(name fieldName, f field) {
		if f.key == "command" && !strings.Contains("HealthCheck OnDemand AddressDriver AddressCondition AddressNotification", name.owner) {
			t.Errorf("add the command of %s to Config.commands and to this test", name.owner)
		}
	})
}

func TestProvidersCannotNameCommandsOrQueries(t *testing.T) {
	const service = `tcp: { services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], healthCheck: %s } } } }`
	for _, document := range []string{
		fmt.Sprintf(service, "{ COMMAND: [run] }"),
		fmt.Sprintf(service, "{ type: postgres, query: SELECT 1 }"),
		fmt.Sprintf(service, "{}, sourceAddress: 10.0.0.2"),
	} {
		_, refused := withProvided(t, providedBy(t, "docker", document)...)
		if len(refused) != 1 || !strings.Contains(refused[0].Message, "cannot set this key") {
			t.Errorf("%s: refused is %v", document, refused)
		}
	}
}

func TestHealthCheckJSONHasNoNewFields(t *testing.T) {
	if text, _ := json.Marshal(HealthCheck{}); !strings.HasSuffix(string(text), `"RecordType":""}`) {
		t.Errorf("nodes of earlier releases expect other JSON than %s", text)
	}
}
