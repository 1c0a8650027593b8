package proxy

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// The directories of the packaged systemd service.
const (
	serviceConfigDir = "/etc/weir/"
	serviceStateDir  = "/var/lib/weir"
)

// Printed is like Config, but does not depend on the working directory or on variables, and ends with the steps that
// the systemd service needs. It also uses the short form for TCP and UDP. Config cannot: the short form renames the
// entrypoint, whose name appears in the metrics of existing proxies.
func (p *Proxy) Printed(certificate string) (text string, err error) {
	p = new(*p)
	steps, err := p.makePortable()
	if err != nil {
		return "", err
	}
	if p.From.isHTTP() {
		text, err = p.Config(certificate)
	} else {
		text = p.shortForm(certificate)
	}
	if certificate != "" && !strings.HasPrefix(certificate, serviceStateDir+"/") {
		steps = append(steps, "Print this file again with the service's own CA:",
			"  sudo -u weir STATE_DIRECTORY="+serviceStateDir+" weir proxy ... --print")
	}
	steps = append(steps, p.options.Cluster.dropIns()...)
	text += settingSections(p.options.Settings)
	if len(steps) > 0 {
		lines := strings.Join(steps, "\n")
		text += "\n# For the systemd service, save this file in /etc/weir.\n# " + strings.ReplaceAll(lines, "\n", "\n# ") + "\n"
	}
	return text, err
}

// makePortable makes all paths absolute, and adds a file for a password from the environment. It returns instructions
// for the files that the service needs.
func (p *Proxy) makePortable() (steps []string, err error) {
	l := &p.login
	for _, path := range []*string{&p.options.Cluster.KeyFile, &l.file, &l.pgpass, &l.tls.RootCA, &l.cert, &l.key} {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return nil, err
		}
		if !strings.HasPrefix(*path, serviceConfigDir) {
			steps = append(steps, "Give the service a copy that it can read, and use that path above:",
				"  sudo install -m 640 -g weir "+ShellLine(*path, serviceConfigDir+filepath.Base(*path)))
		}
	}
	if l.variable != "" {
		l.file = serviceConfigDir + l.scheme + ".secret"
		steps = append(steps, "The service has no "+l.variable+", so set it in your shell and create a password file:",
			fmt.Sprintf(`  test "${%s:?}" && printf %%s "$%[1]s" | sudo install -m 640 -g weir /dev/stdin %s`, l.variable, l.file),
			"weir reads that file only if it starts without "+l.variable+".")
	}
	return steps, nil
}

// dropIns returns instructions for the permissions that the service lacks by default.
func (o ClusterOptions) dropIns() []string {
	if len(o.VIPs) == 0 {
		return nil
	}
	command := "  sudo install -D -m 644 -t /etc/systemd/system/weir.service.d /usr/lib/weir/addresses.conf"
	if o.KeepConnections {
		command += " /usr/lib/weir/offload.conf"
	}
	return []string{"Let the service manage virtual IPs:", command,
		"  sudo systemctl daemon-reload && sudo systemctl restart weir"}
}

// settingSections returns the YAML for flags such as --log.level.
func settingSections(settings map[string]string) (text string) {
	previous := ""
	for _, path := range slices.Sorted(maps.Keys(settings)) {
		section, key, _ := strings.Cut(path, ".")
		if section != previous {
			text += "\n" + section + ":\n"
		}
		previous = section
		value := settings[path]
		if _, err := strconv.Atoi(value); err != nil && value != "true" && value != "false" {
			value = scalar(value)
		}
		text += fmt.Sprintf("  %s: %s\n", key, value)
	}
	return text
}
