package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/cmd/weir/internal/localca"
	"github.com/weirlb/weir/cmd/weir/internal/proxy"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server"
)

func newProxy() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "proxy --from ADDRESS --to ADDRESS...",
		Short: "Run a load balancer without a configuration file",
		Long: `Balance one address across one or more servers. weir checks the servers' health, and tries another
server if a connection fails. "weir status" shows failed servers.

  --from postgres://:5432     the current primary; also mysql://, redis:// and mongodb://
  --from rediss://NAME:6380   Redis over TLS, with the local CA unless --to is rediss:// too
  --from dns://:53            DNS over UDP and TCP
  --from tcp://:1883          TCP
  --from udp://:514           UDP
  --from example.com          HTTPS with a certificate from Let's Encrypt; HTTP redirects to HTTPS
  --from app.localhost:8443   HTTPS with a certificate from weir's local CA; see "weir trust"
  --from http://example.com   plain HTTP for one host name
  --from :8080                plain HTTP for all host names

--to srv://NAME finds the servers by DNS SRV. A server's default port is the standard port of the
scheme, or for TCP and UDP, the port in --from. --to also accepts a database's connection URL without
the password. Health checks then use its user, database and TLS options.

Without --admin, the admin endpoint is on the first free port from 127.0.0.1:9901.

Except for MongoDB, the health check of a database logs in. Without --user and --password-file, it
reads the variables of the database's client:

  postgres   PGUSER, PGPASSWORD, PGPASSFILE or ~/.pgpass; always PGDATABASE, PGSSLMODE, PGSSLROOTCERT,
             PGSSLCERT and PGSSLKEY, or the files in ~/.postgresql
  mysql      MYSQL_USER, MYSQL_PWD
  redis      REDISCLI_AUTH

For high availability, run the same command with --vip, --join and --key-file on each node. The
nodes need root, or CAP_NET_ADMIN and CAP_NET_RAW, and reach each other on TCP and UDP port 7946.

The local CA serves IP addresses, names without a dot, and names that end in .localhost, .local,
.internal, .home.arpa or .test.`,
		Example: `  weir proxy --from postgres://:5432 --to db1 --to db2 --read-port 5433
  weir proxy --from dns://:53 --to srv://_dns._udp.example.com --allow 192.0.2.0/24,127.0.0.1
  weir proxy --from redis://:6379 --to db1 --to db2 --vip 192.0.2.10 --join lb1,lb2 --key-file cluster.key
  weir proxy --from app.localhost --to :3000 --to :3001
  weir proxy --from shop.example.com --to :3000 --print > weir.yaml`,
		Args: proxyArgs,
	}
	cmd.SetFlagErrorFunc(explainProxyFlag)
	var o proxy.Options
	flags := cmd.Flags()
	from := flags.StringArray("from", nil, "`address` that clients use: [SCHEME://][HOST][:PORT]")
	flags.StringArrayVar(&o.To, "to", nil, "`address` of a server: [SCHEME://][HOST][:PORT], by default on 127.0.0.1; "+
		"may be repeated, or a list with commas")
	flags.StringVar(&o.Bind, "bind", "", "`IP` address to listen on "+
		"(default: the IP in --from if it is this host's or a --vip, loopback for localhost, otherwise all)")
	flags.StringSliceVar(&o.Allow, "allow", nil, "`networks` or addresses of clients, separated by commas (default: all)")
	httpPort := flags.Int("http-port", 0, "`port` that redirects to HTTPS, or 0 for none "+
		"(default: 80 for port 443 and for public names)")
	flags.StringVar(&o.HealthPath, "health-path", "", "`path` for HTTP health checks (default: check by connecting)")
	flags.StringVar(&o.Email, "email", "", "contact `address` for the ACME account")
	flags.StringVar(&o.CAServer, "ca-server", "", "`URL` of an ACME directory (default: Let's Encrypt)")
	addLayer4Flags(cmd, &o)
	printOnly := flags.Bool("print", false, `print the equivalent configuration for "weir run", and exit`)
	addSettingFlags(cmd, "admin.address")
	addOutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if len(*from) != 1 || len(o.To) == 0 {
			return usage(cmd, errors.New("weir proxy needs exactly one --from and at least one --to"))
		}
		o.From = (*from)[0]
		if flags.Changed("http-port") {
			o.HTTPPort = httpPort
		}
		o.Settings = changedSettings(cmd)
		p, err := proxy.New(o)
		if err != nil {
			return explainProxyOptions(cmd, err)
		}
		text, err := proxyConfig(p, *printOnly)
		switch {
		case err != nil:
			return err
		case *printOnly:
			fmt.Fprint(cmd.ErrOrStderr(), p.Warnings())
			return printYAML(cmd, text)
		}
		if err := p.Prepare(); err != nil {
			return err
		}
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // in an upgrade, standard error may have no reader
		if !wantsJSON(cmd) {
			fmt.Fprint(cmd.ErrOrStderr(), p.Describe())
		}
		return explainProxyError(serveText(cmd, text, p.Instance()), p, o.Cluster)
	}
	return cmd
}

