package ecs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	api "github.com/aws/aws-sdk-go-v2/service/ecs"
	"github.com/aws/aws-sdk-go-v2/service/ecs/types"

	"github.com/weirlb/weir/internal/provider"
)

// largeCluster is a stand-in for what moto lacks: pages, batch limits, throttling, dynamic ports and Systems Manager.
// Task N runs on the instance with the address 10.0.0.N. Instance 0 is external.
type largeCluster struct {
	mu    sync.Mutex
	calls map[string]int
}

const tasks = 250

func (c *largeCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var in struct {
		Cluster, NextToken        string
		Tasks, ContainerInstances []string
	}
	action := r.FormValue("Action")
	if action == "" {
		_, action, _ = strings.Cut(r.Header.Get("X-Amz-Target"), ".")
		_ = json.NewDecoder(r.Body).Decode(&in)
	}
	each := func(ids []string, format string) string {
		var all []string
		for _, id := range ids {
			all = append(all, strings.ReplaceAll(format, "#", id))
		}
		return strings.Join(all, ",")
	}
	c.calls[action]++
	switch {
	case in.Cluster == "typo":
		http.Error(w, `{"__type":"ClusterNotFoundException"}`, 400)
	case len(in.Tasks) > 100 || len(in.ContainerInstances) > 100:
		http.Error(w, `{"__type":"InvalidParameterException"}`, 400)
	case action == "DescribeTasks" && c.calls[action] == 2:
		http.Error(w, `{"__type":"ThrottlingException"}`, 400)
	case action == "DescribeInstances" && c.calls[action] == 2:
		http.Error(w, `<Response><Errors><Error><Code>RequestLimitExceeded</Code></Error></Errors></Response>`, 400)
	case action == "ListTasks":
		ids, next := page(in.NextToken)
		fmt.Fprintf(w, `{"taskArns":[%s],"nextToken":%q}`, each(ids, `"#"`), next)
	case action == "DescribeTasks":
		fmt.Fprintf(w, `{"failures":[{"reason":"MISSING"}],"tasks":[%s]}`, each(in.Tasks, `{"taskArn":"#","taskDefinitionArn":"shop:1","containerInstanceArn":"#",
			"attachments":[{"type":"AmazonElasticBlockStorage"}],"lastStatus":"RUNNING","containers":[{"name":"web","networkBindings":[{"containerPort":80,"hostPort":32768}]}]}`))
	case action == "DescribeTaskDefinition":
		fmt.Fprint(w, `{"taskDefinition":{"containerDefinitions":[{"name":"web","portMappings":[{"containerPort":80,"hostPort":0}]}]}}`)
	case action == "DescribeContainerInstances":
		list := each(in.ContainerInstances, `{"containerInstanceArn":"#","ec2InstanceId":"i-#"}`)
		fmt.Fprintf(w, `{"containerInstances":[%s]}`, strings.Replace(list, `"i-0"`, `"mi-0"`, 1))
	case action == "DescribeInstanceInformation":
		fmt.Fprint(w, `{"InstanceInformationList":[{"InstanceId":"mi-0","IPAddress":"10.0.0.0"}]}`)
	case action == "DescribeInstances":
		ids, next := page(r.FormValue("NextToken"))
		fmt.Fprintf(w, `<DescribeInstancesResponse><reservationSet>%s</reservationSet><nextToken>%s</nextToken></DescribeInstancesResponse>`,
			each(ids, `<item><instancesSet><item><instanceId>i-#</instanceId><privateIpAddress>10.0.0.#</privateIpAddress></item></instancesSet></item>`), next)
	}
}

func page(token string) (ids []string, next string) {
	for i, _ := strconv.Atoi(token); i < tasks; i++ {
		if len(ids) == 100 {
			return ids, strconv.Itoa(i)
		}
		ids = append(ids, strconv.Itoa(i))
	}
	return ids, ""
}

