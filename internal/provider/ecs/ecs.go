// Package ecs discovers the containers of tasks in Amazon ECS.
package ecs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/ecs"
	"github.com/aws/aws-sdk-go-v2/service/ecs/types"

	"github.com/weirlb/weir/internal/aws"
	"github.com/weirlb/weir/internal/provider"
)

// Options configure the connection to ECS and select tasks.
type Options struct {
	AWS         aws.Options
	Clusters    []string // names or ARNs
	AllClusters bool     // read all clusters of the region instead of Clusters
	HealthyOnly bool     // a task without a passed health check gets no requests
	Anywhere    bool     // also use tasks on external instances
	Every       time.Duration
}

// Follow calls emit with the containers of all tasks, at once and then periodically, until ctx ends. Whenever ECS
// cannot be read, it calls emit with the error and retries.
func Follow(ctx context.Context, o Options, emit func([]provider.Object, error)) {
	r := &region{Options: o}
	provider.Follow(ctx, provider.Schedule{Every: o.Every}, func() (provider.System, error) {
		account, err := aws.Load(ctx, o.AWS)
		if err == nil {
			r.use(account)
		}
		return r, err
	}, emit)
}

type operation[In, Out any] = func(context.Context, *In, ...func(*api.Options)) (*Out, error)

// operations are the methods of the SDK's client that weir uses. If the client itself were reachable from an interface
// value, as in the SDK's paginators, the linker would keep all of its methods.
type operations struct {
	listClusters       operation[api.ListClustersInput, api.ListClustersOutput]
	listTasks          operation[api.ListTasksInput, api.ListTasksOutput]
	describeTasks      operation[api.DescribeTasksInput, api.DescribeTasksOutput]
	describeDefinition operation[api.DescribeTaskDefinitionInput, api.DescribeTaskDefinitionOutput]
	describeInstances  operation[api.DescribeContainerInstancesInput, api.DescribeContainerInstancesOutput]
}

// region is the provider's state. It outlives failures, so that a throttled account gets no repeated requests.
type region struct {
	Options
	account  sdk.Config
	ecs      operations
	clusters map[string]*cluster
	objects  provider.ServiceCache // by cluster
}

func (r *region) use(account sdk.Config) {
	c := api.NewFromConfig(account, func(o *api.Options) { o.HTTPClient = responseFilter{o.HTTPClient} })
	r.account = account
	r.ecs = operations{c.ListClusters, c.ListTasks, c.DescribeTasks, c.DescribeTaskDefinition, c.DescribeContainerInstances}
}

func (r *region) Watch(context.Context) (<-chan error, error) { return nil, nil }
func (r *region) Close()                                      {}

// List reads all clusters. A cluster that cannot be read keeps its containers, while the others are still updated.
func (r *region) List(ctx context.Context) ([]provider.Object, error) {
	names, err := r.clusterNames(ctx)
	if err != nil {
		return nil, err
	}
	clusters := make(map[string]*cluster, len(names))
	for _, name := range names {
		if clusters[name] = r.clusters[name]; clusters[name] == nil {
			clusters[name] = newCluster(r, name)
		}
	}
	r.clusters = clusters
	return r.objects.Read(ctx, names, func(ctx context.Context, name string) ([]provider.Object, error) {
		objects, err := clusters[name].containers(ctx)
		known, _ := r.objects.Known(name)
		_, deleted := errors.AsType[*types.ClusterNotFoundException](err)
		if err == nil || (deleted && (r.AllClusters || len(known) > 0)) {
			return objects, nil
		}
		return nil, fmt.Errorf("cluster %s: %w", resourceID(name), err)
	})
}

func (r *region) clusterNames(ctx context.Context) (names []string, err error) {
	if r.AllClusters {
		err = aws.Pages(func(token *string) (*string, error) {
			page, err := r.ecs.listClusters(ctx, &api.ListClustersInput{NextToken: token})
			if err != nil {
				return nil, err
			}
			names = append(names, page.ClusterArns...)
			return page.NextToken, nil
		})
		return distinct(names), err
	}
	return distinct(r.Clusters), nil
}

// distinct returns a sorted copy without duplicates.
func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// resourceID returns the last part of an ARN.
func resourceID(arn string) string { return arn[strings.LastIndexByte(arn, '/')+1:] }
