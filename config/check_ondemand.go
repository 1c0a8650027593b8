package config

import "strings"

// check checks the hook of a load balancer at a path.
func (o *OnDemand) check(c *checker, at string, holdFor Duration, queue Queue) {
	if holdFor > 0 && queue.Limit == 0 {
		c.fail(at+".holdFor", "has no effect without a queue", "remove queue.limit: 0")
	}
	if o == nil {
		return
	}
	at += ".onDemand"
	c.webURL(at+".url", o.URL)
	switch {
	case (o.URL == "") == (len(o.Command) == 0):
		c.fail(at, "is not exactly one of url and command", "write one of them")
	case len(o.Command) > 0 && strings.TrimSpace(o.Command[0]) == "":
		c.fail(at+".command", "has no program", "write one such as [systemctl, start, shop]")
	}
	if holdFor <= 0 {
		c.fail(at, "needs holdFor, which makes clients wait for the server", "add holdFor: 30s to the load balancer")
	}
}