// changedSettings returns the values of the flags that override configuration keys.
func changedSettings(cmd *cobra.Command) map[string]string {
	values := make(map[string]string)
	for _, s := range config.Settings() {
		if cmd.Flags().Changed(s.Path) {
			values[s.Path] = flagValue(cmd, s.Path)
		}
	}
	return values
}

func addLayer4Flags(cmd *cobra.Command, o *proxy.Options) {
	flags := cmd.Flags()
	flags.StringSliceVar(&o.Resolvers, "resolver", nil, "`addresses` of DNS servers (default: /etc/resolv.conf)")
	flags.DurationVar(&o.ResponseTimeout, "response-timeout", 0, "`time` in which a UDP server must respond, "+
		"or its clients move, sessions after several timeouts (default: only for DNS, RADIUS and NTP)")
	flags.IntVar(&o.Database.ReadPort, "read-port", 0,
		"additional `port` that leads to the replicas, or to the primary if no replica is usable")
	flags.IntVar(&o.Database.ReplicaPort, "replica-port", 0, "additional `port` that leads only to the replicas")
	flags.StringVar(&o.Database.User, "user", "", "database `user` for health checks (default: weir; for Redis, default)")
	flags.StringVar(&o.Database.PasswordFile, "password-file", "", "`file` with that user's password")
	flags.BoolVar(&o.Cluster.KeepConnections, "keep-connections", false, "let open TCP connections move with the virtual IP")
	flags.StringSliceVar(&o.Cluster.VIPs, "vip", nil, "virtual `IPs` that move to another node if this node fails; "+
		"IP+IP move together")
	flags.StringSliceVar(&o.Cluster.Join, "join", nil, "`nodes` of the cluster, separated by commas")
	flags.StringVar(&o.Cluster.KeyFile, "key-file", "", "`file` with the cluster key")
	flags.StringVar(&o.Cluster.Node, "node", "", "`name` of this node (default: the host name)")
	flags.StringVar(&o.Cluster.NodeTimeout, "node-timeout", "", "`time` that a node may be silent before its virtual IPs "+
		"move, from 700ms to 30s; the same on all nodes (default: auto)")
	flags.StringVar(&o.Cluster.Bind, "cluster-bind", "", "`address` for traffic between nodes: [IP]:PORT "+
		"(default: derived from --join)")
}

// proxyConfig returns the validated configuration of a proxy. It issues the local certificate if there has to be one.
func proxyConfig(p *proxy.Proxy, printed bool) ([]byte, error) {
	certificate := ""
	if p.UsesLocalCA() {
		ca, err := localca.Open(localCADir(), time.Now())
		if err == nil {
			certificate, err = ca.Certificate(p.CertificateName(), time.Now())
		}
		if err != nil {
			return nil, err
		}
	}
	render := p.Config
	if printed {
		render = p.Printed
	}
	text, err := render(certificate)
	if err == nil {
		_, err = config.Parse("proxy.yaml", []byte(text))
	}
	return []byte(text), err
}

// spareAdminPorts lets proxies run side by side, with admin endpoints up to port 9999.
const spareAdminPorts = 98

