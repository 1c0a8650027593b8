package kubernetes

import "time"

// Object is an object of a cluster. Those that a [Watcher] returns are not changed.
type Object interface {
	Head() *Metadata
	// Trim is called once after decoding. It forgets what nobody reads.
	Trim()
}

// Metadata is what all objects have.
type Metadata struct {
	Name              string            `json:"name"`
	Namespace         string            `json:"namespace"`
	Generation        int64             `json:"generation"`
	ResourceVersion   string            `json:"resourceVersion"`
	CreationTimestamp time.Time         `json:"creationTimestamp"`
	Labels            map[string]string `json:"labels"`
	Annotations       map[string]string `json:"annotations"`
}

// Base is embedded in the types of objects.
type Base struct {
	Metadata Metadata `json:"metadata"`
}

// Head returns the metadata.
func (b *Base) Head() *Metadata { return &b.Metadata }

// Trim forgets labels and annotations.
func (b *Base) Trim() { b.Metadata.Labels, b.Metadata.Annotations = nil, nil }

// Kind is a kind of objects.
type Kind struct {
	Group    string   // empty = the core API
	Versions []string // whose objects New understands, the best one first
	Resource string   // such as httproutes
	Optional bool     // the cluster may not have it, or not let us read it
	Global   bool     // its objects are in no namespace
	Fields   string   // selects objects, such as type=kubernetes.io/tls; empty = all
	Labels   string   // likewise, by labels
	New      func() Object
}

// path returns the path of the objects in a namespace; empty = all.
func (k *Kind) path(version, namespace string) string {
	at := "/apis/" + k.Group + "/" + version
	if k.Group == "" {
		at = "/api/" + version
	}
	if namespace != "" {
		at += "/namespaces/" + namespace
	}
	return at + "/" + k.Resource
}
