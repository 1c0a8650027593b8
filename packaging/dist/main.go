// Command dist writes the files of a release: static binaries as archives and packages, container images, an SBOM and checksums.
// The same commit and version give the same bytes. `make dist` runs it.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// release is what the files are made of.
type release struct {
	source  string // the checkout
	out     string // directory of the results
	version string // as `weir version` prints it
	pkg     string // the same for packages, see packageVersion
	commit  string
	time    time.Time // of the commit; the time of all files
	formats []string
	tags    string // build tags
	name    string // of the archive and the SBOM
}

// flavors are build tags. Each is also a format: an archive whose binary is built with that tag.
var flavors = []string{"full", "slim"}

var allFormats = append([]string{"tar", "deb", "rpm", "image"}, flavors...)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run() error {
	syscall.Umask(0o022) // the modes of files in packages are those of the files that are made here
	r := release{name: "weir"}
	flag.StringVar(&r.source, "source", ".", "checkout of weir")
	flag.StringVar(&r.out, "out", "dist", "directory to write to")
	flag.StringVar(&r.version, "version", "", "version, such as 1.2.3 or the output of git describe")
	flag.StringVar(&r.commit, "commit", "", "commit")
	seconds := flag.Int64("time", 0, "time of the commit, in seconds of Unix time")
	formats := flag.String("formats", strings.Join(allFormats, ","), "what to write")
	archs := flag.String("arch", "amd64,arm64", "architectures")
	flag.Parse()
	if r.version == "" || r.commit == "" || *seconds <= 0 {
		return errors.New("-version, -commit and -time are required")
	}
	r.time, r.formats = time.Unix(*seconds, 0).UTC(), strings.Split(*formats, ",")
	for _, f := range r.formats {
		if !slices.Contains(allFormats, f) {
			return fmt.Errorf("format %q is not one of %s", f, strings.Join(allFormats, ", "))
		}
	}
	r.pkg = packageVersion(r.version, r.time)
	for _, v := range r.variants() {
		if err := v.write(strings.Split(*archs, ",")); err != nil {
			return err
		}
	}
	return r.writeSums()
}

// variants returns a release for each binary that the formats need.
func (r release) variants() (all []release) {
	var formats []string // of the default build
	for _, format := range r.formats {
		if !slices.Contains(flavors, format) {
			formats = append(formats, format)
			continue
		}
		variant := r
		variant.name = "weir-" + format
		variant.tags = format
		variant.formats = []string{"tar"}
		all = append(all, variant)
	}
	if len(formats) > 0 {
		r.formats = formats
		all = append(all, r)
	}
	return all
}

// write writes the files of one variant.
func (r release) write(archs []string) error {
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	stage, err := os.MkdirTemp("", "weir-dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(stage)
	b, err := newBuilder(r)
	if err != nil {
		return err
	}
	defer b.close()
	if slices.Contains(r.formats, "deb") || slices.Contains(r.formats, "rpm") {
		if err := b.buildNfpm(); err != nil {
			return err
		}
	}
	modules, err := b.modules()
	if err != nil {
		return err
	}
	for _, arch := range archs {
		t := tree{release: r, arch: arch, dir: filepath.Join(stage, arch)}
		if err := t.fill(b, modules); err != nil {
			return fmt.Errorf("%s: %w", arch, err)
		}
		for _, format := range r.formats {
			if err := t.pack(b, format); err != nil {
				return fmt.Errorf("%s: %s: %w", arch, format, err)
			}
		}
	}
	return r.writeSBOM(modules)
}

// pack writes the tree in a format.
func (t tree) pack(b *builder, format string) error {
	switch format {
	case "tar":
		return t.archive()
	case "image":
		return t.image()
	}
	return t.packageAs(b.nfpm(), format)
}