// serveText runs weir with a configuration in a temporary file, so that it behaves exactly like "weir run".
func serveText(cmd *cobra.Command, text []byte, instance string) error {
	dir, err := os.MkdirTemp("", "weir-proxy-")
	if err != nil { // for example in a container with a read-only root file system
		dir, err = os.MkdirTemp(stateDir(), "proxy-")
	}
	if err != nil {
		return fmt.Errorf("cannot write the configuration: %w; set TMPDIR to a writable directory", err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "weir.yaml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return err
	}
	o := server.Options{Instance: instance}
	if !cmd.Flags().Changed("admin") && os.Getenv(adminVariable) == "" {
		o.SpareAdminPorts = spareAdminPorts
	}
	return serveConfig(cmd, config.Loader{Paths: []string{file}, Flags: cmd.Flags()}, o)
}

// explainProxyError adds the flags that avoid a port which weir cannot listen on.
func explainProxyError(err error, p *proxy.Proxy, cluster proxy.ClusterOptions) error {
	switch {
	case errors.Is(err, syscall.EACCES):
		program, _ := os.Executable()
		capabilities := "cap_net_bind_service" // setcap replaces all capabilities of a file
		if len(cluster.VIPs) > 0 {
			capabilities += ",cap_net_admin,cap_net_raw"
		}
		if cluster.KeepConnections {
			capabilities += ",cap_bpf"
		}
		unprivileged := p.From
		if unprivileged.Port < 1024 {
			unprivileged.Port += 8000
		}
		return fmt.Errorf("%w\nrun it with sudo, or allow low ports once: sudo setcap %s=+ep %s\n"+
			"or use only ports from 1024, as in --from %s", err, capabilities, program, unprivileged)
	case errors.Is(err, syscall.EADDRINUSE):
		if command := p.BesideLocalResolver(os.Args); command != "" {
			return fmt.Errorf("%w\nthis host may need that resolver, so listen on one address:\n  %s", err, command)
		}
		return fmt.Errorf("%w\nstop that program, or choose another port with --from, --http-port or "+
			"--admin, or another address with --bind", err)
	}
	return err
}

func newTrust() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "trust",
		Short: "Install the root certificate of weir's local CA",
		Long: `Install the root certificate of the local CA, which "weir proxy" uses for localhost and private
names.

The command updates the system's trust store on Debian, Red Hat, Arch, SUSE and their derivatives,
with sudo if necessary. If certutil is installed, it also updates the databases of Firefox and
Chromium.

Each user has their own CA, so run "weir trust" as the user who runs "weir proxy". Anyone who can
read the CA's key, local-ca/root.key in the state directory, can impersonate any website to clients
that trust the CA.`,
		Example: `  weir trust
  weir trust --uninstall
  weir trust --print > weir-ca.crt`,
		Args: noArgs,
	}
	uninstall := cmd.Flags().Bool("uninstall", false, "remove the root certificate from the trust stores")
	printOnly := cmd.Flags().Bool("print", false, "print the root certificate, and change no trust store")
	addOutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *uninstall && *printOnly {
			return usage(cmd, errors.New("use either --uninstall or --print"))
		}
		// With sudo, a new CA would be root's, while the user probably means the one that their own proxy uses.
		if _, err := localca.Load(localCADir()); errors.Is(err, os.ErrNotExist) && (*uninstall || sudoUser() != nil) {
			return fmt.Errorf(`%s has no CA yet: run "weir proxy" first, and "weir trust" as the same user`,
				localCADir())
		}
		ca, err := localca.Open(localCADir(), time.Now())
		if err != nil {
			return err
		}
		if *printOnly {
			result := map[string]string{"file": ca.RootFile(), "certificate": string(ca.RootPEM())}
			return printResult(cmd, result, "%s", ca.RootPEM())
		}
		return changeTrust(cmd, ca, !*uninstall)
	}
	return cmd
}

func changeTrust(cmd *cobra.Command, ca *localca.CA, install bool) error {
	host := localca.Host{Root: "/", Home: os.Getenv("HOME")}
	if os.Geteuid() != 0 {
		host.AsRoot = []string{"sudo", "--"}
	} else if u := sudoUser(); u != nil {
		host.Home, host.AsUser = u.HomeDir, []string{"sudo", "-u", u.Username, "--"}
	}
	stores, err := ca.Trust(host, install)
	text, verb := "", "removed from "
	if install {
		verb = "installed in "
	}
	for _, store := range stores {
		text += verb + store + "\n"
	}
	if host.NeedsCertutil() {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: skipped Firefox and Chromium, which need certutil: "+
			"install libnss3-tools, nss-tools or nss, and run the command again")
	}
	result := map[string]any{"file": ca.RootFile(), "stores": append([]string{}, stores...)}
	return errors.Join(err, printResult(cmd, result, "%s", text))
}

// sudoUser returns the user who has become root with sudo, or nil.
func sudoUser() *user.User {
	u, err := user.Lookup(os.Getenv("SUDO_USER"))
	if err != nil || os.Geteuid() != 0 || u.Uid == "0" {
		return nil
	}
	return u
}
