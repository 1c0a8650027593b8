package kubernetes

import "time"

// Object is a Kubernetes object. The objects in a [Snapshot] are immutable.
type Object interface {
	Meta() *Metadata
	// Trim is called once after decoding. It drops unused data to save memory.
	Trim()
}

// Metadata is the metadata of an object.
type Metadata struct {
	Name              string            `json:"name"`
	Namespace         string            `json:"namespace"`
	Generation        int64             `json:"generation"`
	ResourceVersion   string            `json:"resourceVersion"`
	CreationTimestamp time.Time         `json:"creationTimestamp"`
	Labels            map[string]string `json:"labels"`
	Annotations       map[string]string `json:"annotations"`
}

// Key returns NAMESPACE/NAME.
func (m *Metadata) Key() string { return m.Namespace + "/" + m.Name }

// Base is embedded in every object type.
type Base struct {
	Metadata Metadata `json:"metadata"`
}

// Meta returns the metadata.
func (b *Base) Meta() *Metadata { return &b.Metadata }

// Trim drops the labels and annotations.
func (b *Base) Trim() { b.Metadata.Labels, b.Metadata.Annotations = nil, nil }

// Kind describes a resource to watch.
type Kind struct {
	Group    string   // empty for the core API
	Versions []string // the versions that New can decode, in order of preference
	Resource string   // such as httproutes
	Optional bool     // the resource may be missing or forbidden
	Global   bool     // the resource is cluster-scoped
	Fields   string   // optional field selector, such as type=kubernetes.io/tls
	Labels   string   // optional label selector
	New      func() Object
}

// path returns the path of the objects in a namespace, or in all namespaces if it is empty.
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
