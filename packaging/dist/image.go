package main

import (
	"archive/tar"
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// imageUser is the user of the container. Kubernetes' runAsNonRoot needs a number.
const imageUser = 65532

// image writes the container images as tar files that docker load, podman load, skopeo and ctr take: the hardened
// image weir, and the image weir-traefik, which replaces Traefik's.
func (t tree) image() error {
	base, err := t.baseFiles()
	if err != nil {
		return err
	}
	binary, err := os.ReadFile(filepath.Join(t.dir, "prefix/bin/weir"))
	if err != nil {
		return err
	}
	// The binary has a layer of its own, because the other files change rarely.
	var layers [3]imageLayer
	for i, files := range [][]imageFile{{{name: "usr/bin/weir", mode: 0o755, text: binary}}, base, dropInFiles(base)} {
		content, err := layerOf(files, t.time)
		if err != nil {
			return err
		}
		layers[i] = imageLayer{digest(content), compress(content)}
	}
	if err := t.writeImage("weir", t.runConfig(), layers[1], layers[0]); err != nil {
		return err
	}
	return t.writeImage("weir-traefik", t.dropInConfig(), layers[2], layers[0])
}

type imageLayer struct {
	diffID     string // digest of the uncompressed layer
	compressed []byte
}

func (t tree) writeImage(name string, run runConfig, layers ...imageLayer) (err error) {
	l := imageLayout(filepath.Join(t.dir, "image", name))
	config := imageConfig{Created: t.time, Architecture: t.arch, OS: "linux", Config: run, RootFS: rootFS{Type: "layers"}}
	manifest := imageManifest{SchemaVersion: 2, MediaType: manifestType}
	for _, layer := range layers {
		blob, err := l.put(layerType, layer.compressed)
		if err != nil {
			return err
		}
		manifest.Layers = append(manifest.Layers, blob)
		config.RootFS.DiffIDs = append(config.RootFS.DiffIDs, layer.diffID)
		config.History = append(config.History, imageAction{t.time, "make dist"})
	}
	if manifest.Config, err = l.putJSON(configType, config); err != nil {
		return err
	}
	tag := strings.NewReplacer("~", "-", "+", "-").Replace(t.pkg) // tags allow neither
	if err := l.finish(manifest, name, tag); err != nil {
		return err
	}
	return writeFile(filepath.Join(t.out, fmt.Sprintf("%s-%s-image-%s.tar", name, t.pkg, t.arch)), func(w io.Writer) error {
		return tarDirectory(w, string(l), "", t.time)
	})
}

// dropInConfig follows the conventions of Traefik's image. That image has no health check: the Docker provider would
// ignore the labels of the proxy's own container until the check has passed.
func (t tree) dropInConfig() runConfig {
	c := t.runConfig()
	c.User, c.Entrypoint, c.Cmd, c.Healthcheck = "", []string{"/entrypoint.sh"}, []string{"traefik"}, nil
	c.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "STATE_DIRECTORY=/var/lib/weir"}
	c.ExposedPorts = map[string]struct{}{"80/tcp": {}}
	c.Labels["org.opencontainers.image.title"] = "weir-traefik"
	return c
}

// dropInFiles returns the base files of the image weir-traefik. The binary acts as the program that a link names.
func dropInFiles(base []imageFile) []imageFile {
	// Without weir.yaml, commands such as weir check find Traefik's configuration.
	files := slices.DeleteFunc(slices.Clone(base), func(f imageFile) bool { return f.name == "etc/weir/weir.yaml" })
	for _, name := range []string{"bin/grep", "bin/sh", "entrypoint.sh", "usr/bin/nc", "usr/bin/wget", "usr/local/bin/traefik"} {
		files = append(files, imageFile{name: name, mode: 0o777, link: "/usr/bin/weir"})
	}
	return append(files, imageFile{name: "root/", mode: 0o700}, imageFile{name: "var/run/", mode: 0o755})
}

