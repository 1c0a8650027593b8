package localca

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// systemStores are the directories for additional root certificates, and the commands that activate them. Debian's
// directory comes last because other distributions may have it too.
var systemStores = []struct {
	dir    string
	update []string
}{
	{"etc/pki/ca-trust/source/anchors", []string{"update-ca-trust", "extract"}},       // Red Hat
	{"etc/ca-certificates/trust-source/anchors", []string{"trust", "extract-compat"}}, // Arch
	{"etc/pki/trust/anchors", []string{"update-ca-certificates"}},                     // SUSE
	{"usr/local/share/ca-certificates", []string{"update-ca-certificates"}},           // Debian
}

// nssDatabases match the certificate databases of Chromium and Firefox in a home directory.
var nssDatabases = []string{
	".pki/nssdb", ".local/share/pki/nssdb", "snap/chromium/current/.pki/nssdb",
	".mozilla/firefox/*", ".config/mozilla/firefox/*", "snap/firefox/common/.mozilla/firefox/*",
}

// Host says where the trust stores are, and how to get permission to change them.
type Host struct {
	Root   string   // root of the file system
	Home   string   // home directory with the browsers' databases; empty if unknown
	AsRoot []string // prefix of commands that need root, such as sudo
	AsUser []string // prefix of commands that must run as the owner of Home
}

// Trust adds the root certificate to the trust stores of a host, or removes it if install is false. It continues after
// a failure, and returns the stores that it has updated along with all errors.
func (ca *CA) Trust(h Host, install bool) (stores []string, err error) {
	// The name differs for each CA, because each user of the host has their own.
	name := strings.ReplaceAll(ca.root.Leaf.Subject.CommonName, " ", "-")
	record := func(store string, failure error) {
		err = errors.Join(err, failure)
		if failure == nil {
			stores = append(stores, store)
		}
	}
	record(ca.trustSystem(h, name, install))
	for _, db := range h.databases() {
		if _, missing := exec.LookPath("certutil"); missing != nil {
			break
		}
		certutil := slices.Concat(h.AsUser, []string{"certutil", "-d", "sql:" + db, "-n", name})
		if install {
			record(db, run(ca.RootPEM(), certutil, "-A", "-t", "C,,", "-a"))
		} else if run(nil, certutil, "-L") == nil { // -D fails if the certificate is not installed
			record(db, run(nil, certutil, "-D"))
		}
	}
	return stores, err
}

func (ca *CA) trustSystem(h Host, name string, install bool) (file string, err error) {
	for _, store := range systemStores {
		dir := filepath.Join(h.Root, store.dir)
		if _, err := os.Stat(dir); err != nil {
			continue
		}
		file = filepath.Join(dir, name+".crt")
		change := []string{"rm", "-f", file}
		if install {
			change = []string{"install", "-m", "644", ca.RootFile(), file}
		}
		if err := run(nil, h.AsRoot, change...); err != nil {
			return "", err
		}
		return file, run(nil, h.AsRoot, store.update...)
	}
	return "", fmt.Errorf("found no system trust store: install the package ca-certificates, or import %s manually",
		ca.RootFile())
}

// NeedsCertutil reports whether the host has browser databases that Trust skips because certutil is not installed.
func (h Host) NeedsCertutil() bool {
	_, err := exec.LookPath("certutil")
	return err != nil && len(h.databases()) > 0
}

// databases returns the directories of the NSS databases.
func (h Host) databases() (dirs []string) {
	if h.Home == "" {
		return nil
	}
	for _, pattern := range nssDatabases {
		files, _ := filepath.Glob(filepath.Join(h.Home, pattern, "cert9.db")) // fails only for a malformed pattern
		for _, file := range files {
			dirs = append(dirs, filepath.Dir(file))
		}
	}
	return dirs
}

// run runs the command that prefix and args form together. The error includes its output.
func run(stdin []byte, prefix []string, args ...string) error {
	args = slices.Concat(prefix, args)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin = bytes.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, bytes.TrimSpace(out))
	}
	return nil
}
