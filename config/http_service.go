package config

// HTTPService has exactly one member set. All but LoadBalancer, Reply and Admin refer to other
// services and nest without cycles.
type HTTPService struct {
	LoadBalancer        *HTTPLoadBalancer    `yaml:"loadBalancer" provider:"yes" doc:"Servers that handle the requests."`
	Weighted            *HTTPWeighted        `yaml:"weighted" provider:"yes" doc:"Distributes requests over other services by weight."`
	HighestRandomWeight *HighestRandomWeight `yaml:"highestRandomWeight" provider:"yes" doc:"Distributes clients over other services by weight and a hash of their address."`
	Failover            *HTTPFailover        `yaml:"failover" provider:"yes" doc:"A primary service, and a fallback for when it has no usable server or fails."`
	Mirroring           *Mirroring           `yaml:"mirroring" provider:"yes" doc:"A service, and others that get copies of its requests."`
	Reply               *Reply               `yaml:"reply" provider:"yes" doc:"The same response for every request, without a server."`
	Admin               *AdminPages          `yaml:"admin" provider:"no" doc:"The dashboard, API and metrics of weir, for a router; see docs/how-to/operate/admin-access.md."`
}

// Reply is the response of a service without servers. It is always usable, so it keeps its share in a weighted service.
type Reply struct {
	Status      int    `yaml:"status" need:"true" min:"200" max:"599" provider:"yes" doc:"Status of the response."`
	ContentType string `yaml:"contentType" secret:"no" provider:"yes" doc:"Content-Type of the response."`
	Body        string `yaml:"body" secret:"all" provider:"yes" doc:"Body of the response, at most 64 KiB; default: the text of the status."`

	TerminatingStatus int `yaml:"terminatingStatus" min:"200" max:"599" provider:"yes" doc:"Status while weir stops but still accepts connections, with its text as the body, so that a load balancer before weir looks elsewhere; default: status."`
}

func (r *Reply) setDefaults() { r.ContentType = "text/plain; charset=utf-8" }

// HTTPWeighted distributes requests over other services.
type HTTPWeighted struct {
	Services    []WeightedService `yaml:"services" need:"true" provider:"yes" doc:"The services and their weights."`
	Sticky      *Sticky           `yaml:"sticky" toggle:"null" provider:"yes" doc:"Keeps a client on the service that handled its first request."`
	KeepShares  bool              `yaml:"keepShares" provider:"yes" doc:"Services without a usable server keep their share of the requests, which get 503. If defaults is traefik, that is the default without healthCheck."`
	HealthCheck *EmptyObject      `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Skip services without a usable server. Only needed if defaults is traefik."`
}

// HighestRandomWeight distributes clients over other services by rendezvous hashing:
// a client stays on its service as long as that is usable.
type HighestRandomWeight struct {
	Services    []WeightedService `yaml:"services" need:"true" provider:"yes" doc:"The services and their weights."`
	HealthCheck *EmptyObject      `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Accepted for compatibility with Traefik: services without a usable server are always skipped."`
}

// HTTPFailover uses Fallback while Service has no usable server, and for requests
// whose response is listed in Errors.
type HTTPFailover struct {
	Service     string          `yaml:"service" need:"true" secret:"no" provider:"yes" doc:"Primary service."`
	Fallback    string          `yaml:"fallback" need:"true" secret:"no" provider:"yes" doc:"Service to use if the primary one is not usable."`
	Errors      *FailoverErrors `yaml:"errors" provider:"yes" doc:"Responses of the primary service after which the request is sent to fallback."`
	HealthCheck *EmptyObject    `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Accepted for compatibility with Traefik: the health of nested services is always considered."`
}

// FailoverErrors lists the responses that trigger a failover. In a loaded Config
// MaxRequestBodyBytes is from 0 to 1 MiB.
type FailoverErrors struct {
	Status              []StatusRange `yaml:"status" need:"true" provider:"yes" doc:"Statuses, and ranges of them, such as \"500-504\" and \"404\"."`
	MaxRequestBodyBytes int           `yaml:"maxRequestBodyBytes" min:"-1" max:"1048576" provider:"yes" doc:"Bytes of a request body that are kept for another attempt; requests with more are not sent again. -1 means the maximum, 1 MiB."`
}

func (e *FailoverErrors) setDefaults() { e.MaxRequestBodyBytes = defaultBodyCopy }

// Mirroring sends requests to Service and copies to mirrors, whose responses are
// discarded. In a loaded Config MaxBodySize is from 0 to 1 MiB.
type Mirroring struct {
	Service     string       `yaml:"service" need:"true" secret:"no" provider:"yes" doc:"Service whose responses are used."`
	Mirrors     []Mirror     `yaml:"mirrors" provider:"yes" doc:"Services that get copies."`
	MirrorBody  bool         `yaml:"mirrorBody" provider:"yes" doc:"Copy request bodies too; otherwise, copies have no body."`
	MaxBodySize int          `yaml:"maxBodySize" min:"-1" max:"1048576" provider:"yes" doc:"Bytes of a body that are kept for copies; requests with more are not mirrored. -1 means the maximum, 1 MiB."`
	HealthCheck *EmptyObject `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Accepted for compatibility with Traefik: the health of nested services is always considered."`
}

func (m *Mirroring) setDefaults() { m.MirrorBody, m.MaxBodySize = true, defaultBodyCopy }

// Mirror is a service that gets copies.
type Mirror struct {
	Name    string `yaml:"name" need:"true" secret:"no" provider:"yes" doc:"Name of a service."`
	Percent int    `yaml:"percent" min:"0" max:"100" provider:"yes" doc:"Percentage of the requests to copy."`
}

// Limits of a body that is kept to be sent again. It is held in memory for each
// request, so Traefik's default, no limit, would let clients use up all memory.
const (
	defaultBodyCopy = 64 << 10
	maxBodyCopy     = 1 << 20
)

// limitBodyCopy replaces negative sizes, Traefik's "no limit", by the maximum.
func limitBodyCopy(size *int) {
	if *size < 0 {
		*size = maxBodyCopy
	}
}
