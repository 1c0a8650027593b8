package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// The documents of an image, as the OCI image specification names them, with the parts that are used here.

// Media types.
const (
	indexType    = "application/vnd.oci.image.index.v1+json"
	manifestType = "application/vnd.oci.image.manifest.v1+json"
	configType   = "application/vnd.oci.image.config.v1+json"
	layerType    = "application/vnd.oci.image.layer.v1.tar+gzip"
)

// descriptor refers to a blob.
type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int               `json:"size"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

type imageManifest struct {
	SchemaVersion int          `json:"schemaVersion"`
	MediaType     string       `json:"mediaType"`
	Config        descriptor   `json:"config"`
	Layers        []descriptor `json:"layers"`
}

type imageIndex struct {
	SchemaVersion int          `json:"schemaVersion"`
	MediaType     string       `json:"mediaType"`
	Manifests     []descriptor `json:"manifests"`
}

type imageConfig struct {
	Created      time.Time     `json:"created"`
	Architecture string        `json:"architecture"`
	OS           string        `json:"os"`
	Config       runConfig     `json:"config"`
	RootFS       rootFS        `json:"rootfs"`
	History      []imageAction `json:"history"`
}

type rootFS struct {
	Type    string   `json:"type"`
	DiffIDs []string `json:"diff_ids"`
}

type imageAction struct {
	Created   time.Time `json:"created"`
	CreatedBy string    `json:"created_by"`
}

// runConfig says how the container runs. Healthcheck is Docker's extension.
type runConfig struct {
	User         string
	ExposedPorts map[string]struct{}
	Env          []string
	Entrypoint   []string
	Cmd          []string
	Volumes      map[string]struct{}
	Labels       map[string]string
	StopSignal   string
	Healthcheck  *healthcheck `json:",omitempty"`
}

type healthcheck struct {
	Test                           []string
	Interval, Timeout, StartPeriod time.Duration
	Retries                        int
}

// imageLayout is a directory in the OCI image layout.
type imageLayout string

func digest(blob []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(blob)) }

// blobPath returns the place of a blob in the layout.
func blobPath(digest string) string { return "blobs/sha256/" + digest[len("sha256:"):] }

// put writes a blob.
func (l imageLayout) put(mediaType string, blob []byte) (descriptor, error) {
	d := descriptor{MediaType: mediaType, Digest: digest(blob), Size: len(blob)}
	return d, l.write(blobPath(d.Digest), blob)
}

func (l imageLayout) putJSON(mediaType string, v any) (descriptor, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return descriptor{}, err
	}
	return l.put(mediaType, text)
}

func (l imageLayout) write(path string, text []byte) error {
	path = filepath.Join(string(l), path)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

// finish writes the files that name the image: those of the layout, and the one by which Docker before version 25 finds the parts.
func (l imageLayout) finish(m imageManifest, name, tag string) error {
	d, err := l.putJSON(manifestType, m)
	if err != nil {
		return err
	}
	index := imageIndex{2, indexType, nil}
	tags := []string{tag, "latest"}
	names := make([]string, len(tags))
	for i, t := range tags {
		names[i] = name + ":" + t
		d.Annotations = map[string]string{
			"org.opencontainers.image.ref.name": t,
			"io.containerd.image.name":          "docker.io/library/" + names[i],
		}
		index.Manifests = append(index.Manifests, d)
	}
	docker := struct {
		Config   string
		RepoTags []string
		Layers   []string
	}{Config: blobPath(m.Config.Digest), RepoTags: names}
	for _, layer := range m.Layers {
		docker.Layers = append(docker.Layers, blobPath(layer.Digest))
	}
	for path, v := range map[string]any{
		"oci-layout":    map[string]string{"imageLayoutVersion": "1.0.0"},
		"index.json":    index,
		"manifest.json": []any{docker},
	} {
		var text bytes.Buffer
		if err := json.NewEncoder(&text).Encode(v); err != nil {
			return err
		}
		if err := l.write(path, text.Bytes()); err != nil {
			return err
		}
	}
	return nil
}
