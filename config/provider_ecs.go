package config

import (
	"fmt"
	"slices"
)

// ECSProvider reads the Docker labels of tasks in Amazon ECS. It uses Traefik's keys.
type ECSProvider struct {
	Clusters             []string `yaml:"clusters" secret:"no" doc:"Names or ARNs of the ECS clusters to read. Default: the cluster named default."`
	AutoDiscoverClusters bool     `yaml:"autoDiscoverClusters" doc:"Reads all clusters of the region, and ignores clusters."`
	ExposedByDefault     bool     `yaml:"exposedByDefault" doc:"Also uses containers that do not have the label traefik.enable=true. A container without any label of weir or Traefik gets a router only if this key, defaultRule or constraints is written."`
	Constraints          string   `yaml:"constraints" secret:"no" doc:"Expression that a container's labels must satisfy for weir to use the container."`
	DefaultRule          string   `yaml:"defaultRule" secret:"rule" doc:"Template for the rule of HTTP routers that have no rule. Default: a Host matcher with the task's group and the container's name, such as service-shop-web."`
	HealthyTasksOnly     bool     `yaml:"healthyTasksOnly" doc:"Sends traffic only to tasks whose health status is HEALTHY. Otherwise, tasks with the status UNKNOWN receive traffic too."`
	ECSAnywhere          bool     `yaml:"ecsAnywhere" doc:"Also uses tasks on external instances, whose addresses weir reads from Systems Manager."`
	RefreshSeconds       int      `yaml:"refreshSeconds" min:"1" max:"86400" doc:"Seconds between two reads of the tasks."`
	Region               string   `yaml:"region" secret:"no" doc:"AWS region. Default: the region in the environment or the AWS profile, or else the EC2 instance's region."`
	AccessKeyID          string   `yaml:"accessKeyID" secret:"all" doc:"ID of an AWS access key. Default: the credential chain of the AWS SDK, which includes task and instance roles."`
	SecretAccessKey      string   `yaml:"secretAccessKey" secret:"all" doc:"Secret of the access key that accessKeyID names."`
}

func (p *ECSProvider) setDefaults() {
	*p = ECSProvider{Clusters: []string{"default"}, ExposedByDefault: true, RefreshSeconds: 15}
}

func (p *ECSProvider) check(c *checker, at string) {
	checkLabels(c, at, p.Constraints, p.DefaultRule)
	checkRegion(c, at, p.Region)
	if !p.AutoDiscoverClusters && (len(p.Clusters) == 0 || slices.Contains(p.Clusters, "")) {
		c.fail(at+".clusters", "a cluster name is missing", "list the clusters, or set autoDiscoverClusters")
	}
	if (p.AccessKeyID == "") != (p.SecretAccessKey == "") {
		c.fail(at, "accessKeyID and secretAccessKey must be set together", "set both, or neither to use a role")
	}
}

// RuleOf returns the rule of a router that has none. name is the default name of the container's service.
func (p *ECSProvider) RuleOf(name string, labels map[string]string) (string, error) {
	return ruleOf(p.DefaultRule, name, name, labels)
}

func checkRegion(c *checker, at, region string) {
	if !regionForm.MatchString(region) {
		c.fail(at+".region", fmt.Sprintf("%q is not an AWS region", abbreviated(region)), "write it like eu-west-1")
	}
}
