package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// ec2Source selects the instances that are the servers of a service.
type ec2Source struct {
	Region   string
	Tags     map[string]string
	Group    string // name of an Auto Scaling group; may be empty
	Address  string // private, public or ipv6
	Port     uint16
	Interval time.Duration
}

func (s *ec2Source) filters() map[string][]string {
	all := make(map[string][]string)
	for name, value := range s.Tags {
		all["tag:"+name] = []string{value}
	}
	if s.Group != "" {
		all["tag:aws:autoscaling:groupName"] = []string{s.Group}
	}
	return all
}

// Name returns a text such as "ec2 eu-west-1 role=web private:8080".
func (s *ec2Source) Name() string {
	text, filters := strings.TrimSpace("ec2 "+s.Region), s.filters()
	for _, name := range slices.Sorted(maps.Keys(filters)) {
		text += " " + strings.TrimPrefix(name, "tag:") + "=" + filters[name][0]
	}
	return fmt.Sprintf("%s %s:%d", text, s.Address, s.Port)
}
