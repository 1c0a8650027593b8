package health

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
)

// patroniProber asks Patroni for the role of its PostgreSQL. Unlike the database, it knows who holds the leader lock.
type patroniProber struct {
	httpProber
	want     Role
	peers    *Peers
	replicas *sync.Map // netip.AddrPort to *replicaState, which only the server's checker uses
}

func newPatroni(t target, p Params) (Prober, error) {
	switch {
	case p.HTTP.Path != "":
	case p.Role.Want == Replica:
		p.HTTP.Path = "/replica"
	default:
		p.HTTP.Path = "/primary"
	}
	prober, err := newHTTP(t, p)
	if err != nil {
		return nil, err
	}
	patroni := patroniProber{prober.(httpProber), p.Role.Want, cmp.Or(p.Role.Peers, new(Peers)), new(sync.Map)}
	patroni.explain = patroni.refusal
	return patroni, nil
}

var patroniRoles = map[string]Role{"primary": Primary, "master": Primary, "replica": Replica, "standby_leader": Replica}

// refusal returns a *RoleError if Patroni says that the server has another role, or is not running.
func (p patroniProber) refusal(status int, body io.Reader) error {
	if status != http.StatusServiceUnavailable {
		return statusError(status)
	}
	reason := fmt.Sprintf("Patroni answers %s with status %d", p.first.path, status)
	err := &RoleError{reason: reason, Serves: p.want == Replica}
	var member struct{ State, Role string }
	_ = json.NewDecoder(body).Decode(&member) // without a valid body, the server counts as down
	if role := patroniRoles[member.Role]; member.State == "running" && role != cmp.Or(p.want, Primary) {
		err.standby = role
	}
	switch member.State {
	case "stopping", "restarting", "starting": // "starting" also means that PostgreSQL rejects logins during a shutdown
		err.stopping, err.responds = true, true
	case "unknown", "stopped": // Patroni cannot query PostgreSQL
		err.stopping = true
	}
	return err
}
