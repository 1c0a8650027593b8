package config

import (
	"regexp"
	"time"
)

// EC2Source gets servers from the running instances in Amazon EC2, all on one port.
type EC2Source struct {
	Tags             map[string]string `yaml:"tags" secret:"no" doc:"Tags that an instance must all have. Names and values are case-sensitive. In a value, * and ? are wildcards."`
	AutoScalingGroup string            `yaml:"autoScalingGroup" secret:"no" doc:"Name of the Auto Scaling group that an instance must belong to."`
	Port             int               `yaml:"port" need:"true" min:"1" max:"65535" doc:"Port of the discovered servers."`
	Address          string            `yaml:"address" enum:"private|public|ipv6" doc:"Address of each instance to connect to. Instances without such an address are omitted."`
	Region           string            `yaml:"region" secret:"no" doc:"AWS region. Default: the region in the environment or the AWS profile, or else the EC2 instance's region."`
	Interval         Duration          `yaml:"interval" min:"1s" doc:"Time between requests for the instances."`
}

func (s *EC2Source) setDefaults() { s.Address, s.Interval = "private", Duration(15*time.Second) }

func (s *EC2Source) check(c *checker, at string) {
	checkRegion(c, at, s.Region)
	if len(s.Tags) == 0 && s.AutoScalingGroup == "" {
		c.fail(at, "would select every instance of the region", "set tags or autoScalingGroup")
	}
}

var regionForm = regexp.MustCompile(`^[a-z0-9-]*$`)
