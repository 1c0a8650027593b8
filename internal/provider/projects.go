package provider

import (
	"cmp"
	"slices"
	"strings"
)

// ComposeProject is the label by which Docker Compose marks the containers of a project.
const ComposeProject = "com.docker.compose.project"

// project returns the Compose project or Swarm stack of an object, or "".
func (o *Object) project() string {
	return cmp.Or(o.Labels[ComposeProject], o.Labels["com.docker.stack.namespace"])
}

// JoinedProjects returns the services of the last Join whose servers belong to several Compose projects, mapped to those projects. Keys look like http.services.web. Such containers get each other's requests, often unintentionally.
func (j *Joiner) JoinedProjects() map[string][]string {
	joined := make(map[string][]string)
	for path, p := range j.paths {
		if kindOf(path) != "services" || len(p.defined) == 1 {
			continue
		}
		for _, v := range p.variants {
			var projects []string
			for _, d := range v.members {
				if project := d.object.Labels[ComposeProject]; project != "" {
					projects = append(projects, project)
				}
			}
			slices.Sort(projects)
			if projects = slices.Compact(projects); len(projects) > 1 {
				service, _, _ := strings.Cut(v.item.Path, "@")
				joined[service] = projects
			}
		}
	}
	return joined
}