func (t tree) runConfig() runConfig {
	c := runConfig{
		User:         fmt.Sprintf("%d:%d", imageUser, imageUser),
		Entrypoint:   []string{"/usr/bin/weir"},
		Cmd:          []string{"run", "-c", "/etc/weir"},
		Env:          []string{"PATH=/usr/bin", "STATE_DIRECTORY=/var/lib/weir"},
		Volumes:      map[string]struct{}{"/var/lib/weir": {}},
		ExposedPorts: map[string]struct{}{"8080/tcp": {}, "8443/tcp": {}},
		StopSignal:   "SIGTERM",
		Labels: map[string]string{
			"org.opencontainers.image.title":    "weir",
			"org.opencontainers.image.version":  t.version,
			"org.opencontainers.image.revision": t.commit,
			"org.opencontainers.image.source":   "https://github.com/weirlb/weir",
			"org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
	c.Healthcheck = &healthcheck{
		Test:     []string{"CMD", "/usr/bin/weir", "health"},
		Interval: 10 * time.Second, Timeout: 6 * time.Second, StartPeriod: 10 * time.Second, Retries: 3,
	}
	return c
}

// imageFile is a file of a layer, or a directory if the name ends with a slash.
type imageFile struct {
	name string
	mode int64
	text []byte
	own  bool   // belongs to imageUser
	link string // the target, if the file is a symbolic link
}

// baseFiles returns everything but the binary.
func (t tree) baseFiles() ([]imageFile, error) {
	config, err := os.ReadFile(filepath.Join(t.dir, "packaging/weir.yaml"))
	if err != nil {
		return nil, err
	}
	copyright, err := os.ReadFile(filepath.Join(t.dir, "prefix/share/doc/weir/copyright"))
	if err != nil {
		return nil, err
	}
	var roots bytes.Buffer
	for root := range bundle.Roots() {
		if err := pem.Encode(&roots, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}); err != nil {
			return nil, err
		}
	}
	return []imageFile{
		{name: "etc/group", mode: 0o644, text: fmt.Appendf(nil, "root:x:0:\nweir:x:%d:\n", imageUser)},
		{name: "etc/passwd", mode: 0o644, text: fmt.Appendf(nil, "root:x:0:0:root:/:/sbin/nologin\nweir:x:%d:%d:weir:/var/lib/weir:/sbin/nologin\n", imageUser, imageUser)},
		{name: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, text: roots.Bytes()},
		{name: "etc/weir/weir.yaml", mode: 0o644, text: config},
		{name: "tmp/", mode: 0o1777},
		{name: "usr/share/doc/weir/copyright", mode: 0o644, text: copyright},
		// A new volume gets this mode. Any user must be able to write to it, including root without capabilities.
		// weir creates its files and subdirectories for their owner only.
		{name: "var/lib/weir/", mode: 0o777, own: true},
		{name: "var/log/weir/", mode: 0o755, own: true},
	}, nil
}

// withParents adds the directories above the files. Docker would make them for root only.
func withParents(files []imageFile) []imageFile {
	var all []imageFile
	known := map[string]bool{}
	for _, f := range files {
		for i, c := range f.name {
			if dir := f.name[:i+1]; c == '/' && dir != f.name && !known[dir] {
				known[dir] = true
				all = append(all, imageFile{name: dir, mode: 0o755})
			}
		}
		all = append(all, f)
	}
	return all
}

// layerOf returns the files as an uncompressed tar file.
func layerOf(files []imageFile, at time.Time) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, f := range withParents(files) {
		h := &tar.Header{Name: f.name, Typeflag: tar.TypeReg, Mode: f.mode, Size: int64(len(f.text)), ModTime: at, Format: tar.FormatPAX}
		if strings.HasSuffix(f.name, "/") {
			h.Typeflag = tar.TypeDir
		}
		if f.link != "" {
			h.Typeflag, h.Linkname = tar.TypeSymlink, f.link
		}
		if f.own {
			h.Uid, h.Gid = imageUser, imageUser
		}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.text); err != nil {
			return nil, err
		}
	}
	err := w.Close() // pads the last file and ends the archive
	return out.Bytes(), err
}
