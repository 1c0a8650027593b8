package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"io"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// ReadManifests adds the Ingresses and Services in YAML or JSON documents and kubectl's lists. It ignores other kinds.
func (c *Cluster) ReadManifests(r io.Reader) error {
	for d := yaml.NewDecoder(r); ; {
		var document dynamic.Tree
		if err := d.Decode(&document); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		items, isList := document["items"].([]any)
		if !isList {
			items = []any{document}
		}
		for _, item := range items {
			var object kubernetes.Object
			switch o := dynamic.AsTree(item); {
			case o["kind"] == "Ingress":
				i := new(Ingress)
				object, c.Ingresses = i, append(c.Ingresses, i)
			case o["kind"] == "Service" && o["apiVersion"] == "v1":
				s := new(Service)
				object, c.Services = s, append(c.Services, s)
			default:
				continue
			}
			text, err := json.Marshal(item)
			if err != nil {
				return err
			}
			if err := json.Unmarshal(text, object); err != nil {
				return err
			}
			object.Trim()
		}
	}
}

// FetchIngresses returns all ingresses of a cluster, and the Services and Secrets that they may need.
func FetchIngresses(ctx context.Context, c *kubernetes.Client, namespaces []string) (cluster *Cluster, err error) {
	kinds := NewIngressKinds("")
	kinds.services.Optional = true
	within, done := context.WithCancel(ctx)
	defer done()
	c.Watch(within, []*kubernetes.Kind{kinds.ingresses, kinds.services, kinds.passwords}, namespaces, func(s *kubernetes.Snapshot) {
		if s.Complete || s.Err != nil {
			cluster, err = kinds.Cluster(s), s.Err
			done()
		}
	})
	return cluster, errors.Join(err, ctx.Err())
}
