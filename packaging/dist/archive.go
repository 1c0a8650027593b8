package main

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// archive writes the .tar.gz that is unpacked into /usr/local.
func (t tree) archive() error {
	top := fmt.Sprintf("%s-%s-linux-%s", t.name, t.pkg, t.arch)
	unit, err := os.ReadFile(filepath.Join(t.dir, "packaging/weir.service"))
	if err != nil {
		return err
	}
	if err := t.put("prefix/lib/systemd/system/weir.service", []byte(strings.ReplaceAll(string(unit), "/usr/bin/weir", "/usr/local/bin/weir"))); err != nil {
		return err
	}
	if err := t.copy("packaging/weir.yaml", "prefix/share/doc/weir/weir.yaml"); err != nil {
		return err
	}
	if err := t.copy("packaging/offload.conf", "prefix/lib/weir/offload.conf"); err != nil {
		return err
	}
	if err := t.copy("packaging/addresses.conf", "prefix/lib/weir/addresses.conf"); err != nil {
		return err
	}
	return writeFile(filepath.Join(t.out, top+".tar.gz"), func(w io.Writer) error {
		z := gzip.NewWriter(w)
		if err := tarDirectory(z, filepath.Join(t.dir, "prefix"), top, t.time); err != nil {
			return err
		}
		return z.Close()
	})
}

// tarDirectory writes the contents of a directory under the name top, in the order of their names.
func tarDirectory(out io.Writer, dir, top string, at time.Time) error {
	w := tar.NewWriter(out)
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		relative, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		name := filepath.Join(top, relative)
		if name == "." {
			return nil
		}
		h := &tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o644, Size: info.Size(), ModTime: at, Format: tar.FormatPAX}
		if info.Mode()&0o100 != 0 {
			h.Mode = 0o755
		}
		if e.IsDir() {
			h.Name, h.Typeflag, h.Size = name+"/", tar.TypeDir, 0
			return w.WriteHeader(h)
		}
		if err := w.WriteHeader(h); err != nil {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(w, f)
		return err
	})
	if err != nil {
		return err
	}
	return w.Close()
}

// writeFile creates a file and writes its contents with write.
func writeFile(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	if err := write(f); err != nil {
		_ = f.Close()
		return err
	}
	return f.Close()
}
