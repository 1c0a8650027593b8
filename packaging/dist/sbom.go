package main

import (
	"encoding/json"
	"io"
	"path/filepath"
	"time"
)

// bom is a CycloneDX document of the parts that are used here.
type bom struct {
	Format      string       `json:"bomFormat"`
	SpecVersion string       `json:"specVersion"`
	Version     int          `json:"version"`
	Metadata    bomMetadata  `json:"metadata"`
	Components  []component  `json:"components"`
	DependsOn   []dependency `json:"dependencies"`
}

type bomMetadata struct {
	Timestamp string    `json:"timestamp"`
	Component component `json:"component"`
}

type component struct {
	Type     string    `json:"type"`
	Ref      string    `json:"bom-ref"`
	Name     string    `json:"name"`
	Version  string    `json:"version"`
	Licences []licence `json:"licenses"`
	URL      string    `json:"purl"`
}

type licence struct {
	License struct {
		ID string `json:"id"`
	} `json:"license"`
}

type dependency struct {
	Ref       string   `json:"ref"`
	DependsOn []string `json:"dependsOn"`
}

// writeSBOM writes the list of what weir contains. It has no serial number, because that would be another one each time.
func (r release) writeSBOM(modules []module) error {
	weir := newComponent("application", "github.com/weirlb/weir", r.version, []string{"Apache-2.0"})
	weir.Name = "weir"
	b := bom{
		Format: "CycloneDX", SpecVersion: "1.5", Version: 1,
		Metadata: bomMetadata{Timestamp: r.time.Format(time.RFC3339), Component: weir},
	}
	contains := dependency{Ref: weir.Ref}
	for _, m := range modules {
		c := newComponent("library", m.path, m.version, m.licences)
		b.Components = append(b.Components, c)
		contains.DependsOn = append(contains.DependsOn, c.Ref)
	}
	b.DependsOn = []dependency{contains}
	return writeFile(filepath.Join(r.out, r.name+"-"+r.pkg+".cdx.json"), func(w io.Writer) error {
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		return enc.Encode(b)
	})
}

func newComponent(kind, path, version string, licences []string) component {
	url := "pkg:golang/" + path + "@" + version
	c := component{Type: kind, Ref: url, Name: path, Version: version, URL: url}
	for _, id := range licences {
		var l licence
		l.License.ID = id
		c.Licences = append(c.Licences, l)
	}
	return c
}
