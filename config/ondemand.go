package config

import "time"

// OnDemand starts sleeping servers: exactly one of URL and Command is set.
type OnDemand struct {
	URL      string   `yaml:"url" secret:"url" doc:"URL that gets a POST request without a body. Any status but 2xx is a failure."`
	Command  []string `yaml:"command" secret:"all" doc:"Program with its arguments, such as [systemctl, start, shop]. It runs without a shell, and must end."`
	Timeout  Duration `yaml:"timeout" min:"1ms" doc:"Maximum duration of a request or command."`
	Interval Duration `yaml:"interval" min:"1s" doc:"Minimum time from the start of one to that of the next."`
}

func (o *OnDemand) setDefaults() {
	*o = OnDemand{Timeout: Duration(30 * time.Second), Interval: Duration(10 * time.Second)}
}
