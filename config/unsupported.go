package config

const (
	notImplementedMessage = "not implemented in this version of weir"
	unsupportedMessage    = "not supported by weir"
)

// notImplemented lists keys that weir does not implement yet, by shape of path, each with a hint that
// may be empty. "=value" at the end means one value of a key. Delete the line of what you implement.
var notImplemented = map[string]string{
	"tcp.services.*.loadBalancer.healthCheck.type=grpc": "",
}
