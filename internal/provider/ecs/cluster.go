package ecs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/ecs"
	"github.com/aws/aws-sdk-go-v2/service/ecs/types"

	"github.com/weirlb/weir/internal/aws"
	"github.com/weirlb/weir/internal/provider"
)

// batchSize is the most tasks or instances that one request may name.
const batchSize = 100

// cluster reads the tasks of one cluster.
type cluster struct {
	*region
	name        string
	definitions map[string]*types.TaskDefinition // by ARN; cached, because a revision never changes
}

func newCluster(r *region, name string) *cluster {
	return &cluster{r, name, make(map[string]*types.TaskDefinition)}
}

func (c *cluster) containers(ctx context.Context) (all []provider.Object, err error) {
	tasks, err := c.tasks(ctx)
	if err != nil {
		return nil, err
	}
	if all, err = c.updateDefinitions(ctx, tasks); err != nil {
		return nil, err
	}
	tasks = slices.DeleteFunc(tasks, func(t *task) bool { return t.definition == nil })
	var instances []string
	for _, t := range tasks {
		if t.ContainerInstanceArn != nil && t.definition.NetworkMode != types.NetworkModeAwsvpc {
			instances = append(instances, *t.ContainerInstanceArn)
		}
	}
	hosts := make(map[string]netip.Addr)
	for batch := range slices.Chunk(distinct(instances), batchSize) {
		if err := c.findHosts(ctx, batch, hosts); err != nil {
			return nil, err
		}
	}
	for _, t := range tasks {
		all = append(all, t.objects(hosts[sdk.ToString(t.ContainerInstanceArn)], c.HealthyOnly)...)
	}
	return all, nil
}

// tasks returns the tasks that are starting or running.
func (c *cluster) tasks(ctx context.Context) (all []*task, err error) {
	var arns []string
	err = aws.Pages(func(token *string) (*string, error) {
		page, err := c.ecs.listTasks(ctx, &api.ListTasksInput{
			Cluster: &c.name, DesiredStatus: types.DesiredStatusRunning, NextToken: token,
		})
		if err != nil {
			return nil, err
		}
		arns = append(arns, page.TaskArns...)
		return page.NextToken, nil
	})
	if err != nil {
		return nil, err
	}
	for batch := range slices.Chunk(distinct(arns), batchSize) {
		described, err := c.ecs.describeTasks(ctx, &api.DescribeTasksInput{Cluster: &c.name, Tasks: batch})
		if err != nil {
			return nil, err
		}
		if err := firstFailure(described.Failures); err != nil {
			return nil, err
		}
		for _, t := range described.Tasks {
			if sdk.ToString(t.DesiredStatus) != "STOPPED" && (c.Anywhere || t.LaunchType != types.LaunchTypeExternal) {
				all = append(all, &task{Task: t})
			}
		}
	}
	return all, nil
}

// firstFailure returns an error if a batch is incomplete, unless the omitted resources no longer exist.
func firstFailure(failures []types.Failure) error {
	for _, f := range failures {
		if reason := sdk.ToString(f.Reason); reason != "MISSING" {
			return fmt.Errorf("describe %s: %s", sdk.ToString(f.Arn), reason)
		}
	}
	return nil
}

// updateDefinitions sets the definition of each task, and removes unused definitions from the cache. It returns a fault
// for each definition that ECS refuses to describe, or an error if ECS describes none.
func (c *cluster) updateDefinitions(ctx context.Context, tasks []*task) (faults []provider.Object, err error) {
	used := make(map[string]*types.TaskDefinition)
	for _, t := range tasks {
		arn := sdk.ToString(t.TaskDefinitionArn)
		if _, tried := used[arn]; !tried && c.definitions[arn] == nil {
			described, err := c.ecs.describeDefinition(ctx, &api.DescribeTaskDefinitionInput{TaskDefinition: &arn})
			switch {
			case err == nil && described.TaskDefinition != nil:
				c.definitions[arn] = described.TaskDefinition
			case err == nil || isRefusal(err):
				faults = append(faults, provider.Object{
					Name:  fmt.Sprintf("task definition %s in %s", resourceID(arn), resourceID(c.name)),
					Base:  provider.Normalized(resourceID(arn)),
					Fault: cmp.Or(err, errors.New("the response is empty")).Error(),
				})
			default:
				return nil, err
			}
		}
		t.definition, used[arn] = c.definitions[arn], c.definitions[arn]
	}
	if len(faults) > 0 && len(faults) == len(used) {
		return nil, fmt.Errorf("%s: %s", faults[0].Name, faults[0].Fault)
	}
	c.definitions = used
	return faults, nil
}

// isRefusal reports whether an error concerns a single request, unlike throttling or a network failure.
func isRefusal(err error) bool {
	var refusal interface{ ErrorCode() string }
	return errors.As(err, &refusal) && !strings.Contains(refusal.ErrorCode(), "Throttl")
}

// findHosts adds the addresses of running container instances to hosts, by ARN.
func (c *cluster) findHosts(ctx context.Context, arns []string, hosts map[string]netip.Addr) error {
	request := &api.DescribeContainerInstancesInput{Cluster: &c.name, ContainerInstances: arns}
	described, err := c.ecs.describeInstances(ctx, request)
	if err != nil {
		return err
	}
	var inEC2, external []string
	for _, i := range described.ContainerInstances {
		if id := sdk.ToString(i.Ec2InstanceId); !strings.HasPrefix(id, "mi-") {
			inEC2 = append(inEC2, id)
		} else if c.Anywhere {
			external = append(external, id)
		}
	}
	var running, managed []aws.Instance
	if len(inEC2) > 0 {
		running, err = aws.RunningInstances(ctx, c.account, aws.Filters{"instance-id": inEC2})
	}
	if len(external) > 0 && err == nil {
		managed, err = aws.ManagedInstances(ctx, c.account, external)
	}
	byID := make(map[string]netip.Addr)
	for _, i := range slices.Concat(running, managed) {
		byID[i.ID] = cmp.Or(i.Private, i.IPv6)
	}
	for _, i := range described.ContainerInstances {
		hosts[sdk.ToString(i.ContainerInstanceArn)] = byID[sdk.ToString(i.Ec2InstanceId)]
	}
	return cmp.Or(err, firstFailure(described.Failures))
}
