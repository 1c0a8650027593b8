package failure

// Role is the part of a database server in replication.
type Role string

// The roles that a check can ask for.
const (
	Primary Role = "primary" // takes writes
	Replica Role = "replica" // follows a primary
)

// A RoleError is a reason against a server that it has given itself, so one is enough to take it out of service.
type RoleError struct {
	Reason string
	// Serves says that the server goes on serving the sessions that it has: a replica that was promoted or is behind.
	Serves bool
	// OtherData says that the server does not have the data of its service.
	OtherData bool

	Stopping bool // the reason is a shutdown or a start, and says nothing against the role
	Responds bool // the stopping or read-only server has given the reason just now
	Conflict bool // the server claims to be the primary, and an operator has to correct that
	Sharded  bool // the conflict is between masters of a Redis Cluster, which may each have a part of the data
	Refused  bool // the server has closed its port since it gave the reason
	Standby  Role // the role of a healthy server that only lacks the wanted role
}

func (e *RoleError) Error() string { return e.Reason }

// Stopping returns the error for a server which responds that it is shutting down or starting.
func Stopping(reason string) *RoleError {
	return &RoleError{Reason: reason, Stopping: true, Responds: true}
}