func TestLargeCluster(t *testing.T) {
	api := &largeCluster{calls: make(map[string]int)}
	server := httptest.NewServer(api)
	defer server.Close()
	r := &region{Options: Options{Clusters: []string{"shop", "typo"}, Anywhere: true}}
	r.use(sdk.Config{ // no credential chain
		Region: "eu-west-1", BaseEndpoint: &server.URL, HTTPClient: server.Client(), RetryMaxAttempts: 2,
		Credentials: credentials.NewStaticCredentialsProvider("id", "secret", ""),
	})
	for range 2 {
		all, err := r.List(t.Context())
		if err != nil || len(all) != tasks+1 || !strings.Contains(all[tasks].Fault, "cluster typo") {
			t.Fatalf("got %d objects, %v; want all tasks and the error for one cluster", len(all), err)
		}
		for _, o := range all[:tasks] {
			want := "10.0.0." + strings.TrimPrefix(o.Name, "container web of task ") + ":32768"
			if !o.Ready || !slices.Equal(o.Ports, []provider.Port{{Number: 80, Host: netip.MustParseAddrPort(want), Public: true}}) {
				t.Fatalf("got %+v, want a ready container at %s", o, want)
			}
		}
	}
	server.Close()
	if n := api.calls["DescribeTaskDefinition"]; n != 1 {
		t.Errorf("the task definition was requested %d times", n)
	}
}

func TestReadiness(t *testing.T) {
	const address = `"networkInterfaces":[{"privateIpv4Address":"10.0.0.1"}]`
	for _, tt := range []struct {
		status, health, container string
		healthyOnly, want         bool
	}{
		{"RUNNING", "UNKNOWN", address, false, true},
		{"RUNNING", "UNKNOWN", address, true, false},
		{"RUNNING", "HEALTHY", address, true, true},
		{"RUNNING", "UNHEALTHY", address, false, false},
		{"PENDING", "UNKNOWN", address, false, false},
		{"DEACTIVATING", "HEALTHY", address, false, false},
		{"RUNNING", "HEALTHY", address + `,"lastStatus":"STOPPED"`, false, false},
		{"RUNNING", "HEALTHY", `"networkInterfaces":[]`, false, false},
		{"RUNNING", "HEALTHY", `"networkInterfaces":[{"ipv6Address":"fd00::1"}]`, false, true},
	} {
		var task task
		text := fmt.Appendf(nil, `{"group":"service:shop","lastStatus":%q,"healthStatus":%q,"containers":[{"name":"added by AWS"},{"name":"web",%s}]}`, tt.status, tt.health, tt.container)
		definition := []byte(`{"networkMode":"awsvpc","containerDefinitions":[{"name":"web"}]}`)
		if err := errors.Join(json.Unmarshal(text, &task), json.Unmarshal(definition, &task.definition)); err != nil {
			t.Fatal(err)
		}
		if got := task.objects(netip.Addr{}, tt.healthyOnly); len(got) != 1 || got[0].Ready != tt.want || got[0].Base != "service-shop-web" {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

func TestUnreadableDefinition(t *testing.T) {
	c := newCluster(new(region), "shop")
	c.ecs.describeDefinition = func(_ context.Context, in *api.DescribeTaskDefinitionInput,
		_ ...func(*api.Options)) (*api.DescribeTaskDefinitionOutput, error) {
		if code := in.TaskDefinition; *code != "good" {
			return nil, &types.ClientException{ErrorCodeOverride: code}
		}
		return &api.DescribeTaskDefinitionOutput{TaskDefinition: new(types.TaskDefinition)}, nil
	}
	for names, want := range map[string]int{"Denied Denied good": 1, "Denied": 0, "good ThrottlingException": 0} {
		var all []*task
		for name := range strings.FieldsSeq(names) {
			all = append(all, &task{Task: types.Task{TaskDefinitionArn: &name}})
		}
		if faults, err := c.updateDefinitions(t.Context(), all); len(faults) != want || (err == nil) != (want > 0) {
			t.Errorf("%s: got %v, %v; want %d faults, or else an error", names, faults, err, want)
		}
	}
}
