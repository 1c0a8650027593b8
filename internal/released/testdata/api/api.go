// Code generated from the exported API of cc979cd0. DO NOT EDIT.

package api

import (
	context "context"
	crypto "crypto"
	crypto_rsa "crypto/rsa"
	crypto_tls "crypto/tls"
	crypto_x509 "crypto/x509"
	encoding_json "encoding/json"
	github_com_hashicorp_memberlist "github.com/hashicorp/memberlist"
	github_com_spf13_pflag "github.com/spf13/pflag"
	github_com_weirlb_weir_admin "github.com/weirlb/weir/admin"
	github_com_weirlb_weir_bench_load "github.com/weirlb/weir/bench/load"
	github_com_weirlb_weir_bench_proc "github.com/weirlb/weir/bench/proc"
	github_com_weirlb_weir_bench_wan "github.com/weirlb/weir/bench/wan"
	github_com_weirlb_weir_cluster "github.com/weirlb/weir/cluster"
	github_com_weirlb_weir_config "github.com/weirlb/weir/config"
	github_com_weirlb_weir_discovery "github.com/weirlb/weir/discovery"
	github_com_weirlb_weir_health "github.com/weirlb/weir/health"
	github_com_weirlb_weir_l4 "github.com/weirlb/weir/l4"
	github_com_weirlb_weir_l4_flow "github.com/weirlb/weir/l4/flow"
	github_com_weirlb_weir_l4_peek "github.com/weirlb/weir/l4/peek"
	github_com_weirlb_weir_l7 "github.com/weirlb/weir/l7"
	github_com_weirlb_weir_l7_exchange "github.com/weirlb/weir/l7/exchange"
	github_com_weirlb_weir_l7_grpcweb "github.com/weirlb/weir/l7/grpcweb"
	github_com_weirlb_weir_l7_head "github.com/weirlb/weir/l7/head"
	github_com_weirlb_weir_l7_http1 "github.com/weirlb/weir/l7/http1"
	github_com_weirlb_weir_l7_http2 "github.com/weirlb/weir/l7/http2"
	github_com_weirlb_weir_l7_middleware "github.com/weirlb/weir/l7/middleware"
	github_com_weirlb_weir_l7_route "github.com/weirlb/weir/l7/route"
	github_com_weirlb_weir_server "github.com/weirlb/weir/server"
	github_com_weirlb_weir_sni "github.com/weirlb/weir/sni"
	github_com_weirlb_weir_upstream "github.com/weirlb/weir/upstream"
	html_template "html/template"
	io "io"
	iter "iter"
	log_slog "log/slog"
	net "net"
	net_http "net/http"
	net_netip "net/netip"
	net_url "net/url"
	os "os"
	regexp "regexp"
	sync_atomic "sync/atomic"
	time "time"
)

type _ = github_com_weirlb_weir_admin.APIError

func _(x *github_com_weirlb_weir_admin.APIError) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_admin.APIError) { var _ string = x.Message }
func _(x *github_com_weirlb_weir_admin.APIError) { var _ func() string = x.Error }

type _ = github_com_weirlb_weir_admin.Access

func _(x *github_com_weirlb_weir_admin.Access) { var _ bool = x.Login }
func _(x *github_com_weirlb_weir_admin.Access) { var _ bool = x.RoutedLogin }
func _(x *github_com_weirlb_weir_admin.Access) { var _ []github_com_weirlb_weir_admin.Token = x.Tokens }
func _(x *github_com_weirlb_weir_admin.Access) { var _ *crypto_x509.CertPool = x.ClientCAs }
func _(x *github_com_weirlb_weir_admin.Access) {
	var _ map[string]github_com_weirlb_weir_admin.Role = x.Roles
}
func _(x *github_com_weirlb_weir_admin.Access) { var _ *crypto_tls.Certificate = x.Certificate }
func _(x *github_com_weirlb_weir_admin.Access) { var _ bool = x.PublicProbes }
func _(x *github_com_weirlb_weir_admin.Access) { var _ bool = x.PublicMetrics }
func _(x *github_com_weirlb_weir_admin.Access) { var _ string = x.AuditLog }
func _(x *github_com_weirlb_weir_admin.Access) { var _ bool = x.OthersReadOnly }

type _ = github_com_weirlb_weir_admin.AccessLog

func _(x *github_com_weirlb_weir_admin.AccessLog) { var _ uint64 = x.Written }
func _(x *github_com_weirlb_weir_admin.AccessLog) { var _ uint64 = x.Dropped }
func _(x *github_com_weirlb_weir_admin.AccessLog) { var _ uint64 = x.Errors }
func _()                                          { var _ func(acked []string, missing []string) string = github_com_weirlb_weir_admin.Acks }

type _ = github_com_weirlb_weir_admin.AddressPool

func _(x *github_com_weirlb_weir_admin.AddressPool) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.AddressPool) { var _ string = x.Family }
func _(x *github_com_weirlb_weir_admin.AddressPool) { var _ int = x.Used }
func _(x *github_com_weirlb_weir_admin.AddressPool) { var _ float64 = x.Free }

type _ = github_com_weirlb_weir_admin.Addresses

func _(x *github_com_weirlb_weir_admin.Addresses) {
	var _ func(context.Context, github_com_weirlb_weir_admin.Move) error = x.MoveAddress
}

type _ = github_com_weirlb_weir_admin.AffectedService

func _(x *github_com_weirlb_weir_admin.AffectedService) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.AffectedService) { var _ string = x.Protocol }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.AllParts)-(31)]

type _ = github_com_weirlb_weir_admin.Applied

func _(x *github_com_weirlb_weir_admin.Applied) { var _ uint64 = x.Generation }
func _(x *github_com_weirlb_weir_admin.Applied) { var _ string = x.Hash }
func _(x *github_com_weirlb_weir_admin.Applied) {
	var _ []github_com_weirlb_weir_admin.NodeResult = x.Nodes
}
func _(x *github_com_weirlb_weir_admin.Applied) {
	var _ github_com_weirlb_weir_admin.ConfigChanges = x.Changes
}
func _(x *github_com_weirlb_weir_admin.Applied) { var _ string = x.Warning }

type _ = github_com_weirlb_weir_admin.Apply

func _(x *github_com_weirlb_weir_admin.Apply) {
	var _ []github_com_weirlb_weir_admin.ConfigText = x.Texts
}
func _(x *github_com_weirlb_weir_admin.Apply) { var _ bool = x.DryRun }
func _(x *github_com_weirlb_weir_admin.Apply) { var _ bool = x.Confirmed }
func _(x *github_com_weirlb_weir_admin.Apply) { var _ *float64 = x.TrialSeconds }
func _(x *github_com_weirlb_weir_admin.Apply) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.Apply) { var _ func() time.Duration = x.Trial }

type _ = github_com_weirlb_weir_admin.BFDSession

func _(x *github_com_weirlb_weir_admin.BFDSession) { var _ bool = x.Up }
func _(x *github_com_weirlb_weir_admin.BFDSession) { var _ bool = x.Multihop }
func _(x *github_com_weirlb_weir_admin.BFDSession) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_admin.BFDSession) { var _ uint64 = x.Failures }
func _(x *github_com_weirlb_weir_admin.BFDSession) { var _ string = x.Error }

type _ = github_com_weirlb_weir_admin.BGPSession

func _(x *github_com_weirlb_weir_admin.BGPSession) { var _ string = x.Peer }
func _(x *github_com_weirlb_weir_admin.BGPSession) { var _ uint32 = x.AS }
func _(x *github_com_weirlb_weir_admin.BGPSession) { var _ bool = x.Up }
func _(x *github_com_weirlb_weir_admin.BGPSession) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_admin.BGPSession) { var _ int = x.Addresses }
func _(x *github_com_weirlb_weir_admin.BGPSession) { var _ string = x.Error }
func _(x *github_com_weirlb_weir_admin.BGPSession) {
	var _ *github_com_weirlb_weir_admin.BFDSession = x.BFD
}

type _ = github_com_weirlb_weir_admin.Backend

func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ []string = x.Sources }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.Health }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ time.Time = x.LastCheck }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.LastCheckError }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.Role }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ float64 = x.LagSeconds }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ bool = x.RoleConflict }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ bool = x.Standby }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ bool = x.OtherRole }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.WantedRole }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.Zone }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ uint64 = x.Checks }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ uint64 = x.CheckFailures }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ int64 = x.Max }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ uint64 = x.Connections }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ uint64 = x.ConnectFailures }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ uint64 = x.ConnectTimeouts }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ float64 = x.ConnectSeconds }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ uint64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ uint64 = x.BytesOut }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ uint64 = x.Ejections }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ time.Time = x.EjectedUntil }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ time.Time = x.SlowStartUntil }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ bool = x.Draining }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ []string = x.Votes }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ bool = x.Duty }
func _(x *github_com_weirlb_weir_admin.Backend) { var _ []string = x.Probers }
func _(x *github_com_weirlb_weir_admin.Backend) {
	var _ *github_com_weirlb_weir_admin.HTTPStats = x.HTTP
}
func _(x *github_com_weirlb_weir_admin.Backend) { var _ string = x.ReplicationError }
func _(x *github_com_weirlb_weir_admin.Backend) {
	var _ github_com_weirlb_weir_admin.BackendHistory = x.BackendHistory
}

type _ = github_com_weirlb_weir_admin.BackendCount

func _(x *github_com_weirlb_weir_admin.BackendCount) { var _ int = x.Total }
func _(x *github_com_weirlb_weir_admin.BackendCount) { var _ int = x.Up }
func _(x *github_com_weirlb_weir_admin.BackendCount) { var _ int = x.Down }
func _(x *github_com_weirlb_weir_admin.BackendCount) { var _ int = x.Unknown }
func _(x *github_com_weirlb_weir_admin.BackendCount) { var _ int = x.Ejected }
func _(x *github_com_weirlb_weir_admin.BackendCount) { var _ int = x.Draining }
func _(x *github_com_weirlb_weir_admin.BackendCount) { var _ int = x.OtherRole }
func _(x *github_com_weirlb_weir_admin.BackendCount) { var _ int = x.UnusedPrimaries }
func _(x *github_com_weirlb_weir_admin.BackendCount) { var _ int = x.FailedAddresses }

type _ = github_com_weirlb_weir_admin.BackendHistory

func _(x *github_com_weirlb_weir_admin.BackendHistory) { var _ time.Time = x.StateSince }
func _(x *github_com_weirlb_weir_admin.BackendHistory) { var _ float64 = x.DowntimeSeconds }
func _(x *github_com_weirlb_weir_admin.BackendHistory) { var _ int64 = x.Peak }

type _ = github_com_weirlb_weir_admin.BackendTraffic

func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ string = x.State }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ string = x.Health }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ string = x.Role }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ float64 = x.LagSeconds }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ bool = x.Ejected }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ bool = x.Draining }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ int64 = x.Max }
func _(x *github_com_weirlb_weir_admin.BackendTraffic) {
	var _ github_com_weirlb_weir_admin.Recent = x.Recent
}
func _(x *github_com_weirlb_weir_admin.BackendTraffic) {
	var _ github_com_weirlb_weir_admin.BackendHistory = x.BackendHistory
}
func _(x *github_com_weirlb_weir_admin.BackendTraffic) { var _ uint64 = x.Connections }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.Backends)-(4)]

type _ = github_com_weirlb_weir_admin.Certificate

func _(x *github_com_weirlb_weir_admin.Certificate) { var _ []string = x.Names }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ string = x.Issuer }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ time.Time = x.NotBefore }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ time.Time = x.NotAfter }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ string = x.Key }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ string = x.Fingerprint }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ string = x.File }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ bool = x.Default }
func _(x *github_com_weirlb_weir_admin.Certificate) {
	var _ []github_com_weirlb_weir_admin.CertificateUse = x.Routers
}
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ string = x.Resolver }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ *time.Time = x.NextOrder }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ string = x.Error }
func _(x *github_com_weirlb_weir_admin.Certificate) { var _ time.Time = x.FailedAt }

type _ = github_com_weirlb_weir_admin.CertificateExpiry

func _(x *github_com_weirlb_weir_admin.CertificateExpiry) { var _ string = x.File }
func _(x *github_com_weirlb_weir_admin.CertificateExpiry) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.CertificateExpiry) { var _ time.Time = x.At }

type _ = github_com_weirlb_weir_admin.CertificateUse

func _(x *github_com_weirlb_weir_admin.CertificateUse) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.CertificateUse) { var _ string = x.Protocol }

type _ = github_com_weirlb_weir_admin.Client

func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, service string, protocol string, backend string) ([]github_com_weirlb_weir_admin.NodeConnections, error) = x.ActiveByNode
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, a github_com_weirlb_weir_admin.Apply) (*github_com_weirlb_weir_admin.Applied, error) = x.Apply
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, service string, protocol string) ([]github_com_weirlb_weir_admin.Backend, error) = x.Backends
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) ([]github_com_weirlb_weir_admin.Certificate, error) = x.Certificates
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, change github_com_weirlb_weir_admin.KeyChange) (*github_com_weirlb_weir_admin.Keys, error) = x.ChangeKeys
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, want github_com_weirlb_weir_admin.CloseConnections) (*github_com_weirlb_weir_admin.ClosedConnections, error) = x.CloseConnections
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) (*github_com_weirlb_weir_admin.Cluster, error) = x.Cluster
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) (encoding_json.RawMessage, error) = x.Config
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, want github_com_weirlb_weir_admin.ConfirmSources) (removed int, err error) = x.ConfirmSources
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, f github_com_weirlb_weir_admin.ConnectionFilter, sort string, limit int) (list []github_com_weirlb_weir_admin.Connection, matching int, err error) = x.Connections
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, q github_com_weirlb_weir_admin.ConnectionQuery) (github_com_weirlb_weir_admin.ConnectionReport, error) = x.ConnectionsByNode
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) ([]github_com_weirlb_weir_admin.Entrypoint, error) = x.Entrypoints
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, f github_com_weirlb_weir_admin.HistoryFilter) ([]github_com_weirlb_weir_admin.Event, error) = x.Events
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, q github_com_weirlb_weir_admin.Question) ([]github_com_weirlb_weir_admin.Explanation, error) = x.Explain
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, f github_com_weirlb_weir_admin.HistoryFilter) ([]github_com_weirlb_weir_admin.Failure, error) = x.Failures
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, f github_com_weirlb_weir_admin.Forget) (*github_com_weirlb_weir_admin.Forgotten, error) = x.Forget
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) ([]github_com_weirlb_weir_admin.ConfigRecord, error) = x.History
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, h github_com_weirlb_weir_admin.Hold) (*github_com_weirlb_weir_admin.Held, error) = x.Hold
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) ([]github_com_weirlb_weir_admin.Held, error) = x.Holds
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) (*github_com_weirlb_weir_admin.Keys, error) = x.Keys
}
func _(x *github_com_weirlb_weir_admin.Client) { var _ func(ctx context.Context) error = x.Live }
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) ([]github_com_weirlb_weir_admin.Member, error) = x.Members
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, m github_com_weirlb_weir_admin.Move) error = x.Move
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, o github_com_weirlb_weir_admin.Order) (*github_com_weirlb_weir_admin.Ordered, error) = x.Order
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) ([]github_com_weirlb_weir_admin.StandingOrder, error) = x.Orders
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) (reasons []string, err error) = x.Ready
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) (uint64, error) = x.Reload
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, o github_com_weirlb_weir_admin.ReloadOptions) (uint64, error) = x.ReloadBy
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, o github_com_weirlb_weir_admin.ReloadOptions) (github_com_weirlb_weir_admin.Reloaded, error) = x.ReloadResult
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, want github_com_weirlb_weir_admin.RenewCertificates) (list []github_com_weirlb_weir_admin.Certificate, err error) = x.RenewCertificates
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, r github_com_weirlb_weir_admin.Rollback) (*github_com_weirlb_weir_admin.Applied, error) = x.Rollback
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) ([]github_com_weirlb_weir_admin.Router, error) = x.Routers
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) ([]github_com_weirlb_weir_admin.Service, error) = x.Services
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, level string) error = x.SetLogLevel
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, want github_com_weirlb_weir_admin.SetPrimary) (*github_com_weirlb_weir_admin.Ordered, error) = x.SetPrimary
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, service string, protocol string) ([]github_com_weirlb_weir_admin.Source, error) = x.Sources
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) (*github_com_weirlb_weir_admin.Status, error) = x.Status
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, rows int) (*github_com_weirlb_weir_admin.TrafficReport, error) = x.Top
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context, timeout time.Duration, probation time.Duration) (*github_com_weirlb_weir_admin.Upgraded, error) = x.Upgrade
}
func _(x *github_com_weirlb_weir_admin.Client) {
	var _ func(ctx context.Context) (*github_com_weirlb_weir_admin.WhoAmI, error) = x.WhoAmI
}

type _ = github_com_weirlb_weir_admin.ClientOptions

func _(x *github_com_weirlb_weir_admin.ClientOptions) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_admin.ClientOptions) { var _ *crypto_tls.Config = x.TLS }

type _ = github_com_weirlb_weir_admin.ClientTraffic

func _(x *github_com_weirlb_weir_admin.ClientTraffic) { var _ string = x.Client }
func _(x *github_com_weirlb_weir_admin.ClientTraffic) { var _ int = x.Active }
func _(x *github_com_weirlb_weir_admin.ClientTraffic) { var _ float64 = x.Connections }
func _(x *github_com_weirlb_weir_admin.ClientTraffic) { var _ float64 = x.Requests }
func _(x *github_com_weirlb_weir_admin.ClientTraffic) { var _ float64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.ClientTraffic) { var _ float64 = x.BytesOut }

type _ = github_com_weirlb_weir_admin.CloseConnections

func _(x *github_com_weirlb_weir_admin.CloseConnections) {
	var _ github_com_weirlb_weir_admin.ConnectionFilter = x.ConnectionFilter
}
func _(x *github_com_weirlb_weir_admin.CloseConnections) { var _ bool = x.All }
func _(x *github_com_weirlb_weir_admin.CloseConnections) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.CloseConnections) { var _ bool = x.AllNodes }
func _(x *github_com_weirlb_weir_admin.CloseConnections) {
	var _ func() (net_netip.Prefix, error) = x.ClientNetwork
}
func _(x *github_com_weirlb_weir_admin.CloseConnections) { var _ func() bool = x.IsEmpty }
func _(x *github_com_weirlb_weir_admin.CloseConnections) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_admin.ClosedConnections

func _(x *github_com_weirlb_weir_admin.ClosedConnections) { var _ int = x.Closed }

type _ = github_com_weirlb_weir_admin.Cluster

func _(x *github_com_weirlb_weir_admin.Cluster) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ bool = x.Settled }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ bool = x.Encrypted }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ int = x.Awareness }
func _(x *github_com_weirlb_weir_admin.Cluster) {
	var _ []github_com_weirlb_weir_admin.Member = x.Members
}
func _(x *github_com_weirlb_weir_admin.Cluster) {
	var _ []github_com_weirlb_weir_admin.Table = x.Tables
}
func _(x *github_com_weirlb_weir_admin.Cluster) {
	var _ []github_com_weirlb_weir_admin.NameConflict = x.Conflicts
}
func _(x *github_com_weirlb_weir_admin.Cluster) {
	var _ []github_com_weirlb_weir_admin.VirtualAddress = x.VirtualAddresses
}
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ uint64 = x.VirtualAddressesTaken }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ uint64 = x.Disagreements }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ int = x.Cells }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ int = x.Orders }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ int = x.GossipQueue }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ float64 = x.GossipAgeSeconds }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ float64 = x.InboxWaitSeconds }
func _(x *github_com_weirlb_weir_admin.Cluster) {
	var _ github_com_weirlb_weir_admin.ClusterSent = x.Sent
}
func _(x *github_com_weirlb_weir_admin.Cluster) {
	var _ github_com_weirlb_weir_admin.ClusterReceived = x.Received
}
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ map[string]uint64 = x.Dropped }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ map[string]uint64 = x.Refused }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ uint64 = x.Saves }
func _(x *github_com_weirlb_weir_admin.Cluster) { var _ uint64 = x.SavesFailed }
func _(x *github_com_weirlb_weir_admin.Cluster) {
	var _ func() *github_com_weirlb_weir_admin.ClusterStatus = x.Status
}

type _ = github_com_weirlb_weir_admin.ClusterReceived

func _(x *github_com_weirlb_weir_admin.ClusterReceived) { var _ uint64 = x.Messages }
func _(x *github_com_weirlb_weir_admin.ClusterReceived) { var _ uint64 = x.Cells }
func _(x *github_com_weirlb_weir_admin.ClusterReceived) { var _ uint64 = x.Beacons }
func _(x *github_com_weirlb_weir_admin.ClusterReceived) { var _ uint64 = x.Pulls }
func _(x *github_com_weirlb_weir_admin.ClusterReceived) { var _ uint64 = x.Packets }
func _(x *github_com_weirlb_weir_admin.ClusterReceived) { var _ uint64 = x.PacketBytes }
func _(x *github_com_weirlb_weir_admin.ClusterReceived) { var _ uint64 = x.Streams }
func _(x *github_com_weirlb_weir_admin.ClusterReceived) { var _ uint64 = x.StreamBytes }

type _ = github_com_weirlb_weir_admin.ClusterSent

func _(x *github_com_weirlb_weir_admin.ClusterSent) { var _ uint64 = x.Gossiped }
func _(x *github_com_weirlb_weir_admin.ClusterSent) { var _ uint64 = x.Direct }
func _(x *github_com_weirlb_weir_admin.ClusterSent) { var _ uint64 = x.Streamed }
func _(x *github_com_weirlb_weir_admin.ClusterSent) { var _ uint64 = x.Packets }
func _(x *github_com_weirlb_weir_admin.ClusterSent) { var _ uint64 = x.PacketBytes }
func _(x *github_com_weirlb_weir_admin.ClusterSent) { var _ uint64 = x.Streams }
func _(x *github_com_weirlb_weir_admin.ClusterSent) { var _ uint64 = x.StreamBytes }

type _ = github_com_weirlb_weir_admin.ClusterStatus

func _(x *github_com_weirlb_weir_admin.ClusterStatus) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.ClusterStatus) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.ClusterStatus) { var _ bool = x.Settled }
func _(x *github_com_weirlb_weir_admin.ClusterStatus) { var _ bool = x.Encrypted }
func _(x *github_com_weirlb_weir_admin.ClusterStatus) { var _ map[string]int = x.Members }
func _(x *github_com_weirlb_weir_admin.ClusterStatus) { var _ []string = x.ConfigDrift }
func _(x *github_com_weirlb_weir_admin.ClusterStatus) { var _ []string = x.TableDrift }
func _(x *github_com_weirlb_weir_admin.ClusterStatus) { var _ []string = x.Contested }
func _(x *github_com_weirlb_weir_admin.ClusterStatus) {
	var _ []github_com_weirlb_weir_admin.VirtualAddress = x.VirtualAddresses
}

type _ = github_com_weirlb_weir_admin.Commands

func _(x *github_com_weirlb_weir_admin.Commands) {
	var _ func(context.Context, github_com_weirlb_weir_admin.Order) (github_com_weirlb_weir_admin.Ordered, error) = x.Order
}
func _(x *github_com_weirlb_weir_admin.Commands) {
	var _ func() []github_com_weirlb_weir_admin.StandingOrder = x.Orders
}
func _(x *github_com_weirlb_weir_admin.Commands) {
	var _ func(context.Context) (github_com_weirlb_weir_admin.Keys, error) = x.Keys
}
func _(x *github_com_weirlb_weir_admin.Commands) {
	var _ func(context.Context, github_com_weirlb_weir_admin.KeyChange) (github_com_weirlb_weir_admin.Keys, error) = x.ChangeKeys
}
func _(x *github_com_weirlb_weir_admin.Commands) {
	var _ func(context.Context, github_com_weirlb_weir_admin.Forget) (github_com_weirlb_weir_admin.Forgotten, error) = x.ForgetNode
}

type _ = github_com_weirlb_weir_admin.Compression

func _(x *github_com_weirlb_weir_admin.Compression) { var _ string = x.Middleware }
func _(x *github_com_weirlb_weir_admin.Compression) { var _ map[string]uint64 = x.Responses }
func _(x *github_com_weirlb_weir_admin.Compression) { var _ map[string]uint64 = x.Skipped }
func _(x *github_com_weirlb_weir_admin.Compression) { var _ uint64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.Compression) { var _ uint64 = x.BytesOut }

type _ = github_com_weirlb_weir_admin.ConfigChanges

func _(x *github_com_weirlb_weir_admin.ConfigChanges) { var _ []string = x.Added }
func _(x *github_com_weirlb_weir_admin.ConfigChanges) { var _ []string = x.Changed }
func _(x *github_com_weirlb_weir_admin.ConfigChanges) { var _ []string = x.Removed }
func _(x *github_com_weirlb_weir_admin.ConfigChanges) { var _ []string = x.Rerouted }

type _ = github_com_weirlb_weir_admin.ConfigRecord

func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ int = x.Number }
func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ time.Time = x.At }
func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ string = x.Hash }
func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ string = x.Origin }
func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ int = x.Added }
func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ int = x.Changed }
func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ int = x.Removed }
func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ bool = x.TakenBack }
func _(x *github_com_weirlb_weir_admin.ConfigRecord) { var _ bool = x.InForce }

type _ = github_com_weirlb_weir_admin.ConfigText

func _(x *github_com_weirlb_weir_admin.ConfigText) { var _ string = x.File }
func _(x *github_com_weirlb_weir_admin.ConfigText) { var _ []byte = x.Data }

type _ = github_com_weirlb_weir_admin.ConfigView

func _(x github_com_weirlb_weir_admin.ConfigView) {
	var _ func(protocol string, do func(name string, middlewares []string)) = x.EachRouter
}
func _(x github_com_weirlb_weir_admin.ConfigView) {
	var _ func(protocol string, kind string) []string = x.Names
}
func _(x github_com_weirlb_weir_admin.ConfigView) {
	var _ func(protocol string, kind string, name string) []byte = x.Object
}
func _(x github_com_weirlb_weir_admin.ConfigView) { var _ func() []byte = x.Settings }
func _(x github_com_weirlb_weir_admin.ConfigView) { var _ func(io.Writer) error = x.WriteJSON }
func _(x interface {
	EachRouter(protocol string, do func(name string, middlewares []string))
	Names(protocol string, kind string) []string
	Object(protocol string, kind string, name string) []byte
	Settings() []byte
	WriteJSON(io.Writer) error
}) {
	var _ github_com_weirlb_weir_admin.ConfigView = x
}

type _ = github_com_weirlb_weir_admin.Configurations

func _(x *github_com_weirlb_weir_admin.Configurations) {
	var _ func() []github_com_weirlb_weir_admin.ConfigRecord = x.Records
}
func _(x *github_com_weirlb_weir_admin.Configurations) {
	var _ func(context.Context, github_com_weirlb_weir_admin.Rollback) (*github_com_weirlb_weir_admin.Applied, error) = x.Rollback
}
func _(x *github_com_weirlb_weir_admin.Configurations) {
	var _ func(context.Context, github_com_weirlb_weir_admin.Apply) (*github_com_weirlb_weir_admin.Applied, error) = x.Apply
}

type _ = github_com_weirlb_weir_admin.ConfirmSources

func _(x *github_com_weirlb_weir_admin.ConfirmSources) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.ConfirmSources) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.ConfirmSources) { var _ string = x.By }

type _ = github_com_weirlb_weir_admin.ConfirmedSources

func _(x *github_com_weirlb_weir_admin.ConfirmedSources) { var _ int = x.Removed }

type _ = github_com_weirlb_weir_admin.Connection

func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.ID }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Kind }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Client }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Entrypoint }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.ServerName }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.State }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ time.Time = x.Started }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ float64 = x.Seconds }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ int64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ int64 = x.BytesOut }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ int = x.SourcePort }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.Connection) { var _ string = x.BackendName }

type _ = github_com_weirlb_weir_admin.ConnectionFilter

func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ []string = x.IDs }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ string = x.Kind }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ string = x.Client }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ string = x.Entrypoint }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ float64 = x.MinAge }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ int = x.SourcePort }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) {
	var _ func() (net_netip.Prefix, error) = x.ClientNetwork
}
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ func() bool = x.IsEmpty }
func _(x *github_com_weirlb_weir_admin.ConnectionFilter) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_admin.ConnectionQuery

func _(x *github_com_weirlb_weir_admin.ConnectionQuery) {
	var _ github_com_weirlb_weir_admin.ConnectionFilter = x.ConnectionFilter
}
func _(x *github_com_weirlb_weir_admin.ConnectionQuery) { var _ bool = x.ByAge }
func _(x *github_com_weirlb_weir_admin.ConnectionQuery) { var _ int = x.Limit }
func _(x *github_com_weirlb_weir_admin.ConnectionQuery) { var _ bool = x.AllNodes }
func _(x *github_com_weirlb_weir_admin.ConnectionQuery) {
	var _ func() (net_netip.Prefix, error) = x.ClientNetwork
}
func _(x *github_com_weirlb_weir_admin.ConnectionQuery) { var _ func() bool = x.IsEmpty }
func _(x *github_com_weirlb_weir_admin.ConnectionQuery) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_admin.ConnectionReport

func _(x *github_com_weirlb_weir_admin.ConnectionReport) {
	var _ []github_com_weirlb_weir_admin.Connection = x.Connections
}
func _(x *github_com_weirlb_weir_admin.ConnectionReport) {
	var _ []github_com_weirlb_weir_admin.NodeConnections = x.Nodes
}

type _ = github_com_weirlb_weir_admin.Connections

func _(x *github_com_weirlb_weir_admin.Connections) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.Connections) { var _ int64 = x.Max }
func _(x *github_com_weirlb_weir_admin.Connections) { var _ int64 = x.HTTPBackend }
func _(x *github_com_weirlb_weir_admin.Connections) { var _ int64 = x.MaxHTTPBackend }

type _ = github_com_weirlb_weir_admin.Conntrack

func _(x *github_com_weirlb_weir_admin.Conntrack) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.Conntrack) { var _ int64 = x.Max }
func _()                                          { var _ func(ln net.Listener) (*os.File, error) = github_com_weirlb_weir_admin.CopyListener }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.DefaultProbation)-(10000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.DefaultTrial)-(10000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.DefaultUpgradeTimeout)-(60000000000)]

type _ = github_com_weirlb_weir_admin.Drain

func _(x *github_com_weirlb_weir_admin.Drain) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Drain) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Drain) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.Drain) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.Drain) { var _ float64 = x.Over }

type _ = github_com_weirlb_weir_admin.Entrypoint

func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ uint64 = x.Connections }
func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ int64 = x.Max }
func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ uint64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ uint64 = x.BytesOut }
func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ uint64 = x.AcceptErrors }
func _(x *github_com_weirlb_weir_admin.Entrypoint) { var _ map[string]uint64 = x.Rejected }
func _(x *github_com_weirlb_weir_admin.Entrypoint) {
	var _ *github_com_weirlb_weir_admin.HTTPStats = x.HTTP
}
func _(x *github_com_weirlb_weir_admin.Entrypoint) {
	var _ *github_com_weirlb_weir_admin.HTTP2Stats = x.HTTP2
}
func _(x *github_com_weirlb_weir_admin.Entrypoint) {
	var _ *github_com_weirlb_weir_admin.HTTP3Stats = x.HTTP3
}
func _(x *github_com_weirlb_weir_admin.Entrypoint) {
	var _ *github_com_weirlb_weir_admin.UDPStats = x.UDP
}

type _ = github_com_weirlb_weir_admin.EntrypointTraffic

func _(x *github_com_weirlb_weir_admin.EntrypointTraffic) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.EntrypointTraffic) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.EntrypointTraffic) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_admin.EntrypointTraffic) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.EntrypointTraffic) { var _ int64 = x.Max }
func _(x *github_com_weirlb_weir_admin.EntrypointTraffic) {
	var _ github_com_weirlb_weir_admin.Recent = x.Recent
}
func _(x *github_com_weirlb_weir_admin.EntrypointTraffic) {
	var _ []github_com_weirlb_weir_admin.TrafficPoint = x.History
}

var _ = &github_com_weirlb_weir_admin.ErrInvalid
var _ = &github_com_weirlb_weir_admin.ErrNoSuch
var _ = &github_com_weirlb_weir_admin.ErrSuspended
var _ = &github_com_weirlb_weir_admin.ErrUnreachable

type _ = github_com_weirlb_weir_admin.Event

func _(x *github_com_weirlb_weir_admin.Event) { var _ uint64 = x.ID }
func _(x *github_com_weirlb_weir_admin.Event) { var _ time.Time = x.Time }
func _(x *github_com_weirlb_weir_admin.Event) { var _ string = x.Kind }
func _(x *github_com_weirlb_weir_admin.Event) { var _ string = x.Level }
func _(x *github_com_weirlb_weir_admin.Event) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Event) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Event) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.Event) { var _ string = x.Text }
func _(x *github_com_weirlb_weir_admin.Event) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.Event) { var _ string = x.BackendName }
func _(x *github_com_weirlb_weir_admin.Event) { var _ func() string = x.Description }

type _ = github_com_weirlb_weir_admin.ExplainedServer

func _(x *github_com_weirlb_weir_admin.ExplainedServer) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_admin.ExplainedServer) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.ExplainedServer) { var _ string = x.State }
func _(x *github_com_weirlb_weir_admin.ExplainedServer) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_admin.ExplainedServer) { var _ string = x.Health }
func _(x *github_com_weirlb_weir_admin.ExplainedServer) { var _ int = x.Weight }

type _ = github_com_weirlb_weir_admin.ExplainedService

func _(x *github_com_weirlb_weir_admin.ExplainedService) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.ExplainedService) { var _ string = x.Kind }
func _(x *github_com_weirlb_weir_admin.ExplainedService) { var _ string = x.State }
func _(x *github_com_weirlb_weir_admin.ExplainedService) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_admin.ExplainedService) { var _ []string = x.Services }
func _(x *github_com_weirlb_weir_admin.ExplainedService) {
	var _ []github_com_weirlb_weir_admin.ExplainedServer = x.Servers
}

type _ = github_com_weirlb_weir_admin.Explanation

func _(x *github_com_weirlb_weir_admin.Explanation) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Explanation) { var _ string = x.Entrypoint }
func _(x *github_com_weirlb_weir_admin.Explanation) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_admin.Explanation) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_admin.Explanation) { var _ string = x.Router }
func _(x *github_com_weirlb_weir_admin.Explanation) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Explanation) { var _ []string = x.Middlewares }
func _(x *github_com_weirlb_weir_admin.Explanation) { var _ []string = x.Below }
func _(x *github_com_weirlb_weir_admin.Explanation) { var _ string = x.Why }
func _(x *github_com_weirlb_weir_admin.Explanation) {
	var _ []github_com_weirlb_weir_admin.Verdict = x.Verdicts
}
func _(x *github_com_weirlb_weir_admin.Explanation) {
	var _ []github_com_weirlb_weir_admin.ExplainedService = x.Services
}

type _ = github_com_weirlb_weir_admin.Failovers

func _(x *github_com_weirlb_weir_admin.Failovers) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Failovers) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Failovers) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_admin.Failovers) { var _ int64 = x.Changes }
func _(x *github_com_weirlb_weir_admin.Failovers) { var _ string = x.Previous }

type _ = github_com_weirlb_weir_admin.Failure

func _(x *github_com_weirlb_weir_admin.Failure) { var _ uint64 = x.ID }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ time.Time = x.Time }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Client }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Entrypoint }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Cause }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.Hint }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ uint64 = x.Skipped }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ encoding_json.RawMessage = x.Record }
func _(x *github_com_weirlb_weir_admin.Failure) { var _ string = x.BackendName }

type _ = github_com_weirlb_weir_admin.Filter

func _(x *github_com_weirlb_weir_admin.Filter) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Filter) { var _ string = x.Router }
func _(x *github_com_weirlb_weir_admin.Filter) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Filter) { var _ string = x.Middleware }
func _(x *github_com_weirlb_weir_admin.Filter) { var _ []string = x.Backends }
func _(x *github_com_weirlb_weir_admin.Filter) { var _ bool = x.ProvidedRouters }
func _(x *github_com_weirlb_weir_admin.Filter) { var _ bool = x.ProvidedServices }
func _(x *github_com_weirlb_weir_admin.Filter) { var _ bool = x.NoCounters }

type _ = github_com_weirlb_weir_admin.Filterable

func _(x github_com_weirlb_weir_admin.Filterable) {
	var _ func(github_com_weirlb_weir_admin.Part, github_com_weirlb_weir_admin.Filter) *github_com_weirlb_weir_admin.State = x.FilteredState
}
func _(x interface {
	FilteredState(github_com_weirlb_weir_admin.Part, github_com_weirlb_weir_admin.Filter) *github_com_weirlb_weir_admin.State
}) {
	var _ github_com_weirlb_weir_admin.Filterable = x
}

type _ = github_com_weirlb_weir_admin.Finding

func _(x *github_com_weirlb_weir_admin.Finding) { var _ string = x.Code }
func _(x *github_com_weirlb_weir_admin.Finding) { var _ string = x.Severity }
func _(x *github_com_weirlb_weir_admin.Finding) { var _ string = x.State }
func _(x *github_com_weirlb_weir_admin.Finding) { var _ string = x.Object }
func _(x *github_com_weirlb_weir_admin.Finding) { var _ string = x.Subject }
func _(x *github_com_weirlb_weir_admin.Finding) {
	var _ []github_com_weirlb_weir_admin.AffectedService = x.Services
}
func _(x *github_com_weirlb_weir_admin.Finding) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_admin.Finding) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_admin.Finding) { var _ string = x.Hint }

type _ = github_com_weirlb_weir_admin.Findings

func _(x *github_com_weirlb_weir_admin.Findings) {
	var _ []github_com_weirlb_weir_admin.Finding = x.Problems
}
func _(x *github_com_weirlb_weir_admin.Findings) {
	var _ []github_com_weirlb_weir_admin.Finding = x.Notices
}
func _(x *github_com_weirlb_weir_admin.Findings) { var _ int = x.Omitted }

type _ = github_com_weirlb_weir_admin.Flows

func _(x *github_com_weirlb_weir_admin.Flows) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.Flows) { var _ int64 = x.Max }

type _ = github_com_weirlb_weir_admin.Forget

func _(x *github_com_weirlb_weir_admin.Forget) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.Forget) { var _ string = x.By }

type _ = github_com_weirlb_weir_admin.Forgotten

func _(x *github_com_weirlb_weir_admin.Forgotten) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.Forgotten) { var _ []string = x.Acked }
func _(x *github_com_weirlb_weir_admin.Forgotten) { var _ []string = x.Missing }

type _ = github_com_weirlb_weir_admin.HTTP2Stats

func _(x *github_com_weirlb_weir_admin.HTTP2Stats) { var _ uint64 = x.Connections }
func _(x *github_com_weirlb_weir_admin.HTTP2Stats) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.HTTP2Stats) { var _ uint64 = x.Streams }
func _(x *github_com_weirlb_weir_admin.HTTP2Stats) { var _ int64 = x.ActiveStreams }
func _(x *github_com_weirlb_weir_admin.HTTP2Stats) { var _ map[string]uint64 = x.Reset }
func _(x *github_com_weirlb_weir_admin.HTTP2Stats) { var _ map[string]uint64 = x.GoAways }

type _ = github_com_weirlb_weir_admin.HTTP3Stats

func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ uint64 = x.Connections }
func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ uint64 = x.Streams }
func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ int64 = x.ActiveStreams }
func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ uint64 = x.FailedHandshakes }
func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ uint64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ uint64 = x.BytesOut }
func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ uint64 = x.PacketsSent }
func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ uint64 = x.PacketsLost }
func _(x *github_com_weirlb_weir_admin.HTTP3Stats) { var _ map[string]uint64 = x.GoAways }

type _ = github_com_weirlb_weir_admin.HTTPStats

func _(x *github_com_weirlb_weir_admin.HTTPStats) { var _ map[string]uint64 = x.Requests }
func _(x *github_com_weirlb_weir_admin.HTTPStats) {
	var _ github_com_weirlb_weir_admin.Histogram = x.Duration
}
func _(x *github_com_weirlb_weir_admin.HTTPStats) { var _ uint64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.HTTPStats) { var _ uint64 = x.BytesOut }
func _(x *github_com_weirlb_weir_admin.HTTPStats) { var _ map[string]uint64 = x.Calls }

type _ = github_com_weirlb_weir_admin.Held

func _(x *github_com_weirlb_weir_admin.Held) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Held) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Held) { var _ time.Time = x.Until }
func _(x *github_com_weirlb_weir_admin.Held) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.Held) { var _ int64 = x.Waiting }
func _(x *github_com_weirlb_weir_admin.Held) { var _ []github_com_weirlb_weir_admin.HeldNode = x.Nodes }
func _(x *github_com_weirlb_weir_admin.Held) { var _ []string = x.Missing }

type _ = github_com_weirlb_weir_admin.HeldNode

func _(x *github_com_weirlb_weir_admin.HeldNode) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.HeldNode) { var _ int = x.Open }

type _ = github_com_weirlb_weir_admin.Histogram

func _(x *github_com_weirlb_weir_admin.Histogram) { var _ []float64 = x.Bounds }
func _(x *github_com_weirlb_weir_admin.Histogram) { var _ []uint64 = x.Counts }
func _(x *github_com_weirlb_weir_admin.Histogram) { var _ float64 = x.Sum }

type _ = github_com_weirlb_weir_admin.HistoryFilter

func _(x *github_com_weirlb_weir_admin.HistoryFilter) { var _ string = x.Kind }
func _(x *github_com_weirlb_weir_admin.HistoryFilter) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.HistoryFilter) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.HistoryFilter) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.HistoryFilter) { var _ uint64 = x.After }

type _ = github_com_weirlb_weir_admin.Hold

func _(x *github_com_weirlb_weir_admin.Hold) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Hold) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Hold) { var _ time.Duration = x.For }
func _(x *github_com_weirlb_weir_admin.Hold) { var _ string = x.By }

type _ = github_com_weirlb_weir_admin.HoldRequest

func _(x *github_com_weirlb_weir_admin.HoldRequest) {
	var _ github_com_weirlb_weir_admin.ReleaseRequest = x.ReleaseRequest
}
func _(x *github_com_weirlb_weir_admin.HoldRequest) { var _ string = x.For }

type _ = github_com_weirlb_weir_admin.Holds

func _(x *github_com_weirlb_weir_admin.Holds) {
	var _ func(context.Context, github_com_weirlb_weir_admin.Hold) (github_com_weirlb_weir_admin.Held, error) = x.Hold
}
func _(x *github_com_weirlb_weir_admin.Holds) {
	var _ func() []github_com_weirlb_weir_admin.Held = x.Held
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.InCluster)-(16)]

func _() {
	var _ func(file *os.File) (net.Listener, error) = github_com_weirlb_weir_admin.InheritListener
}

type _ = github_com_weirlb_weir_admin.KeptConnections

func _(x *github_com_weirlb_weir_admin.KeptConnections) { var _ int = x.Protected }
func _(x *github_com_weirlb_weir_admin.KeptConnections) { var _ int = x.Unconfirmed }
func _(x *github_com_weirlb_weir_admin.KeptConnections) { var _ int = x.Local }
func _(x *github_com_weirlb_weir_admin.KeptConnections) { var _ int = x.Copies }
func _(x *github_com_weirlb_weir_admin.KeptConnections) { var _ []string = x.Causes }

type _ = github_com_weirlb_weir_admin.KeyChange

func _(x *github_com_weirlb_weir_admin.KeyChange) { var _ string = x.Do }
func _(x *github_com_weirlb_weir_admin.KeyChange) {
	var _ github_com_weirlb_weir_admin.Secret = x.Secret
}
func _(x *github_com_weirlb_weir_admin.KeyChange) { var _ string = x.Fingerprint }
func _(x *github_com_weirlb_weir_admin.KeyChange) { var _ func() log_slog.Value = x.LogValue }

type _ = github_com_weirlb_weir_admin.Keys

func _(x *github_com_weirlb_weir_admin.Keys) { var _ []string = x.Fingerprints }
func _(x *github_com_weirlb_weir_admin.Keys) { var _ []string = x.Retiring }
func _(x *github_com_weirlb_weir_admin.Keys) { var _ string = x.Changed }
func _(x *github_com_weirlb_weir_admin.Keys) { var _ []string = x.Acked }
func _(x *github_com_weirlb_weir_admin.Keys) { var _ []string = x.Missing }

type _ = github_com_weirlb_weir_admin.LastReload

func _(x *github_com_weirlb_weir_admin.LastReload) { var _ time.Time = x.At }
func _(x *github_com_weirlb_weir_admin.LastReload) { var _ bool = x.OK }
func _(x *github_com_weirlb_weir_admin.LastReload) { var _ string = x.Error }
func _()                                           { var _ func(address string) (net.Listener, error) = github_com_weirlb_weir_admin.Listen }

type _ = github_com_weirlb_weir_admin.Live

func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func() github_com_weirlb_weir_admin.Findings = x.Findings
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func() *github_com_weirlb_weir_admin.TrafficReport = x.Traffic
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func(service string) *github_com_weirlb_weir_admin.TrafficReport = x.ServiceTraffic
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func(service string, protocol string, backend string) []github_com_weirlb_weir_admin.TrafficPoint = x.TrafficHistory
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func() []github_com_weirlb_weir_admin.ClientTraffic = x.Clients
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func() []github_com_weirlb_weir_admin.Event = x.Events
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func() []github_com_weirlb_weir_admin.Failure = x.Failures
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func(f github_com_weirlb_weir_admin.ConnectionFilter, byAge bool, limit int) (list []github_com_weirlb_weir_admin.Connection, matching int, err error) = x.Connections
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func(github_com_weirlb_weir_admin.CloseConnections) (closed int, err error) = x.CloseConnections
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func(context.Context, github_com_weirlb_weir_admin.ConnectionQuery) (github_com_weirlb_weir_admin.ConnectionReport, error) = x.ConnectionsByNode
}
func _(x *github_com_weirlb_weir_admin.Live) {
	var _ func(context.Context, github_com_weirlb_weir_admin.ConnectionFilter) ([]github_com_weirlb_weir_admin.NodeConnections, error) = x.ActiveByNode
}

type _ = github_com_weirlb_weir_admin.LogLevel

func _(x *github_com_weirlb_weir_admin.LogLevel) { var _ string = x.Level }

type _ = github_com_weirlb_weir_admin.Loop

func _(x *github_com_weirlb_weir_admin.Loop) { var _ int64 = x.Active }
func _()                                     { var _ func(log *log_slog.Logger) (unmark func()) = github_com_weirlb_weir_admin.MarkProcess }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.MaxBy)-(64)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.MaxRoutedBody)-(4096)]

type _ = github_com_weirlb_weir_admin.Member

func _(x *github_com_weirlb_weir_admin.Member) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.Member) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_admin.Member) { var _ bool = x.Self }
func _(x *github_com_weirlb_weir_admin.Member) { var _ string = x.State }
func _(x *github_com_weirlb_weir_admin.Member) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_admin.Member) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_admin.Member) { var _ time.Time = x.LastHeard }
func _(x *github_com_weirlb_weir_admin.Member) { var _ string = x.Doubt }
func _(x *github_com_weirlb_weir_admin.Member) { var _ bool = x.Distrusted }
func _(x *github_com_weirlb_weir_admin.Member) { var _ int = x.Awareness }
func _(x *github_com_weirlb_weir_admin.Member) { var _ float64 = x.RTTSeconds }
func _(x *github_com_weirlb_weir_admin.Member) { var _ float64 = x.DelaySeconds }
func _(x *github_com_weirlb_weir_admin.Member) { var _ string = x.ConfigHash }
func _(x *github_com_weirlb_weir_admin.Member) { var _ uint64 = x.Generation }
func _(x *github_com_weirlb_weir_admin.Member) { var _ bool = x.SameConfig }
func _(x *github_com_weirlb_weir_admin.Member) {
	var _ []github_com_weirlb_weir_admin.VirtualAddress = x.Addresses
}
func _(x *github_com_weirlb_weir_admin.Member) { var _ *github_com_weirlb_weir_admin.Rates = x.Traffic }
func _(x *github_com_weirlb_weir_admin.Member) { var _ bool = x.StateUnwritable }
func _(x *github_com_weirlb_weir_admin.Member) { var _ bool = x.StateUnusable }

type _ = github_com_weirlb_weir_admin.Memory

func _(x *github_com_weirlb_weir_admin.Memory) { var _ int64 = x.Limit }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ string = x.Source }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ int64 = x.Used }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ int64 = x.Room }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ string = x.Level }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ int = x.Step }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ uint64 = x.Spilled }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ uint64 = x.ClosedIdle }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ uint64 = x.DroppedStalled }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ uint64 = x.Refused }
func _(x *github_com_weirlb_weir_admin.Memory) { var _ func() string = x.Usage }

type _ = github_com_weirlb_weir_admin.MetricsSelection

func _(x *github_com_weirlb_weir_admin.MetricsSelection) { var _ bool = x.NoEntrypoints }
func _(x *github_com_weirlb_weir_admin.MetricsSelection) { var _ bool = x.NoRouters }
func _(x *github_com_weirlb_weir_admin.MetricsSelection) { var _ bool = x.NoServices }
func _(x *github_com_weirlb_weir_admin.MetricsSelection) { var _ bool = x.NoBackends }
func _(x *github_com_weirlb_weir_admin.MetricsSelection) { var _ bool = x.NoIdle }
func _(x *github_com_weirlb_weir_admin.MetricsSelection) { var _ bool = x.Traefik }

type _ = github_com_weirlb_weir_admin.Move

func _(x *github_com_weirlb_weir_admin.Move) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_admin.Move) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.Move) { var _ string = x.By }

type _ = github_com_weirlb_weir_admin.NameConflict

func _(x *github_com_weirlb_weir_admin.NameConflict) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.NameConflict) { var _ string = x.Holder }
func _(x *github_com_weirlb_weir_admin.NameConflict) { var _ string = x.Claimant }
func _(x *github_com_weirlb_weir_admin.NameConflict) { var _ time.Time = x.First }
func _(x *github_com_weirlb_weir_admin.NameConflict) { var _ time.Time = x.Last }
func _(x *github_com_weirlb_weir_admin.NameConflict) { var _ int = x.Count }
func _(x *github_com_weirlb_weir_admin.NameConflict) { var _ bool = x.Alarm }
func _() {
	var _ func(o github_com_weirlb_weir_admin.Options) *github_com_weirlb_weir_admin.Server = github_com_weirlb_weir_admin.New
}
func _() {
	var _ func(address string) (*github_com_weirlb_weir_admin.Client, error) = github_com_weirlb_weir_admin.NewClient
}
func _() {
	var _ func(address string, o github_com_weirlb_weir_admin.ClientOptions) (*github_com_weirlb_weir_admin.Client, error) = github_com_weirlb_weir_admin.NewClientWith
}

type _ = github_com_weirlb_weir_admin.NodeConnections

func _(x *github_com_weirlb_weir_admin.NodeConnections) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.NodeConnections) { var _ bool = x.Self }
func _(x *github_com_weirlb_weir_admin.NodeConnections) { var _ int = x.Count }
func _(x *github_com_weirlb_weir_admin.NodeConnections) { var _ string = x.Error }
func _(x *github_com_weirlb_weir_admin.NodeConnections) { var _ bool = x.Outdated }
func _(x *github_com_weirlb_weir_admin.NodeConnections) { var _ bool = x.Uncounted }

type _ = github_com_weirlb_weir_admin.NodeResult

func _(x *github_com_weirlb_weir_admin.NodeResult) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.NodeResult) { var _ string = x.Error }

type _ = github_com_weirlb_weir_admin.Offload

func _(x *github_com_weirlb_weir_admin.Offload) { var _ uint64 = x.Offloaded }
func _(x *github_com_weirlb_weir_admin.Offload) { var _ map[string]uint64 = x.Relayed }
func _(x *github_com_weirlb_weir_admin.Offload) { var _ int64 = x.Entries }

type _ = github_com_weirlb_weir_admin.OldProcess

func _(x *github_com_weirlb_weir_admin.OldProcess) { var _ int = x.PID }
func _(x *github_com_weirlb_weir_admin.OldProcess) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_admin.OldProcess) { var _ time.Time = x.Started }
func _(x *github_com_weirlb_weir_admin.OldProcess) { var _ int64 = x.Connections }

type _ = github_com_weirlb_weir_admin.Options

func _(x *github_com_weirlb_weir_admin.Options) {
	var _ github_com_weirlb_weir_admin.StateSource = x.Weir
}
func _(x *github_com_weirlb_weir_admin.Options) { var _ *log_slog.Logger = x.Log }
func _(x *github_com_weirlb_weir_admin.Options) { var _ bool = x.Pprof }
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ func(context.Context) ([]byte, error) = x.Config
}
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ func() (github_com_weirlb_weir_admin.ConfigView, error) = x.ConfigView
}
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ func() []github_com_weirlb_weir_admin.Certificate = x.Certificates
}
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ func(context.Context, github_com_weirlb_weir_admin.RenewCertificates) ([]github_com_weirlb_weir_admin.Certificate, error) = x.RenewCertificates
}
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ func(github_com_weirlb_weir_admin.Question) ([]github_com_weirlb_weir_admin.Explanation, error) = x.Explain
}
func _(x *github_com_weirlb_weir_admin.Options) { var _ func(context.Context) error = x.Reload }
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ func(context.Context, github_com_weirlb_weir_admin.ReloadOptions) error = x.ReloadBy
}
func _(x *github_com_weirlb_weir_admin.Options) { var _ func(level string) error = x.SetLogLevel }
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ github_com_weirlb_weir_admin.UpgradeFunc = x.Upgrade
}
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ func(github_com_weirlb_weir_admin.ConfirmSources) (int, error) = x.ConfirmSources
}
func _(x *github_com_weirlb_weir_admin.Options) { var _ net_http.HandlerFunc = x.HAProxyStats }
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ github_com_weirlb_weir_admin.Commands = x.Commands
}
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ github_com_weirlb_weir_admin.Configurations = x.Configurations
}
func _(x *github_com_weirlb_weir_admin.Options) { var _ github_com_weirlb_weir_admin.Holds = x.Holds }
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ github_com_weirlb_weir_admin.Addresses = x.Addresses
}
func _(x *github_com_weirlb_weir_admin.Options) { var _ github_com_weirlb_weir_admin.Access = x.Access }
func _(x *github_com_weirlb_weir_admin.Options) {
	var _ github_com_weirlb_weir_admin.MetricsSelection = x.Metrics
}
func _(x *github_com_weirlb_weir_admin.Options) { var _ github_com_weirlb_weir_admin.Live = x.Live }

type _ = github_com_weirlb_weir_admin.Order

func _(x *github_com_weirlb_weir_admin.Order) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Order) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Order) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.Order) { var _ *bool = x.Drain }
func _(x *github_com_weirlb_weir_admin.Order) { var _ time.Duration = x.Over }
func _(x *github_com_weirlb_weir_admin.Order) { var _ *int = x.Weight }
func _(x *github_com_weirlb_weir_admin.Order) { var _ bool = x.ResetWeight }
func _(x *github_com_weirlb_weir_admin.Order) { var _ float64 = x.Share }
func _(x *github_com_weirlb_weir_admin.Order) { var _ *github_com_weirlb_weir_admin.Steps = x.Steps }
func _(x *github_com_weirlb_weir_admin.Order) { var _ string = x.By }

type _ = github_com_weirlb_weir_admin.Ordered

func _(x *github_com_weirlb_weir_admin.Ordered) { var _ []string = x.Acked }
func _(x *github_com_weirlb_weir_admin.Ordered) { var _ []string = x.Missing }
func _(x *github_com_weirlb_weir_admin.Ordered) { var _ []string = x.Failed }
func _(x *github_com_weirlb_weir_admin.Ordered) { var _ int = x.Backends }
func _()                                        { var _ func(ln net.Listener, owns bool) = github_com_weirlb_weir_admin.OwnPath }
func _() {
	var _ func(rawURL string, method string, headers []string, client string, entrypoint string) (github_com_weirlb_weir_admin.Question, error) = github_com_weirlb_weir_admin.ParseQuestion
}

type _ = github_com_weirlb_weir_admin.Part
type _ = github_com_weirlb_weir_admin.Partial

func _(x github_com_weirlb_weir_admin.Partial) {
	var _ func(github_com_weirlb_weir_admin.Part) *github_com_weirlb_weir_admin.State = x.StateOf
}
func _(x interface {
	StateOf(github_com_weirlb_weir_admin.Part) *github_com_weirlb_weir_admin.State
}) {
	var _ github_com_weirlb_weir_admin.Partial = x
}

type _ = github_com_weirlb_weir_admin.Primary

func _(x *github_com_weirlb_weir_admin.Primary) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Primary) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Primary) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_admin.Primary) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.Primary) { var _ int = x.Standbys }
func _(x *github_com_weirlb_weir_admin.Primary) { var _ float64 = x.LagSeconds }
func _(x *github_com_weirlb_weir_admin.Primary) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_admin.Primary) { var _ int64 = x.Changes }
func _(x *github_com_weirlb_weir_admin.Primary) { var _ string = x.Previous }

type _ = github_com_weirlb_weir_admin.PrimarySetter

func _(x github_com_weirlb_weir_admin.PrimarySetter) {
	var _ func(context.Context, github_com_weirlb_weir_admin.SetPrimary) (github_com_weirlb_weir_admin.Ordered, error) = x.SetPrimary
}
func _(x interface {
	SetPrimary(context.Context, github_com_weirlb_weir_admin.SetPrimary) (github_com_weirlb_weir_admin.Ordered, error)
}) {
	var _ github_com_weirlb_weir_admin.PrimarySetter = x
}

type _ = github_com_weirlb_weir_admin.Question

func _(x *github_com_weirlb_weir_admin.Question) { var _ *net_url.URL = x.URL }
func _(x *github_com_weirlb_weir_admin.Question) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_admin.Question) { var _ net_http.Header = x.Header }
func _(x *github_com_weirlb_weir_admin.Question) { var _ net_netip.Addr = x.Client }
func _(x *github_com_weirlb_weir_admin.Question) { var _ string = x.Entrypoint }

type _ = github_com_weirlb_weir_admin.Rates

func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.Seconds }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.Connections }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.Requests }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.Aborted }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.Errors }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.ErrorShare }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.BytesOut }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.Datagrams }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ int64 = x.Open }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.QueueSeconds }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.P50 }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.P90 }
func _(x *github_com_weirlb_weir_admin.Rates) { var _ float64 = x.P99 }

type _ = github_com_weirlb_weir_admin.Readiness

func _(x github_com_weirlb_weir_admin.Readiness) { var _ func() []string = x.NotReady }
func _(x interface{ NotReady() []string }) {
	var _ github_com_weirlb_weir_admin.Readiness = x
}

type _ = github_com_weirlb_weir_admin.Recent

func _(x *github_com_weirlb_weir_admin.Recent) { var _ github_com_weirlb_weir_admin.Rates = x.Last10s }
func _(x *github_com_weirlb_weir_admin.Recent) { var _ github_com_weirlb_weir_admin.Rates = x.Last1m }
func _(x *github_com_weirlb_weir_admin.Recent) { var _ github_com_weirlb_weir_admin.Rates = x.Last5m }

type _ = github_com_weirlb_weir_admin.ReleaseRequest

func _(x *github_com_weirlb_weir_admin.ReleaseRequest) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.ReleaseRequest) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.ReleaseRequest) { var _ string = x.By }

type _ = github_com_weirlb_weir_admin.ReloadOptions

func _(x *github_com_weirlb_weir_admin.ReloadOptions) { var _ bool = x.Confirmed }

type _ = github_com_weirlb_weir_admin.Reloaded

func _(x *github_com_weirlb_weir_admin.Reloaded) { var _ uint64 = x.Generation }
func _(x *github_com_weirlb_weir_admin.Reloaded) { var _ string = x.RestartNeeded }

type _ = github_com_weirlb_weir_admin.Reloads

func _(x *github_com_weirlb_weir_admin.Reloads) { var _ uint64 = x.Succeeded }
func _(x *github_com_weirlb_weir_admin.Reloads) { var _ uint64 = x.Failed }
func _(x *github_com_weirlb_weir_admin.Reloads) {
	var _ github_com_weirlb_weir_admin.LastReload = x.Last
}
func _(x *github_com_weirlb_weir_admin.Reloads) { var _ string = x.IgnoredFiles }
func _() {
	var _ func(w io.Writer, format string, v any, now time.Time) error = github_com_weirlb_weir_admin.Render
}

type _ = github_com_weirlb_weir_admin.RenewCertificates

func _(x *github_com_weirlb_weir_admin.RenewCertificates) { var _ []string = x.Names }
func _(x *github_com_weirlb_weir_admin.RenewCertificates) { var _ bool = x.All }

type _ = github_com_weirlb_weir_admin.Role

const _ = github_com_weirlb_weir_admin.RoleFull
const _ = github_com_weirlb_weir_admin.RoleMetrics
const _ = github_com_weirlb_weir_admin.RoleReadOnly

type _ = github_com_weirlb_weir_admin.Rollback

func _(x *github_com_weirlb_weir_admin.Rollback) { var _ int = x.Number }
func _(x *github_com_weirlb_weir_admin.Rollback) { var _ string = x.By }

type _ = github_com_weirlb_weir_admin.Routed

func _(x *github_com_weirlb_weir_admin.Routed) { var _ string = x.Serves }
func _(x *github_com_weirlb_weir_admin.Routed) { var _ string = x.BasePath }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.RoutedTimeout)-(60000000000)]

type _ = github_com_weirlb_weir_admin.Router

func _(x *github_com_weirlb_weir_admin.Router) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.Router) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Router) { var _ []string = x.Entrypoints }
func _(x *github_com_weirlb_weir_admin.Router) { var _ string = x.Rule }
func _(x *github_com_weirlb_weir_admin.Router) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_admin.Router) { var _ string = x.TLS }
func _(x *github_com_weirlb_weir_admin.Router) { var _ []string = x.Middlewares }
func _(x *github_com_weirlb_weir_admin.Router) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Router) {
	var _ *github_com_weirlb_weir_admin.HTTPStats = x.HTTP
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.Routers)-(1)]

type _ = github_com_weirlb_weir_admin.Secret

func _(x *github_com_weirlb_weir_admin.Secret) { var _ func() string = x.GoString }
func _(x *github_com_weirlb_weir_admin.Secret) { var _ func() log_slog.Value = x.LogValue }
func _(x *github_com_weirlb_weir_admin.Secret) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_admin.Server

func _(x *github_com_weirlb_weir_admin.Server) {
	var _ func(conn net.Conn, role github_com_weirlb_weir_admin.Role, protocol string, command string, err error) = x.Audit
}
func _(x *github_com_weirlb_weir_admin.Server) { var _ func() error = x.Close }
func _(x *github_com_weirlb_weir_admin.Server) { var _ func() net_http.Handler = x.Handler }
func _(x *github_com_weirlb_weir_admin.Server) { var _ func() = x.Release }
func _(x *github_com_weirlb_weir_admin.Server) { var _ func(ln net.Listener) error = x.Serve }
func _(x *github_com_weirlb_weir_admin.Server) {
	var _ func(w net_http.ResponseWriter, r *net_http.Request, o github_com_weirlb_weir_admin.Routed, by string) = x.ServeRouted
}
func _(x *github_com_weirlb_weir_admin.Server) {
	var _ func(a github_com_weirlb_weir_admin.Access) = x.SetAccess
}
func _(x *github_com_weirlb_weir_admin.Server) {
	var _ func(m github_com_weirlb_weir_admin.MetricsSelection) = x.SetMetrics
}
func _(x *github_com_weirlb_weir_admin.Server) { var _ func(ctx context.Context) error = x.Shutdown }

type _ = github_com_weirlb_weir_admin.Service

func _(x *github_com_weirlb_weir_admin.Service) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.Service) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Service) { var _ string = x.Kind }
func _(x *github_com_weirlb_weir_admin.Service) { var _ string = x.Strategy }
func _(x *github_com_weirlb_weir_admin.Service) { var _ []string = x.Services }
func _(x *github_com_weirlb_weir_admin.Service) { var _ uint64 = x.Connections }
func _(x *github_com_weirlb_weir_admin.Service) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.Service) { var _ uint64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.Service) { var _ uint64 = x.BytesOut }
func _(x *github_com_weirlb_weir_admin.Service) { var _ uint64 = x.Retries }
func _(x *github_com_weirlb_weir_admin.Service) { var _ uint64 = x.RetriesRefused }
func _(x *github_com_weirlb_weir_admin.Service) { var _ int64 = x.Waiting }
func _(x *github_com_weirlb_weir_admin.Service) { var _ int64 = x.Idle }
func _(x *github_com_weirlb_weir_admin.Service) { var _ uint64 = x.QueueOverflows }
func _(x *github_com_weirlb_weir_admin.Service) { var _ float64 = x.QueueSeconds }
func _(x *github_com_weirlb_weir_admin.Service) { var _ int = x.Backends }
func _(x *github_com_weirlb_weir_admin.Service) { var _ int = x.InUse }
func _(x *github_com_weirlb_weir_admin.Service) { var _ int = x.Tier }
func _(x *github_com_weirlb_weir_admin.Service) { var _ bool = x.Panic }
func _(x *github_com_weirlb_weir_admin.Service) { var _ map[string]uint64 = x.Ended }
func _(x *github_com_weirlb_weir_admin.Service) { var _ bool = x.Held }
func _(x *github_com_weirlb_weir_admin.Service) {
	var _ *github_com_weirlb_weir_admin.HTTPStats = x.HTTP
}
func _(x *github_com_weirlb_weir_admin.Service) { var _ *github_com_weirlb_weir_admin.UDPStats = x.UDP }

type _ = github_com_weirlb_weir_admin.ServiceTraffic

func _(x *github_com_weirlb_weir_admin.ServiceTraffic) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.ServiceTraffic) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.ServiceTraffic) { var _ string = x.State }
func _(x *github_com_weirlb_weir_admin.ServiceTraffic) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_admin.ServiceTraffic) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_admin.ServiceTraffic) { var _ int = x.Backends }
func _(x *github_com_weirlb_weir_admin.ServiceTraffic) { var _ int = x.InUse }
func _(x *github_com_weirlb_weir_admin.ServiceTraffic) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.ServiceTraffic) { var _ int64 = x.Waiting }
func _(x *github_com_weirlb_weir_admin.ServiceTraffic) {
	var _ github_com_weirlb_weir_admin.Recent = x.Recent
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.Services)-(2)]

type _ = github_com_weirlb_weir_admin.SetPrimary

func _(x *github_com_weirlb_weir_admin.SetPrimary) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.SetPrimary) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.SetPrimary) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.SetPrimary) { var _ string = x.Protocol }

type _ = github_com_weirlb_weir_admin.Source

func _(x *github_com_weirlb_weir_admin.Source) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Source) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Source) { var _ string = x.Source }
func _(x *github_com_weirlb_weir_admin.Source) { var _ string = x.LeftOut }
func _(x *github_com_weirlb_weir_admin.Source) { var _ string = x.Resolver }
func _(x *github_com_weirlb_weir_admin.Source) { var _ string = x.Outcome }
func _(x *github_com_weirlb_weir_admin.Source) { var _ string = x.Error }
func _(x *github_com_weirlb_weir_admin.Source) { var _ time.Time = x.Asked }
func _(x *github_com_weirlb_weir_admin.Source) { var _ time.Time = x.Answered }
func _(x *github_com_weirlb_weir_admin.Source) { var _ time.Time = x.Next }
func _(x *github_com_weirlb_weir_admin.Source) { var _ float64 = x.TTLSeconds }
func _(x *github_com_weirlb_weir_admin.Source) { var _ bool = x.Held }
func _(x *github_com_weirlb_weir_admin.Source) { var _ bool = x.Stale }
func _(x *github_com_weirlb_weir_admin.Source) { var _ int = x.Endpoints }
func _(x *github_com_weirlb_weir_admin.Source) { var _ int = x.Objects }
func _(x *github_com_weirlb_weir_admin.Source) { var _ int = x.Unconfirmed }
func _(x *github_com_weirlb_weir_admin.Source) { var _ map[string]uint64 = x.Attempts }

type _ = github_com_weirlb_weir_admin.SourceCount

func _(x *github_com_weirlb_weir_admin.SourceCount) { var _ int = x.Total }
func _(x *github_com_weirlb_weir_admin.SourceCount) { var _ map[string]int = x.Outcomes }
func _(x *github_com_weirlb_weir_admin.SourceCount) { var _ map[string]int = x.Held }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.Sources)-(8)]

type _ = github_com_weirlb_weir_admin.Spans

func _(x *github_com_weirlb_weir_admin.Spans) { var _ uint64 = x.Exported }
func _(x *github_com_weirlb_weir_admin.Spans) { var _ uint64 = x.Failed }
func _(x *github_com_weirlb_weir_admin.Spans) { var _ uint64 = x.Dropped }

type _ = github_com_weirlb_weir_admin.StandingOrder

func _(x *github_com_weirlb_weir_admin.StandingOrder) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.StandingOrder) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.StandingOrder) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.StandingOrder) { var _ bool = x.Drained }
func _(x *github_com_weirlb_weir_admin.StandingOrder) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_admin.StandingOrder) { var _ float64 = x.Share }
func _(x *github_com_weirlb_weir_admin.StandingOrder) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.StandingOrder) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.StandingOrder) { var _ time.Time = x.Since }

type _ = github_com_weirlb_weir_admin.State

func _(x *github_com_weirlb_weir_admin.State) { var _ time.Time = x.Now }
func _(x *github_com_weirlb_weir_admin.State) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_admin.State) { var _ string = x.Commit }
func _(x *github_com_weirlb_weir_admin.State) { var _ string = x.GoVersion }
func _(x *github_com_weirlb_weir_admin.State) { var _ int = x.PID }
func _(x *github_com_weirlb_weir_admin.State) { var _ time.Time = x.Started }
func _(x *github_com_weirlb_weir_admin.State) { var _ []string = x.NotReady }
func _(x *github_com_weirlb_weir_admin.State) { var _ []string = x.Forwarding }
func _(x *github_com_weirlb_weir_admin.State) { var _ uint64 = x.Generation }
func _(x *github_com_weirlb_weir_admin.State) { var _ string = x.ConfigHash }
func _(x *github_com_weirlb_weir_admin.State) { var _ github_com_weirlb_weir_admin.Reloads = x.Reloads }
func _(x *github_com_weirlb_weir_admin.State) { var _ string = x.LogLevel }
func _(x *github_com_weirlb_weir_admin.State) { var _ []github_com_weirlb_weir_admin.Loop = x.Loops }
func _(x *github_com_weirlb_weir_admin.State) {
	var _ github_com_weirlb_weir_admin.Connections = x.Connections
}
func _(x *github_com_weirlb_weir_admin.State) { var _ github_com_weirlb_weir_admin.Flows = x.Flows }
func _(x *github_com_weirlb_weir_admin.State) {
	var _ github_com_weirlb_weir_admin.Conntrack = x.Conntrack
}
func _(x *github_com_weirlb_weir_admin.State) { var _ github_com_weirlb_weir_admin.Offload = x.Offload }
func _(x *github_com_weirlb_weir_admin.State) {
	var _ *github_com_weirlb_weir_admin.KeptConnections = x.Kept
}
func _(x *github_com_weirlb_weir_admin.State) { var _ github_com_weirlb_weir_admin.Memory = x.Memory }
func _(x *github_com_weirlb_weir_admin.State) { var _ map[string]uint64 = x.Ended }
func _(x *github_com_weirlb_weir_admin.State) {
	var _ github_com_weirlb_weir_admin.AccessLog = x.AccessLog
}
func _(x *github_com_weirlb_weir_admin.State) { var _ github_com_weirlb_weir_admin.Spans = x.Spans }
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.Entrypoint = x.Entrypoints
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.Router = x.Routers
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.Service = x.Services
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.Backend = x.Backends
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.Source = x.Sources
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ *github_com_weirlb_weir_admin.Cluster = x.Cluster
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.BGPSession = x.BGP
}
func _(x *github_com_weirlb_weir_admin.State) { var _ bool = x.ClusterSuspended }
func _(x *github_com_weirlb_weir_admin.State) { var _ int = x.TotalRouters }
func _(x *github_com_weirlb_weir_admin.State) { var _ int = x.TotalServices }
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.Compression = x.Compressions
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.StickTable = x.StickTables
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.AddressPool = x.AddressPools
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.CertificateExpiry = x.Expiries
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.Failovers = x.Failovers
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ *github_com_weirlb_weir_admin.TraefikMetrics = x.Traefik
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ []github_com_weirlb_weir_admin.OldProcess = x.OldProcesses
}
func _(x *github_com_weirlb_weir_admin.State) {
	var _ func(old *github_com_weirlb_weir_admin.State) = x.AddCounters
}

type _ = github_com_weirlb_weir_admin.StateSource

func _(x github_com_weirlb_weir_admin.StateSource) {
	var _ func() *github_com_weirlb_weir_admin.State = x.State
}
func _(x interface {
	State() *github_com_weirlb_weir_admin.State
}) {
	var _ github_com_weirlb_weir_admin.StateSource = x
}

type _ = github_com_weirlb_weir_admin.Status

func _(x *github_com_weirlb_weir_admin.Status) {
	var _ github_com_weirlb_weir_admin.Findings = x.Findings
}
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ []github_com_weirlb_weir_admin.Primary = x.Primaries
}
func _(x *github_com_weirlb_weir_admin.Status) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_admin.Status) { var _ string = x.Commit }
func _(x *github_com_weirlb_weir_admin.Status) { var _ string = x.GoVersion }
func _(x *github_com_weirlb_weir_admin.Status) { var _ int = x.PID }
func _(x *github_com_weirlb_weir_admin.Status) { var _ time.Time = x.Started }
func _(x *github_com_weirlb_weir_admin.Status) { var _ float64 = x.UptimeSeconds }
func _(x *github_com_weirlb_weir_admin.Status) { var _ bool = x.Ready }
func _(x *github_com_weirlb_weir_admin.Status) { var _ []string = x.NotReady }
func _(x *github_com_weirlb_weir_admin.Status) { var _ []string = x.Forwarding }
func _(x *github_com_weirlb_weir_admin.Status) { var _ uint64 = x.Generation }
func _(x *github_com_weirlb_weir_admin.Status) { var _ string = x.ConfigHash }
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ github_com_weirlb_weir_admin.Reloads = x.Reloads
}
func _(x *github_com_weirlb_weir_admin.Status) { var _ string = x.LogLevel }
func _(x *github_com_weirlb_weir_admin.Status) { var _ []github_com_weirlb_weir_admin.Loop = x.Loops }
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ github_com_weirlb_weir_admin.Connections = x.Connections
}
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ *github_com_weirlb_weir_admin.KeptConnections = x.Kept
}
func _(x *github_com_weirlb_weir_admin.Status) { var _ github_com_weirlb_weir_admin.Flows = x.Flows }
func _(x *github_com_weirlb_weir_admin.Status) { var _ github_com_weirlb_weir_admin.Memory = x.Memory }
func _(x *github_com_weirlb_weir_admin.Status) { var _ map[string]uint64 = x.Ended }
func _(x *github_com_weirlb_weir_admin.Status) { var _ map[string]uint64 = x.Requests }
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ *github_com_weirlb_weir_admin.HTTP2Stats = x.HTTP2
}
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ *github_com_weirlb_weir_admin.HTTP3Stats = x.HTTP3
}
func _(x *github_com_weirlb_weir_admin.Status) { var _ *github_com_weirlb_weir_admin.UDPStats = x.UDP }
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ github_com_weirlb_weir_admin.AccessLog = x.AccessLog
}
func _(x *github_com_weirlb_weir_admin.Status) { var _ github_com_weirlb_weir_admin.Spans = x.Spans }
func _(x *github_com_weirlb_weir_admin.Status) { var _ int = x.Entrypoints }
func _(x *github_com_weirlb_weir_admin.Status) { var _ int = x.Routers }
func _(x *github_com_weirlb_weir_admin.Status) { var _ int = x.Services }
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ github_com_weirlb_weir_admin.BackendCount = x.Backends
}
func _(x *github_com_weirlb_weir_admin.Status) { var _ []string = x.RoleConflicts }
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ *github_com_weirlb_weir_admin.SourceCount = x.Sources
}
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ *github_com_weirlb_weir_admin.ClusterStatus = x.Cluster
}
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ []github_com_weirlb_weir_admin.BGPSession = x.BGP
}
func _(x *github_com_weirlb_weir_admin.Status) {
	var _ []github_com_weirlb_weir_admin.OldProcess = x.OldProcesses
}

type _ = github_com_weirlb_weir_admin.Steps

func _(x *github_com_weirlb_weir_admin.Steps) { var _ float64 = x.By }
func _(x *github_com_weirlb_weir_admin.Steps) { var _ float64 = x.Every }
func _(x *github_com_weirlb_weir_admin.Steps) { var _ string = x.While }

const _ = github_com_weirlb_weir_admin.StepsDone
const _ = github_com_weirlb_weir_admin.StepsFailed

type _ = github_com_weirlb_weir_admin.StickTable

func _(x *github_com_weirlb_weir_admin.StickTable) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.StickTable) { var _ int = x.Entries }
func _(x *github_com_weirlb_weir_admin.StickTable) { var _ uint64 = x.Evictions }

type _ = github_com_weirlb_weir_admin.Table

func _(x *github_com_weirlb_weir_admin.Table) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Table) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Table) {
	var _ []github_com_weirlb_weir_admin.TableGroup = x.Groups
}

type _ = github_com_weirlb_weir_admin.TableGroup

func _(x *github_com_weirlb_weir_admin.TableGroup) { var _ string = x.Sum }
func _(x *github_com_weirlb_weir_admin.TableGroup) { var _ []string = x.Members }

type _ = github_com_weirlb_weir_admin.Token

func _(x *github_com_weirlb_weir_admin.Token) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.Token) { var _ github_com_weirlb_weir_admin.Role = x.Role }
func _(x *github_com_weirlb_weir_admin.Token) { var _ github_com_weirlb_weir_admin.Secret = x.Secret }

type _ = github_com_weirlb_weir_admin.TotalTraffic

func _(x *github_com_weirlb_weir_admin.TotalTraffic) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_admin.TotalTraffic) { var _ int64 = x.Max }
func _(x *github_com_weirlb_weir_admin.TotalTraffic) {
	var _ github_com_weirlb_weir_admin.Recent = x.Recent
}
func _(x *github_com_weirlb_weir_admin.TotalTraffic) {
	var _ []github_com_weirlb_weir_admin.TrafficPoint = x.History
}

type _ = github_com_weirlb_weir_admin.TraefikCertificate

func _(x *github_com_weirlb_weir_admin.TraefikCertificate) { var _ string = x.CommonName }
func _(x *github_com_weirlb_weir_admin.TraefikCertificate) { var _ string = x.Serial }
func _(x *github_com_weirlb_weir_admin.TraefikCertificate) { var _ []string = x.Names }
func _(x *github_com_weirlb_weir_admin.TraefikCertificate) { var _ time.Time = x.NotAfter }

type _ = github_com_weirlb_weir_admin.TraefikMetrics

func _(x *github_com_weirlb_weir_admin.TraefikMetrics) {
	var _ []github_com_weirlb_weir_admin.TraefikSeries = x.Entrypoints
}
func _(x *github_com_weirlb_weir_admin.TraefikMetrics) {
	var _ []github_com_weirlb_weir_admin.TraefikSeries = x.Routers
}
func _(x *github_com_weirlb_weir_admin.TraefikMetrics) {
	var _ []github_com_weirlb_weir_admin.TraefikSeries = x.Services
}
func _(x *github_com_weirlb_weir_admin.TraefikMetrics) {
	var _ []github_com_weirlb_weir_admin.TraefikServer = x.Servers
}
func _(x *github_com_weirlb_weir_admin.TraefikMetrics) {
	var _ []github_com_weirlb_weir_admin.TraefikCertificate = x.Certificates
}
func _(x *github_com_weirlb_weir_admin.TraefikMetrics) { var _ time.Time = x.ReloadedAt }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_admin.TraefikPart)-(32)]

type _ = github_com_weirlb_weir_admin.TraefikRequests

func _(x *github_com_weirlb_weir_admin.TraefikRequests) { var _ int = x.Code }
func _(x *github_com_weirlb_weir_admin.TraefikRequests) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_admin.TraefikRequests) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.TraefikRequests) {
	var _ github_com_weirlb_weir_admin.Histogram = x.Duration
}
func _(x *github_com_weirlb_weir_admin.TraefikRequests) { var _ uint64 = x.BytesIn }
func _(x *github_com_weirlb_weir_admin.TraefikRequests) { var _ uint64 = x.BytesOut }

type _ = github_com_weirlb_weir_admin.TraefikSeries

func _(x *github_com_weirlb_weir_admin.TraefikSeries) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.TraefikSeries) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.TraefikSeries) {
	var _ []github_com_weirlb_weir_admin.TraefikRequests = x.Requests
}
func _(x *github_com_weirlb_weir_admin.TraefikSeries) {
	var _ []github_com_weirlb_weir_admin.TraefikTLSRequests = x.TLS
}
func _(x *github_com_weirlb_weir_admin.TraefikSeries) { var _ uint64 = x.Retries }

type _ = github_com_weirlb_weir_admin.TraefikServer

func _(x *github_com_weirlb_weir_admin.TraefikServer) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.TraefikServer) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_admin.TraefikServer) { var _ bool = x.Up }

type _ = github_com_weirlb_weir_admin.TraefikTLSRequests

func _(x *github_com_weirlb_weir_admin.TraefikTLSRequests) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_admin.TraefikTLSRequests) { var _ string = x.Cipher }
func _(x *github_com_weirlb_weir_admin.TraefikTLSRequests) { var _ uint64 = x.Requests }

type _ = github_com_weirlb_weir_admin.Traffic

func _(x *github_com_weirlb_weir_admin.Traffic) { var _ time.Time = x.Time }
func _(x *github_com_weirlb_weir_admin.Traffic) {
	var _ github_com_weirlb_weir_admin.TotalTraffic = x.Total
}
func _(x *github_com_weirlb_weir_admin.Traffic) {
	var _ []github_com_weirlb_weir_admin.EntrypointTraffic = x.Entrypoints
}

type _ = github_com_weirlb_weir_admin.TrafficPoint

func _(x *github_com_weirlb_weir_admin.TrafficPoint) { var _ time.Time = x.Time }
func _(x *github_com_weirlb_weir_admin.TrafficPoint) {
	var _ github_com_weirlb_weir_admin.Rates = x.Rates
}

type _ = github_com_weirlb_weir_admin.TrafficReport

func _(x *github_com_weirlb_weir_admin.TrafficReport) {
	var _ github_com_weirlb_weir_admin.Traffic = x.Traffic
}
func _(x *github_com_weirlb_weir_admin.TrafficReport) {
	var _ []github_com_weirlb_weir_admin.ServiceTraffic = x.Services
}
func _(x *github_com_weirlb_weir_admin.TrafficReport) {
	var _ []github_com_weirlb_weir_admin.BackendTraffic = x.Backends
}
func _(x *github_com_weirlb_weir_admin.TrafficReport) {
	var _ []github_com_weirlb_weir_admin.BackendTraffic = x.Slowest
}
func _(x *github_com_weirlb_weir_admin.TrafficReport) {
	var _ []github_com_weirlb_weir_admin.ClientTraffic = x.Clients
}

type _ = github_com_weirlb_weir_admin.UDPStats

func _(x *github_com_weirlb_weir_admin.UDPStats) { var _ uint64 = x.DatagramsIn }
func _(x *github_com_weirlb_weir_admin.UDPStats) { var _ uint64 = x.DatagramsOut }
func _(x *github_com_weirlb_weir_admin.UDPStats) { var _ map[string]uint64 = x.Dropped }
func _(x *github_com_weirlb_weir_admin.UDPStats) { var _ uint64 = x.Failed }
func _(x *github_com_weirlb_weir_admin.UDPStats) { var _ uint64 = x.Moved }
func _(x *github_com_weirlb_weir_admin.UDPStats) { var _ map[string]uint64 = x.Ended }

type _ = github_com_weirlb_weir_admin.Upgrade

func _(x *github_com_weirlb_weir_admin.Upgrade) { var _ *float64 = x.TimeoutSeconds }
func _(x *github_com_weirlb_weir_admin.Upgrade) { var _ *float64 = x.ProbationSeconds }

type _ = github_com_weirlb_weir_admin.UpgradeFunc
type _ = github_com_weirlb_weir_admin.Upgraded

func _(x *github_com_weirlb_weir_admin.Upgraded) { var _ int = x.PID }
func _(x *github_com_weirlb_weir_admin.Upgraded) { var _ string = x.Version }

type _ = github_com_weirlb_weir_admin.Verdict

func _(x *github_com_weirlb_weir_admin.Verdict) { var _ string = x.Router }
func _(x *github_com_weirlb_weir_admin.Verdict) { var _ string = x.Rule }
func _(x *github_com_weirlb_weir_admin.Verdict) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_admin.Verdict) { var _ bool = x.Matched }
func _(x *github_com_weirlb_weir_admin.Verdict) { var _ string = x.Finding }

type _ = github_com_weirlb_weir_admin.Version

func _(x *github_com_weirlb_weir_admin.Version) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_admin.Version) { var _ string = x.Commit }
func _(x *github_com_weirlb_weir_admin.Version) { var _ string = x.GoVersion }
func _(x *github_com_weirlb_weir_admin.Version) { var _ string = x.Flavor }

type _ = github_com_weirlb_weir_admin.VirtualAddress

func _(x *github_com_weirlb_weir_admin.VirtualAddress) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_admin.VirtualAddress) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_admin.VirtualAddress) { var _ time.Time = x.Since }

type _ = github_com_weirlb_weir_admin.Weight

func _(x *github_com_weirlb_weir_admin.Weight) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_admin.Weight) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_admin.Weight) { var _ string = x.Backend }
func _(x *github_com_weirlb_weir_admin.Weight) { var _ *int = x.Weight }
func _(x *github_com_weirlb_weir_admin.Weight) { var _ string = x.By }
func _(x *github_com_weirlb_weir_admin.Weight) { var _ float64 = x.Share }
func _(x *github_com_weirlb_weir_admin.Weight) { var _ *github_com_weirlb_weir_admin.Steps = x.Steps }

type _ = github_com_weirlb_weir_admin.Weir

func _(x github_com_weirlb_weir_admin.Weir) {
	var _ func() *github_com_weirlb_weir_admin.State = x.State
}
func _(x interface {
	State() *github_com_weirlb_weir_admin.State
}) {
	var _ github_com_weirlb_weir_admin.Weir = x
}
func _(x *github_com_weirlb_weir_admin.Weir) *github_com_weirlb_weir_admin.StateSource { return x }

type _ = github_com_weirlb_weir_admin.WhoAmI

func _(x *github_com_weirlb_weir_admin.WhoAmI) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_admin.WhoAmI) { var _ github_com_weirlb_weir_admin.Role = x.Role }
func _(x *github_com_weirlb_weir_admin.WhoAmI) { var _ string = x.Login }

type _ = github_com_weirlb_weir_bench_load.Client

func _(x *github_com_weirlb_weir_bench_load.Client) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Client) {
	var _ func(stop *sync_atomic.Bool, limit time.Duration, holding func()) error = x.Hold
}
func _(x *github_com_weirlb_weir_bench_load.Client) {
	var _ func(stop *sync_atomic.Bool, measuring func()) (github_com_weirlb_weir_bench_load.Result, error) = x.Run
}

type _ = github_com_weirlb_weir_bench_load.ClientSpec

func _(x *github_com_weirlb_weir_bench_load.ClientSpec) { var _ string = x.Addr }
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) { var _ int = x.Connections }
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) {
	var _ github_com_weirlb_weir_bench_load.Exchange = x.Exchange
}
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) { var _ []byte = x.Payload }
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) {
	var _ github_com_weirlb_weir_bench_load.Targets = x.Targets
}
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) {
	var _ *github_com_weirlb_weir_bench_load.TLS = x.TLS
}
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) { var _ time.Duration = x.Warm }
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) { var _ float64 = x.Rate }
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) { var _ bool = x.Lenient }
func _(x *github_com_weirlb_weir_bench_load.ClientSpec) { var _ bool = x.Hold }
func _() {
	var _ func(text string, in io.Reader, out io.Writer) error = github_com_weirlb_weir_bench_load.ClientTool
}

type _ = github_com_weirlb_weir_bench_load.Datagrams

func _(x *github_com_weirlb_weir_bench_load.Datagrams) { var _ int = x.Size }
func _(x *github_com_weirlb_weir_bench_load.Datagrams) { var _ bool = x.DNS }
func _(x *github_com_weirlb_weir_bench_load.Datagrams) { var _ bool = x.OneWay }
func _(x *github_com_weirlb_weir_bench_load.Datagrams) { var _ int = x.Train }

const _ = github_com_weirlb_weir_bench_load.Dnsperf

type _ = github_com_weirlb_weir_bench_load.Echo

func _(x *github_com_weirlb_weir_bench_load.Echo) { var _ func() []string = x.Addrs }
func _(x *github_com_weirlb_weir_bench_load.Echo) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Echo) { var _ func(stop *sync_atomic.Bool) error = x.Serve }

type _ = github_com_weirlb_weir_bench_load.EchoSpec

func _(x *github_com_weirlb_weir_bench_load.EchoSpec) {
	var _ github_com_weirlb_weir_bench_load.Datagrams = x.Datagrams
}
func _(x *github_com_weirlb_weir_bench_load.EchoSpec) { var _ net_netip.Addr = x.Addr }
func _() {
	var _ func(text string, in io.Reader, out io.Writer) error = github_com_weirlb_weir_bench_load.EchoTool
}

var _ = &github_com_weirlb_weir_bench_load.ErrTooManyErrors

type _ = github_com_weirlb_weir_bench_load.Event

func _(x *github_com_weirlb_weir_bench_load.Event) { var _ string = x.Kind }
func _(x *github_com_weirlb_weir_bench_load.Event) { var _ []string = x.Addrs }
func _(x *github_com_weirlb_weir_bench_load.Event) {
	var _ *github_com_weirlb_weir_bench_load.Result = x.Result
}
func _(x *github_com_weirlb_weir_bench_load.Event) { var _ string = x.Error }
func _(x *github_com_weirlb_weir_bench_load.Event) { var _ time.Duration = x.CPU }

type _ = github_com_weirlb_weir_bench_load.Exchange

func _(x *github_com_weirlb_weir_bench_load.Exchange) { var _ int = x.Request }
func _(x *github_com_weirlb_weir_bench_load.Exchange) { var _ int = x.Answer }
func _(x *github_com_weirlb_weir_bench_load.Exchange) { var _ bool = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Exchange) { var _ bool = x.HTTP }
func _(x *github_com_weirlb_weir_bench_load.Exchange) { var _ bool = x.Proxy }

type _ = github_com_weirlb_weir_bench_load.External

func _(x *github_com_weirlb_weir_bench_load.External) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.External) {
	var _ func(stop *sync_atomic.Bool, measuring func()) (github_com_weirlb_weir_bench_load.Result, error) = x.Run
}

type _ = github_com_weirlb_weir_bench_load.ExternalSpec

func _(x *github_com_weirlb_weir_bench_load.ExternalSpec) { var _ string = x.Tool }
func _(x *github_com_weirlb_weir_bench_load.ExternalSpec) { var _ string = x.Program }
func _(x *github_com_weirlb_weir_bench_load.ExternalSpec) { var _ string = x.Addr }
func _(x *github_com_weirlb_weir_bench_load.ExternalSpec) { var _ int = x.Connections }
func _(x *github_com_weirlb_weir_bench_load.ExternalSpec) { var _ time.Duration = x.Warm }
func _(x *github_com_weirlb_weir_bench_load.ExternalSpec) { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_bench_load.ExternalSpec) { var _ string = x.Dir }
func _() {
	var _ func(text string, in io.Reader, out io.Writer) error = github_com_weirlb_weir_bench_load.ExternalTool
}

const _ = github_com_weirlb_weir_bench_load.Failed
const _ = github_com_weirlb_weir_bench_load.Finished

type _ = github_com_weirlb_weir_bench_load.FlowSpec

func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ string = x.Addr }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ int = x.Flows }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ int = x.InFlight }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) {
	var _ github_com_weirlb_weir_bench_load.Datagrams = x.Datagrams
}
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ int = x.Window }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ int = x.Sockets }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ int = x.Renew }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ bool = x.Open }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ float64 = x.Rate }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ string = x.Counter }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ time.Duration = x.Patience }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ time.Duration = x.Warm }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_bench_load.FlowSpec) { var _ bool = x.Hold }

type _ = github_com_weirlb_weir_bench_load.Flows

func _(x *github_com_weirlb_weir_bench_load.Flows) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Flows) {
	var _ func(stop *sync_atomic.Bool, limit time.Duration, holding func()) error = x.Hold
}
func _(x *github_com_weirlb_weir_bench_load.Flows) {
	var _ func(stop *sync_atomic.Bool, measuring func()) (github_com_weirlb_weir_bench_load.Result, error) = x.Run
}
func _() {
	var _ func(text string, in io.Reader, out io.Writer) error = github_com_weirlb_weir_bench_load.FlowsTool
}
func _() { var _ func(name string) ([]byte, error) = github_com_weirlb_weir_bench_load.Hello }

type _ = github_com_weirlb_weir_bench_load.Histogram

func _(x *github_com_weirlb_weir_bench_load.Histogram) { var _ func(d time.Duration) = x.Add }
func _(x *github_com_weirlb_weir_bench_load.Histogram) { var _ func() int = x.Count }
func _(x *github_com_weirlb_weir_bench_load.Histogram) {
	var _ func() []github_com_weirlb_weir_bench_load.Point = x.Curve
}
func _(x *github_com_weirlb_weir_bench_load.Histogram) { var _ func() ([]byte, error) = x.MarshalJSON }
func _(x *github_com_weirlb_weir_bench_load.Histogram) {
	var _ func(other *github_com_weirlb_weir_bench_load.Histogram) = x.Merge
}
func _(x *github_com_weirlb_weir_bench_load.Histogram) {
	var _ func(q float64) time.Duration = x.Quantile
}
func _(x *github_com_weirlb_weir_bench_load.Histogram) { var _ func() = x.Reset }
func _(x *github_com_weirlb_weir_bench_load.Histogram) {
	var _ func(text []byte) error = x.UnmarshalJSON
}

const _ = github_com_weirlb_weir_bench_load.Holding

func _() {
	var _ func(rate float64, patience time.Duration, flows int) int = github_com_weirlb_weir_bench_load.InFlightAt
}

const _ = github_com_weirlb_weir_bench_load.Iperf3

type _ = github_com_weirlb_weir_bench_load.Iperf3Server

func _(x *github_com_weirlb_weir_bench_load.Iperf3Server) { var _ func() []string = x.Addrs }
func _(x *github_com_weirlb_weir_bench_load.Iperf3Server) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Iperf3Server) {
	var _ func(stop *sync_atomic.Bool) error = x.Serve
}

type _ = github_com_weirlb_weir_bench_load.Iperf3ServerSpec

func _(x *github_com_weirlb_weir_bench_load.Iperf3ServerSpec) { var _ string = x.Program }
func _() {
	var _ func(text string, in io.Reader, out io.Writer) error = github_com_weirlb_weir_bench_load.Iperf3ServerTool
}

const _ = github_com_weirlb_weir_bench_load.Listening

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_bench_load.MaxDatagram)-(1472)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_bench_load.MaxInFlight)-(65536)]

const _ = github_com_weirlb_weir_bench_load.Measuring

func _() {
	var _ func(all []github_com_weirlb_weir_bench_load.Result) github_com_weirlb_weir_bench_load.Result = github_com_weirlb_weir_bench_load.Merged
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.ClientSpec) (*github_com_weirlb_weir_bench_load.Client, error) = github_com_weirlb_weir_bench_load.NewClient
}
func _() {
	var _ func(kind github_com_weirlb_weir_bench_load.Datagrams, at net_netip.Addr) (*github_com_weirlb_weir_bench_load.Echo, error) = github_com_weirlb_weir_bench_load.NewEcho
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.ExternalSpec) (*github_com_weirlb_weir_bench_load.External, error) = github_com_weirlb_weir_bench_load.NewExternal
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.FlowSpec) (*github_com_weirlb_weir_bench_load.Flows, error) = github_com_weirlb_weir_bench_load.NewFlows
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.Iperf3ServerSpec) (*github_com_weirlb_weir_bench_load.Iperf3Server, error) = github_com_weirlb_weir_bench_load.NewIperf3Server
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.ExternalSpec) (*github_com_weirlb_weir_bench_load.External, error) = github_com_weirlb_weir_bench_load.NewOutside
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.RequestsSpec) (*github_com_weirlb_weir_bench_load.Requests, error) = github_com_weirlb_weir_bench_load.NewRequests
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.ClientSpec) (*github_com_weirlb_weir_bench_load.TLSClient, error) = github_com_weirlb_weir_bench_load.NewSecure
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.ServerSpec) (*github_com_weirlb_weir_bench_load.Server, error) = github_com_weirlb_weir_bench_load.NewServer
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.StreamSpec) (*github_com_weirlb_weir_bench_load.Streams, error) = github_com_weirlb_weir_bench_load.NewStreams
}
func _() {
	var _ func(spec github_com_weirlb_weir_bench_load.ClientSpec) (*github_com_weirlb_weir_bench_load.TLSClient, error) = github_com_weirlb_weir_bench_load.NewTLSClient
}

type _ = github_com_weirlb_weir_bench_load.Outside

func _(x *github_com_weirlb_weir_bench_load.Outside) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Outside) {
	var _ func(stop *sync_atomic.Bool, measuring func()) (github_com_weirlb_weir_bench_load.Result, error) = x.Run
}
func _(x *github_com_weirlb_weir_bench_load.Outside) *github_com_weirlb_weir_bench_load.External {
	return x
}

type _ = github_com_weirlb_weir_bench_load.OutsideSpec

func _(x *github_com_weirlb_weir_bench_load.OutsideSpec) { var _ string = x.Tool }
func _(x *github_com_weirlb_weir_bench_load.OutsideSpec) { var _ string = x.Program }
func _(x *github_com_weirlb_weir_bench_load.OutsideSpec) { var _ string = x.Addr }
func _(x *github_com_weirlb_weir_bench_load.OutsideSpec) { var _ int = x.Connections }
func _(x *github_com_weirlb_weir_bench_load.OutsideSpec) { var _ time.Duration = x.Warm }
func _(x *github_com_weirlb_weir_bench_load.OutsideSpec) { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_bench_load.OutsideSpec) { var _ string = x.Dir }
func _(x *github_com_weirlb_weir_bench_load.OutsideSpec) *github_com_weirlb_weir_bench_load.ExternalSpec {
	return x
}
func _() {
	var _ func(text string, in io.Reader, out io.Writer) error = github_com_weirlb_weir_bench_load.OutsideTool
}

type _ = github_com_weirlb_weir_bench_load.Point

func _(x *github_com_weirlb_weir_bench_load.Point) { var _ float64 = x.Quantile }
func _(x *github_com_weirlb_weir_bench_load.Point) { var _ float64 = x.MS }
func _() {
	var _ func(listen string, origin string, certFile string, keyFile string) error = github_com_weirlb_weir_bench_load.Proxy
}

type _ = github_com_weirlb_weir_bench_load.Requests

func _(x *github_com_weirlb_weir_bench_load.Requests) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Requests) {
	var _ func(stop *sync_atomic.Bool, limit time.Duration, holding func()) error = x.Hold
}
func _(x *github_com_weirlb_weir_bench_load.Requests) {
	var _ func(stop *sync_atomic.Bool, measuring func()) (github_com_weirlb_weir_bench_load.Result, error) = x.Run
}

type _ = github_com_weirlb_weir_bench_load.RequestsSpec

func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) { var _ int = x.Version }
func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) { var _ string = x.Addr }
func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) {
	var _ github_com_weirlb_weir_bench_load.TLS = x.TLS
}
func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) { var _ int = x.Connections }
func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) { var _ int = x.Streams }
func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) { var _ int = x.Answer }
func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) { var _ bool = x.Close }
func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) { var _ time.Duration = x.Warm }
func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_bench_load.RequestsSpec) { var _ bool = x.Hold }
func _() {
	var _ func(text string, in io.Reader, out io.Writer) error = github_com_weirlb_weir_bench_load.RequestsTool
}

type _ = github_com_weirlb_weir_bench_load.Result

func _(x *github_com_weirlb_weir_bench_load.Result) { var _ time.Duration = x.Elapsed }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Exchanges }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int64 = x.Bytes }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Errors }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Wrong }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ string = x.LastError }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Stalled }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Unanswered }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ time.Duration = x.P50 }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ time.Duration = x.P99 }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ time.Duration = x.P999 }
func _(x *github_com_weirlb_weir_bench_load.Result) {
	var _ []github_com_weirlb_weir_bench_load.Point = x.Curve
}
func _(x *github_com_weirlb_weir_bench_load.Result) {
	var _ *github_com_weirlb_weir_bench_load.Histogram = x.Latency
}
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Sent }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Lost }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Late }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Reordered }
func _(x *github_com_weirlb_weir_bench_load.Result) { var _ int = x.Duplicated }

type _ = github_com_weirlb_weir_bench_load.Secure

func _(x *github_com_weirlb_weir_bench_load.Secure) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Secure) {
	var _ func(stop *sync_atomic.Bool, measuring func()) (github_com_weirlb_weir_bench_load.Result, error) = x.Run
}
func _(x *github_com_weirlb_weir_bench_load.Secure) *github_com_weirlb_weir_bench_load.TLSClient {
	return x
}

type _ = github_com_weirlb_weir_bench_load.Server

func _(x *github_com_weirlb_weir_bench_load.Server) { var _ func() []string = x.Addrs }
func _(x *github_com_weirlb_weir_bench_load.Server) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Server) {
	var _ func(stop *sync_atomic.Bool) error = x.Serve
}

type _ = github_com_weirlb_weir_bench_load.ServerSpec

func _(x *github_com_weirlb_weir_bench_load.ServerSpec) {
	var _ []github_com_weirlb_weir_bench_load.Exchange = x.Kinds
}
func _(x *github_com_weirlb_weir_bench_load.ServerSpec) { var _ bool = x.Everywhere }
func _(x *github_com_weirlb_weir_bench_load.ServerSpec) { var _ time.Duration = x.Flap }
func _() {
	var _ func(text string, in io.Reader, out io.Writer) error = github_com_weirlb_weir_bench_load.ServerTool
}

type _ = github_com_weirlb_weir_bench_load.StreamSpec

func _(x *github_com_weirlb_weir_bench_load.StreamSpec) { var _ string = x.Program }
func _(x *github_com_weirlb_weir_bench_load.StreamSpec) { var _ string = x.Addr }
func _(x *github_com_weirlb_weir_bench_load.StreamSpec) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_bench_load.StreamSpec) { var _ int = x.Connections }
func _(x *github_com_weirlb_weir_bench_load.StreamSpec) { var _ int = x.Streams }
func _(x *github_com_weirlb_weir_bench_load.StreamSpec) { var _ int = x.Answer }
func _(x *github_com_weirlb_weir_bench_load.StreamSpec) { var _ time.Duration = x.Warm }
func _(x *github_com_weirlb_weir_bench_load.StreamSpec) { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_bench_load.StreamSpec) { var _ string = x.Dir }

type _ = github_com_weirlb_weir_bench_load.Streams

func _(x *github_com_weirlb_weir_bench_load.Streams) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.Streams) {
	var _ func(stop *sync_atomic.Bool, measuring func()) (github_com_weirlb_weir_bench_load.Result, error) = x.Run
}
func _() {
	var _ func(text string, in io.Reader, out io.Writer) error = github_com_weirlb_weir_bench_load.StreamsTool
}

type _ = github_com_weirlb_weir_bench_load.TLS

func _(x *github_com_weirlb_weir_bench_load.TLS) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_bench_load.TLS) { var _ []byte = x.Certificate }
func _(x *github_com_weirlb_weir_bench_load.TLS) { var _ bool = x.Resume }
func _(x *github_com_weirlb_weir_bench_load.TLS) { var _ bool = x.PostQuantum }

type _ = github_com_weirlb_weir_bench_load.TLSClient

func _(x *github_com_weirlb_weir_bench_load.TLSClient) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_load.TLSClient) {
	var _ func(stop *sync_atomic.Bool, measuring func()) (github_com_weirlb_weir_bench_load.Result, error) = x.Run
}

type _ = github_com_weirlb_weir_bench_load.Targets

func _(x *github_com_weirlb_weir_bench_load.Targets) { var _ int = x.Hosts }
func _(x *github_com_weirlb_weir_bench_load.Targets) { var _ int = x.Paths }
func _(x *github_com_weirlb_weir_bench_load.Targets) { var _ func() []string = x.HostNames }
func _(x *github_com_weirlb_weir_bench_load.Targets) { var _ func() []string = x.PathPrefixes }

const _ = github_com_weirlb_weir_bench_load.Wrk

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_bench_proc.Anywhere)-(-1)]

func _() { var _ func() (time.Duration, error) = github_com_weirlb_weir_bench_proc.Busy }

type _ = github_com_weirlb_weir_bench_proc.Clock

func _(x *github_com_weirlb_weir_bench_proc.Clock) { var _ func() (used time.Duration) = x.Lap }
func _() {
	var _ func(pids []int) *github_com_weirlb_weir_bench_proc.Clock = github_com_weirlb_weir_bench_proc.ClockOf
}

type _ = github_com_weirlb_weir_bench_proc.Command

func _(x *github_com_weirlb_weir_bench_proc.Command) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_bench_proc.Command) { var _ []string = x.Args }
func _(x *github_com_weirlb_weir_bench_proc.Command) { var _ string = x.Dir }
func _(x *github_com_weirlb_weir_bench_proc.Command) { var _ int = x.CPU }
func _(x *github_com_weirlb_weir_bench_proc.Command) { var _ string = x.Log }
func _(x *github_com_weirlb_weir_bench_proc.Command) { var _ *os.File = x.Output }
func _(x *github_com_weirlb_weir_bench_proc.Command) { var _ *os.File = x.Input }
func _(x *github_com_weirlb_weir_bench_proc.Command) { var _ *os.File = x.Errors }
func _(x *github_com_weirlb_weir_bench_proc.Command) { var _ bool = x.OwnNetwork }

var _ = &github_com_weirlb_weir_bench_proc.ErrGone

func _() {
	var _ func(root int) (github_com_weirlb_weir_bench_proc.Usage, error) = github_com_weirlb_weir_bench_proc.Measure
}
func _() { var _ func(root int) ([]int, error) = github_com_weirlb_weir_bench_proc.Members }
func _() {
	var _ func() (*github_com_weirlb_weir_bench_proc.Clock, error) = github_com_weirlb_weir_bench_proc.NewClock
}

type _ = github_com_weirlb_weir_bench_proc.Process

func _(x *github_com_weirlb_weir_bench_proc.Process) { var _ int = x.PID }
func _(x *github_com_weirlb_weir_bench_proc.Process) { var _ func() <-chan struct{} = x.Done }
func _(x *github_com_weirlb_weir_bench_proc.Process) { var _ func() error = x.Err }
func _(x *github_com_weirlb_weir_bench_proc.Process) { var _ func() = x.Kill }
func _(x *github_com_weirlb_weir_bench_proc.Process) { var _ func(grace time.Duration) error = x.Stop }
func _() {
	var _ func(c github_com_weirlb_weir_bench_proc.Command) (*github_com_weirlb_weir_bench_proc.Process, error) = github_com_weirlb_weir_bench_proc.Start
}
func _() { var _ func(path string, limit int64) string = github_com_weirlb_weir_bench_proc.Tail }

type _ = github_com_weirlb_weir_bench_proc.Usage

func _(x *github_com_weirlb_weir_bench_proc.Usage) { var _ time.Duration = x.CPU }
func _(x *github_com_weirlb_weir_bench_proc.Usage) { var _ int64 = x.RSS }
func _(x *github_com_weirlb_weir_bench_proc.Usage) { var _ int = x.Processes }

type _ = github_com_weirlb_weir_bench_wan.Client

func _(x *github_com_weirlb_weir_bench_wan.Client) {
	var _ github_com_weirlb_weir_bench_wan.Protocol = x.Protocol
}
func _(x *github_com_weirlb_weir_bench_wan.Client) { var _ string = x.Addr }
func _(x *github_com_weirlb_weir_bench_wan.Client) { var _ *crypto_tls.Config = x.TLS }
func _(x *github_com_weirlb_weir_bench_wan.Client) {
	var _ *github_com_weirlb_weir_bench_wan.Origin = x.Origin
}
func _(x *github_com_weirlb_weir_bench_wan.Client) { var _ func(open func() error) error = x.Enter }
func _(x *github_com_weirlb_weir_bench_wan.Client) {
	var _ func(ctx context.Context, w github_com_weirlb_weir_bench_wan.Work, limit time.Duration) (float64, error) = x.Run
}

type _ = github_com_weirlb_weir_bench_wan.Conditions

func _(x *github_com_weirlb_weir_bench_wan.Conditions) { var _ time.Duration = x.RTT }
func _(x *github_com_weirlb_weir_bench_wan.Conditions) { var _ float64 = x.Loss }
func _(x *github_com_weirlb_weir_bench_wan.Conditions) { var _ float64 = x.Rate }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_bench_wan.GRPC)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_bench_wan.HTTP1)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_bench_wan.HTTP2)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_bench_wan.HTTP3)-(4)]

type _ = github_com_weirlb_weir_bench_wan.Line

func _(x *github_com_weirlb_weir_bench_wan.Line) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_wan.Line) { var _ func(seed uint64) = x.Seed }
func _() {
	var _ func(a *os.File, b *os.File, c github_com_weirlb_weir_bench_wan.Conditions) *github_com_weirlb_weir_bench_wan.Line = github_com_weirlb_weir_bench_wan.NewLine
}
func _() {
	var _ func(listeners ...net.Listener) *github_com_weirlb_weir_bench_wan.Origin = github_com_weirlb_weir_bench_wan.NewOrigin
}
func _() { var _ func(name string) (*os.File, error) = github_com_weirlb_weir_bench_wan.OpenTUN }

type _ = github_com_weirlb_weir_bench_wan.Origin

func _(x *github_com_weirlb_weir_bench_wan.Origin) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_bench_wan.Origin) {
	var _ func(w net_http.ResponseWriter, r *net_http.Request) = x.ServeHTTP
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_bench_wan.Plain)-(0)]

type _ = github_com_weirlb_weir_bench_wan.Protocol
type _ = github_com_weirlb_weir_bench_wan.Work

func _(x *github_com_weirlb_weir_bench_wan.Work) { var _ int = x.Requests }
func _(x *github_com_weirlb_weir_bench_wan.Work) { var _ int64 = x.Up }
func _(x *github_com_weirlb_weir_bench_wan.Work) { var _ int64 = x.Down }

type _ = github_com_weirlb_weir_cluster.Acks

func _(x *github_com_weirlb_weir_cluster.Acks) { var _ []string = x.Holders }
func _(x *github_com_weirlb_weir_cluster.Acks) { var _ []string = x.Missing }
func _(x *github_com_weirlb_weir_cluster.Acks) { var _ func() string = x.String }
func _()                                       { var _ func(b []byte, sum uint64) []byte = github_com_weirlb_weir_cluster.AppendSum }

type _ = github_com_weirlb_weir_cluster.Aspect

func _(x *github_com_weirlb_weir_cluster.Aspect)                                           { var _ func() string = x.String }
func _(x *github_com_weirlb_weir_cluster.Aspect) *github_com_weirlb_weir_cluster.OrderKind { return x }

type _ = github_com_weirlb_weir_cluster.BackendID
type _ = github_com_weirlb_weir_cluster.BackendOverride

func _(x *github_com_weirlb_weir_cluster.BackendOverride) { var _ bool = x.Drained }
func _(x *github_com_weirlb_weir_cluster.BackendOverride) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_cluster.BackendOverride) { var _ int = x.Share }
func _(x *github_com_weirlb_weir_cluster.BackendOverride) { var _ bool = x.Weighed }
func _(x *github_com_weirlb_weir_cluster.BackendOverride) {
	var _ []github_com_weirlb_weir_cluster.OperatorOrder = x.By
}

type _ = github_com_weirlb_weir_cluster.Beacon

func _(x *github_com_weirlb_weir_cluster.Beacon) {
	var _ github_com_weirlb_weir_cluster.Summary = x.Summary
}
func _(x *github_com_weirlb_weir_cluster.Beacon) { var _ uint64 = x.Beat }
func _(x *github_com_weirlb_weir_cluster.Beacon) {
	var _ github_com_weirlb_weir_cluster.SelfDoubt = x.Doubt
}
func _(x *github_com_weirlb_weir_cluster.Beacon) *github_com_weirlb_weir_cluster.Heartbeat { return x }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.BeaconInterval)-(1000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.CancelledOrderRetention)-(2592000000000000)]

type _ = github_com_weirlb_weir_cluster.Case

func _(x *github_com_weirlb_weir_cluster.Case) {
	var _ github_com_weirlb_weir_cluster.Decision = x.Last
}
func _(x *github_com_weirlb_weir_cluster.Case) {
	var _ github_com_weirlb_weir_cluster.Observations = x.Own
}
func _(x *github_com_weirlb_weir_cluster.Case) { var _ time.Time = x.Worked }
func _(x *github_com_weirlb_weir_cluster.Case) { var _ bool = x.Burst }
func _(x *github_com_weirlb_weir_cluster.Case) { var _ []github_com_weirlb_weir_cluster.Vote = x.Votes }
func _(x *github_com_weirlb_weir_cluster.Case) {
	var _ github_com_weirlb_weir_cluster.Members = x.Members
}
func _(x *github_com_weirlb_weir_cluster.Case) { var _ []string = x.Probers }
func _(x *github_com_weirlb_weir_cluster.Case) { var _ github_com_weirlb_weir_cluster.Pool = x.Pool }
func _(x *github_com_weirlb_weir_cluster.Case) { var _ bool = x.Drained }
func _(x *github_com_weirlb_weir_cluster.Case) {
	var _ func(o github_com_weirlb_weir_cluster.Options, now time.Time) []string = x.Explain
}
func _(x *github_com_weirlb_weir_cluster.Case) *github_com_weirlb_weir_cluster.DecisionInput {
	return x
}

type _ = github_com_weirlb_weir_cluster.Cause
type _ = github_com_weirlb_weir_cluster.Cell

func _(x *github_com_weirlb_weir_cluster.Cell) { var _ github_com_weirlb_weir_cluster.Key = x.Key }
func _(x *github_com_weirlb_weir_cluster.Cell) { var _ string = x.Observer }
func _(x *github_com_weirlb_weir_cluster.Cell) {
	var _ github_com_weirlb_weir_cluster.Version = x.Version
}
func _(x *github_com_weirlb_weir_cluster.Cell) { var _ []byte = x.Value }
func _(x *github_com_weirlb_weir_cluster.Cell) { var _ bool = x.Gone }
func _(x *github_com_weirlb_weir_cluster.Cell) {
	var _ func(w github_com_weirlb_weir_cluster.Version) int = x.Compare
}
func _(x *github_com_weirlb_weir_cluster.Cell) *github_com_weirlb_weir_cluster.Record { return x }

type _ = github_com_weirlb_weir_cluster.Clock

func _(x *github_com_weirlb_weir_cluster.Clock) {
	var _ func(now time.Time) github_com_weirlb_weir_cluster.Timestamp = x.Next
}
func _(x *github_com_weirlb_weir_cluster.Clock) {
	var _ func(s github_com_weirlb_weir_cluster.Timestamp, now time.Time) error = x.See
}

type _ = github_com_weirlb_weir_cluster.Command

func _(x *github_com_weirlb_weir_cluster.Command) {
	var _ github_com_weirlb_weir_cluster.Target = x.Target
}
func _(x *github_com_weirlb_weir_cluster.Command) {
	var _ github_com_weirlb_weir_cluster.OrderKind = x.Aspect
}
func _(x *github_com_weirlb_weir_cluster.Command) { var _ bool = x.On }
func _(x *github_com_weirlb_weir_cluster.Command) { var _ int = x.Value }
func _(x *github_com_weirlb_weir_cluster.Command) { var _ string = x.By }
func _(x *github_com_weirlb_weir_cluster.Command) {
	var _ github_com_weirlb_weir_cluster.Timestamp = x.Stamp
}
func _(x *github_com_weirlb_weir_cluster.Command) { var _ int = x.Share }
func _(x *github_com_weirlb_weir_cluster.Command) { var _ int = x.Within }
func _(x *github_com_weirlb_weir_cluster.Command) { var _ int64 = x.Over }
func _(x *github_com_weirlb_weir_cluster.Command) {
	var _ func() (github_com_weirlb_weir_cluster.Key, []byte) = x.Cell
}
func _(x *github_com_weirlb_weir_cluster.Command) { var _ func(now time.Time) time.Time = x.Given }
func _(x *github_com_weirlb_weir_cluster.Command) {
	var _ func() (github_com_weirlb_weir_cluster.Key, []byte) = x.Record
}
func _(x *github_com_weirlb_weir_cluster.Command) *github_com_weirlb_weir_cluster.OperatorOrder {
	return x
}

type _ = github_com_weirlb_weir_cluster.Commands

func _(x *github_com_weirlb_weir_cluster.Commands) {
	var _ func(records []github_com_weirlb_weir_cluster.Record, now time.Time) ([]github_com_weirlb_weir_cluster.OperatorOrder, error) = x.Absorb
}
func _(x *github_com_weirlb_weir_cluster.Commands) {
	var _ func() []github_com_weirlb_weir_cluster.OperatorOrder = x.All
}
func _(x *github_com_weirlb_weir_cluster.Commands) {
	var _ func(n github_com_weirlb_weir_cluster.OperatorOrder, now time.Time) (github_com_weirlb_weir_cluster.OperatorOrder, error) = x.Issue
}
func _(x *github_com_weirlb_weir_cluster.Commands) {
	var _ func(service string, backend net_netip.AddrPort) github_com_weirlb_weir_cluster.BackendOverride = x.Order
}
func _(x *github_com_weirlb_weir_cluster.Commands) {
	var _ func(now time.Time) []github_com_weirlb_weir_cluster.Key = x.Sweep
}
func _(x *github_com_weirlb_weir_cluster.Commands) *github_com_weirlb_weir_cluster.OperatorOrders {
	return x
}

type _ = github_com_weirlb_weir_cluster.Condition

func _(x *github_com_weirlb_weir_cluster.Condition) { var _ time.Duration = x.Late }
func _(x *github_com_weirlb_weir_cluster.Condition) { var _ int = x.Targets }
func _(x *github_com_weirlb_weir_cluster.Condition) { var _ int = x.Failing }
func _(x *github_com_weirlb_weir_cluster.Condition) { var _ int = x.Fallen }
func _(x *github_com_weirlb_weir_cluster.Condition) { var _ int = x.Score }
func _(x *github_com_weirlb_weir_cluster.Condition) { var _ bool = x.Settling }
func _(x *github_com_weirlb_weir_cluster.Condition) *github_com_weirlb_weir_cluster.SelfCheckInput {
	return x
}

type _ = github_com_weirlb_weir_cluster.Confidence

func _(x *github_com_weirlb_weir_cluster.Confidence) {
	var _ func(in github_com_weirlb_weir_cluster.SelfCheckInput, interval time.Duration, now time.Time) github_com_weirlb_weir_cluster.SelfDoubt = x.Assess
}
func _(x *github_com_weirlb_weir_cluster.Confidence) *github_com_weirlb_weir_cluster.SelfCheck {
	return x
}
func _() { var _ func() github_com_weirlb_weir_cluster.Key = github_com_weirlb_weir_cluster.ConfigKey }

type _ = github_com_weirlb_weir_cluster.Conflict

func _(x *github_com_weirlb_weir_cluster.Conflict) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_cluster.Conflict) { var _ net_netip.AddrPort = x.Holder }
func _(x *github_com_weirlb_weir_cluster.Conflict) { var _ net_netip.AddrPort = x.Claimant }
func _(x *github_com_weirlb_weir_cluster.Conflict) { var _ time.Time = x.First }
func _(x *github_com_weirlb_weir_cluster.Conflict) { var _ time.Time = x.Last }
func _(x *github_com_weirlb_weir_cluster.Conflict) { var _ int = x.Count }
func _(x *github_com_weirlb_weir_cluster.Conflict) { var _ bool = x.Alarm }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Corroborated)-(2)]

func _() {
	var _ func(service string) (weighted string, part string, ok bool) = github_com_weirlb_weir_cluster.CutPart
}

type _ = github_com_weirlb_weir_cluster.Data

func _(x *github_com_weirlb_weir_cluster.Data) { var _ string = x.From }
func _(x *github_com_weirlb_weir_cluster.Data) { var _ []byte = x.Bytes }
func _() {
	var _ func(c github_com_weirlb_weir_cluster.DecisionInput, o github_com_weirlb_weir_cluster.Options, now time.Time) github_com_weirlb_weir_cluster.Decision = github_com_weirlb_weir_cluster.Decide
}

type _ = github_com_weirlb_weir_cluster.Decision

func _(x *github_com_weirlb_weir_cluster.Decision) {
	var _ github_com_weirlb_weir_cluster.State = x.State
}
func _(x *github_com_weirlb_weir_cluster.Decision) {
	var _ github_com_weirlb_weir_cluster.Cause = x.Cause
}
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ bool = x.Drained }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ bool = x.Verify }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ time.Time = x.Looked }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ int = x.Up }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ int = x.Down }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ int = x.Falls }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ time.Time = x.Until }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ bool = x.Remote }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ int = x.Quorum }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ func(now time.Time) string = x.Reason }
func _(x *github_com_weirlb_weir_cluster.Decision) { var _ func() bool = x.Serves }

type _ = github_com_weirlb_weir_cluster.DecisionChange

func _(x *github_com_weirlb_weir_cluster.DecisionChange) {
	var _ github_com_weirlb_weir_cluster.Key = x.Key
}
func _(x *github_com_weirlb_weir_cluster.DecisionChange) {
	var _ github_com_weirlb_weir_cluster.Decision = x.Verdict
}
func _(x *github_com_weirlb_weir_cluster.DecisionChange) {
	var _ github_com_weirlb_weir_cluster.State = x.Was
}
func _(x *github_com_weirlb_weir_cluster.DecisionChange) {
	var _ github_com_weirlb_weir_cluster.ProbeAssignment = x.Duty
}
func _(x *github_com_weirlb_weir_cluster.DecisionChange) { var _ bool = x.Look }

type _ = github_com_weirlb_weir_cluster.DecisionInput

func _(x *github_com_weirlb_weir_cluster.DecisionInput) {
	var _ github_com_weirlb_weir_cluster.Decision = x.Last
}
func _(x *github_com_weirlb_weir_cluster.DecisionInput) {
	var _ github_com_weirlb_weir_cluster.Observations = x.Own
}
func _(x *github_com_weirlb_weir_cluster.DecisionInput) { var _ time.Time = x.Worked }
func _(x *github_com_weirlb_weir_cluster.DecisionInput) { var _ bool = x.Burst }
func _(x *github_com_weirlb_weir_cluster.DecisionInput) {
	var _ []github_com_weirlb_weir_cluster.Vote = x.Votes
}
func _(x *github_com_weirlb_weir_cluster.DecisionInput) {
	var _ github_com_weirlb_weir_cluster.Members = x.Members
}
func _(x *github_com_weirlb_weir_cluster.DecisionInput) { var _ []string = x.Probers }
func _(x *github_com_weirlb_weir_cluster.DecisionInput) {
	var _ github_com_weirlb_weir_cluster.Pool = x.Pool
}
func _(x *github_com_weirlb_weir_cluster.DecisionInput) { var _ bool = x.Drained }
func _(x *github_com_weirlb_weir_cluster.DecisionInput) {
	var _ func(o github_com_weirlb_weir_cluster.Options, now time.Time) []string = x.Explain
}
func _() {
	var _ func(b []byte) (github_com_weirlb_weir_cluster.Message, error) = github_com_weirlb_weir_cluster.Decode
}
func _() {
	var _ func(b []byte) (github_com_weirlb_weir_cluster.Saved, error) = github_com_weirlb_weir_cluster.DecodeSaved
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultCalm)-(300000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultFailures)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultHold)-(2000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultInterval)-(2000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultLeave)-(1000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultLooks)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultMaxHold)-(300000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultPanicThreshold)-(50)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultPort)-(7946)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.DefaultProbers)-(3)]

type _ = github_com_weirlb_weir_cluster.Digest

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Direct)-(1)]

type _ = github_com_weirlb_weir_cluster.Doubt

func _(x *github_com_weirlb_weir_cluster.Doubt)                                           { var _ func() string = x.String }
func _(x *github_com_weirlb_weir_cluster.Doubt) *github_com_weirlb_weir_cluster.SelfDoubt { return x }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Down)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Drain)-(100)]

type _ = github_com_weirlb_weir_cluster.Dropped

func _(x *github_com_weirlb_weir_cluster.Dropped) { var _ uint64 = x.Inbox }
func _(x *github_com_weirlb_weir_cluster.Dropped) { var _ uint64 = x.Overflow }
func _(x *github_com_weirlb_weir_cluster.Dropped) { var _ uint64 = x.Streams }
func _(x *github_com_weirlb_weir_cluster.Dropped) { var _ uint64 = x.Undelivered }
func _(x *github_com_weirlb_weir_cluster.Dropped) { var _ uint64 = x.Unsent }
func _(x *github_com_weirlb_weir_cluster.Dropped) { var _ uint64 = x.Connections }
func _(x *github_com_weirlb_weir_cluster.Dropped) { var _ uint64 = x.Large }

type _ = github_com_weirlb_weir_cluster.Duty

func _(x *github_com_weirlb_weir_cluster.Duty) { var _ bool = x.On }
func _(x *github_com_weirlb_weir_cluster.Duty) { var _ int = x.Rank }
func _(x *github_com_weirlb_weir_cluster.Duty) { var _ int = x.Of }
func _(x *github_com_weirlb_weir_cluster.Duty) *github_com_weirlb_weir_cluster.ProbeAssignment {
	return x
}
func _() {
	var _ func(m github_com_weirlb_weir_cluster.Message) []byte = github_com_weirlb_weir_cluster.Encode
}

type _ = github_com_weirlb_weir_cluster.EncryptionKey

func _(x *github_com_weirlb_weir_cluster.EncryptionKey) { var _ func() string = x.Fingerprint }

var _ = &github_com_weirlb_weir_cluster.ErrAhead
var _ = &github_com_weirlb_weir_cluster.ErrCommand
var _ = &github_com_weirlb_weir_cluster.ErrFull
var _ = &github_com_weirlb_weir_cluster.ErrKeyRing
var _ = &github_com_weirlb_weir_cluster.ErrMalformed
var _ = &github_com_weirlb_weir_cluster.ErrOrder
var _ = &github_com_weirlb_weir_cluster.ErrPlain
var _ = &github_com_weirlb_weir_cluster.ErrRing
var _ = &github_com_weirlb_weir_cluster.ErrRunning
var _ = &github_com_weirlb_weir_cluster.ErrSaved
var _ = &github_com_weirlb_weir_cluster.ErrSettings
var _ = &github_com_weirlb_weir_cluster.ErrStopped
var _ = &github_com_weirlb_weir_cluster.ErrTooLarge
var _ = &github_com_weirlb_weir_cluster.ErrTooMany
var _ = &github_com_weirlb_weir_cluster.ErrUnknownNode

type _ = github_com_weirlb_weir_cluster.EvaluationResult

func _(x *github_com_weirlb_weir_cluster.EvaluationResult) {
	var _ []github_com_weirlb_weir_cluster.DecisionChange = x.Rulings
}
func _(x *github_com_weirlb_weir_cluster.EvaluationResult) {
	var _ []github_com_weirlb_weir_cluster.ReportChange = x.Statements
}
func _(x *github_com_weirlb_weir_cluster.EvaluationResult) {
	var _ github_com_weirlb_weir_cluster.SelfDoubt = x.Doubt
}
func _(x *github_com_weirlb_weir_cluster.EvaluationResult) { var _ map[string]bool = x.Distrust }

type _ = github_com_weirlb_weir_cluster.Evidence

func _(x *github_com_weirlb_weir_cluster.Evidence) {
	var _ github_com_weirlb_weir_cluster.State = x.Probe
}
func _(x *github_com_weirlb_weir_cluster.Evidence) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_cluster.Evidence) { var _ time.Time = x.Probed }
func _(x *github_com_weirlb_weir_cluster.Evidence) { var _ bool = x.ProbeFailed }
func _(x *github_com_weirlb_weir_cluster.Evidence) { var _ int = x.Streak }
func _(x *github_com_weirlb_weir_cluster.Evidence) { var _ int = x.Failures }
func _(x *github_com_weirlb_weir_cluster.Evidence) { var _ time.Time = x.Failed }
func _(x *github_com_weirlb_weir_cluster.Evidence) { var _ time.Time = x.Served }
func _(x *github_com_weirlb_weir_cluster.Evidence) {
	var _ func(d github_com_weirlb_weir_cluster.SelfDoubt, o github_com_weirlb_weir_cluster.Options, now time.Time) github_com_weirlb_weir_cluster.Report = x.Report
}
func _(x *github_com_weirlb_weir_cluster.Evidence) *github_com_weirlb_weir_cluster.Observations {
	return x
}

type _ = github_com_weirlb_weir_cluster.Explanation

func _(x *github_com_weirlb_weir_cluster.Explanation) {
	var _ github_com_weirlb_weir_cluster.Decision = x.Verdict
}
func _(x *github_com_weirlb_weir_cluster.Explanation) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_cluster.Explanation) { var _ []string = x.Votes }
func _(x *github_com_weirlb_weir_cluster.Explanation) {
	var _ github_com_weirlb_weir_cluster.ProbeAssignment = x.Duty
}
func _(x *github_com_weirlb_weir_cluster.Explanation) { var _ []string = x.Probers }

type _ = github_com_weirlb_weir_cluster.Findings

func _(x *github_com_weirlb_weir_cluster.Findings) {
	var _ []github_com_weirlb_weir_cluster.DecisionChange = x.Rulings
}
func _(x *github_com_weirlb_weir_cluster.Findings) {
	var _ []github_com_weirlb_weir_cluster.ReportChange = x.Statements
}
func _(x *github_com_weirlb_weir_cluster.Findings) {
	var _ github_com_weirlb_weir_cluster.SelfDoubt = x.Doubt
}
func _(x *github_com_weirlb_weir_cluster.Findings) { var _ map[string]bool = x.Distrust }
func _(x *github_com_weirlb_weir_cluster.Findings) *github_com_weirlb_weir_cluster.EvaluationResult {
	return x
}
func _() {
	var _ func(now time.Time, saved uint64, random uint16) uint64 = github_com_weirlb_weir_cluster.FirstBoot
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.FlapDamped)-(7)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Gossip)-(0)]

type _ = github_com_weirlb_weir_cluster.Group

func _(x *github_com_weirlb_weir_cluster.Group) { var _ uint64 = x.Sum }
func _(x *github_com_weirlb_weir_cluster.Group) { var _ bool = x.Known }
func _(x *github_com_weirlb_weir_cluster.Group) { var _ []string = x.Members }

type _ = github_com_weirlb_weir_cluster.HealthEvaluator

func _(x *github_com_weirlb_weir_cluster.HealthEvaluator) { var _ func() uint64 = x.Disagreements }
func _(x *github_com_weirlb_weir_cluster.HealthEvaluator) {
	var _ func(t *github_com_weirlb_weir_cluster.Store, m github_com_weirlb_weir_cluster.Members, named []github_com_weirlb_weir_cluster.Key, score int, now time.Time) github_com_weirlb_weir_cluster.EvaluationResult = x.Evaluate
}
func _(x *github_com_weirlb_weir_cluster.HealthEvaluator) {
	var _ func(key github_com_weirlb_weir_cluster.Key, t *github_com_weirlb_weir_cluster.Store, m github_com_weirlb_weir_cluster.Members, now time.Time) (github_com_weirlb_weir_cluster.Explanation, bool) = x.Explain
}
func _(x *github_com_weirlb_weir_cluster.HealthEvaluator) {
	var _ func(t *github_com_weirlb_weir_cluster.Store, m github_com_weirlb_weir_cluster.Members, named []github_com_weirlb_weir_cluster.Key, score int, now time.Time) github_com_weirlb_weir_cluster.EvaluationResult = x.Judge
}
func _(x *github_com_weirlb_weir_cluster.HealthEvaluator) {
	var _ func(pool string, o github_com_weirlb_weir_cluster.Options, backends []github_com_weirlb_weir_cluster.ProbedBackend) = x.Seat
}
func _(x *github_com_weirlb_weir_cluster.HealthEvaluator) {
	var _ func(pool string, o github_com_weirlb_weir_cluster.Options, backends []github_com_weirlb_weir_cluster.ProbedBackend) = x.SetPool
}
func _() {
	var _ func(id github_com_weirlb_weir_cluster.BackendID, spec uint64) github_com_weirlb_weir_cluster.Key = github_com_weirlb_weir_cluster.HealthKey
}

type _ = github_com_weirlb_weir_cluster.Heartbeat

func _(x *github_com_weirlb_weir_cluster.Heartbeat) {
	var _ github_com_weirlb_weir_cluster.Summary = x.Summary
}
func _(x *github_com_weirlb_weir_cluster.Heartbeat) { var _ uint64 = x.Beat }
func _(x *github_com_weirlb_weir_cluster.Heartbeat) {
	var _ github_com_weirlb_weir_cluster.SelfDoubt = x.Doubt
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.HeartbeatInterval)-(1000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Held)-(7)]

type _ = github_com_weirlb_weir_cluster.Hold

func _(x *github_com_weirlb_weir_cluster.Hold) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_cluster.Hold) { var _ time.Duration = x.For }
func _(x *github_com_weirlb_weir_cluster.Hold) { var _ string = x.By }
func _(x *github_com_weirlb_weir_cluster.Hold) {
	var _ github_com_weirlb_weir_cluster.Timestamp = x.Stamp
}
func _(x *github_com_weirlb_weir_cluster.Hold) { var _ int = x.Open }
func _(x *github_com_weirlb_weir_cluster.Hold) {
	var _ func(old github_com_weirlb_weir_cluster.Hold, node string, now time.Time) github_com_weirlb_weir_cluster.Hold = x.After
}
func _(x *github_com_weirlb_weir_cluster.Hold) { var _ func(now time.Time) bool = x.Past }
func _(x *github_com_weirlb_weir_cluster.Hold) {
	var _ func() (github_com_weirlb_weir_cluster.Key, []byte) = x.Record
}
func _(x *github_com_weirlb_weir_cluster.Hold) {
	var _ func(old github_com_weirlb_weir_cluster.Hold) bool = x.Supersedes
}
func _() {
	var _ func(service string) github_com_weirlb_weir_cluster.Key = github_com_weirlb_weir_cluster.HoldKey
}
func _() {
	var _ func(service string, addr net_netip.AddrPort) github_com_weirlb_weir_cluster.BackendID = github_com_weirlb_weir_cluster.IDOf
}

type _ = github_com_weirlb_weir_cluster.Jury

func _(x *github_com_weirlb_weir_cluster.Jury) { var _ func() uint64 = x.Disagreements }
func _(x *github_com_weirlb_weir_cluster.Jury) {
	var _ func(t *github_com_weirlb_weir_cluster.Store, m github_com_weirlb_weir_cluster.Members, named []github_com_weirlb_weir_cluster.Key, score int, now time.Time) github_com_weirlb_weir_cluster.EvaluationResult = x.Evaluate
}
func _(x *github_com_weirlb_weir_cluster.Jury) {
	var _ func(key github_com_weirlb_weir_cluster.Key, t *github_com_weirlb_weir_cluster.Store, m github_com_weirlb_weir_cluster.Members, now time.Time) (github_com_weirlb_weir_cluster.Explanation, bool) = x.Explain
}
func _(x *github_com_weirlb_weir_cluster.Jury) {
	var _ func(t *github_com_weirlb_weir_cluster.Store, m github_com_weirlb_weir_cluster.Members, named []github_com_weirlb_weir_cluster.Key, score int, now time.Time) github_com_weirlb_weir_cluster.EvaluationResult = x.Judge
}
func _(x *github_com_weirlb_weir_cluster.Jury) {
	var _ func(pool string, o github_com_weirlb_weir_cluster.Options, backends []github_com_weirlb_weir_cluster.ProbedBackend) = x.Seat
}
func _(x *github_com_weirlb_weir_cluster.Jury) {
	var _ func(pool string, o github_com_weirlb_weir_cluster.Options, backends []github_com_weirlb_weir_cluster.ProbedBackend) = x.SetPool
}
func _(x *github_com_weirlb_weir_cluster.Jury) *github_com_weirlb_weir_cluster.HealthEvaluator {
	return x
}

type _ = github_com_weirlb_weir_cluster.Key

func _(x *github_com_weirlb_weir_cluster.Key) {
	var _ func() github_com_weirlb_weir_cluster.Kind = x.Kind
}
func _(x *github_com_weirlb_weir_cluster.Key) {
	var _ func() (service string, ok bool) = x.PrimaryService
}

type _ = github_com_weirlb_weir_cluster.KeyRing

func _(x *github_com_weirlb_weir_cluster.KeyRing) {
	var _ []github_com_weirlb_weir_cluster.EncryptionKey = x.Keys
}
func _(x *github_com_weirlb_weir_cluster.KeyRing) {
	var _ github_com_weirlb_weir_cluster.Timestamp = x.Stamp
}

type _ = github_com_weirlb_weir_cluster.KeyStatus

func _(x *github_com_weirlb_weir_cluster.KeyStatus) { var _ []string = x.Fingerprints }
func _(x *github_com_weirlb_weir_cluster.KeyStatus) { var _ []string = x.Retiring }
func _(x *github_com_weirlb_weir_cluster.KeyStatus) {
	var _ github_com_weirlb_weir_cluster.Acks = x.Acks
}

type _ = github_com_weirlb_weir_cluster.Kind

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindCertificates)-(97)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindCommand)-(111)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindConfig)-(99)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindData)-(100)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindFile)-(102)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindHealth)-(104)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindHold)-(72)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindInventory)-(105)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindKeyRing)-(107)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindLeave)-(108)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindOrder)-(111)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindPrimary)-(112)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindRing)-(107)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindStandby)-(98)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindTable)-(116)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindTickets)-(115)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.KindTraffic)-(114)]

type _ = github_com_weirlb_weir_cluster.KnownNode

func _(x *github_com_weirlb_weir_cluster.KnownNode) {
	var _ github_com_weirlb_weir_cluster.Peer = x.Peer
}
func _(x *github_com_weirlb_weir_cluster.KnownNode) { var _ uint64 = x.Boot }
func _(x *github_com_weirlb_weir_cluster.KnownNode) { var _ bool = x.Forgotten }
func _(x *github_com_weirlb_weir_cluster.KnownNode) { var _ func(entry string) bool = x.Matches }

const _ = github_com_weirlb_weir_cluster.LAN

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Late)-(1)]

type _ = github_com_weirlb_weir_cluster.LocalView

func _(x *github_com_weirlb_weir_cluster.LocalView) {
	var _ github_com_weirlb_weir_cluster.Evidence = x.Evidence
}
func _(x *github_com_weirlb_weir_cluster.LocalView) { var _ time.Duration = x.Late }
func _(x *github_com_weirlb_weir_cluster.LocalView) { var _ bool = x.Drained }
func _(x *github_com_weirlb_weir_cluster.LocalView) { var _ bool = x.Out }
func _(x *github_com_weirlb_weir_cluster.LocalView) {
	var _ func(d github_com_weirlb_weir_cluster.SelfDoubt, o github_com_weirlb_weir_cluster.Options, now time.Time) github_com_weirlb_weir_cluster.Report = x.Report
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Majority)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxAhead)-(86400000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxBoot)-(9223372036854775807)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxCells)-(16384)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxCommands)-(4096)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxData)-(8388608)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxDatagram)-(1100)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxEncryptionKeys)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxHold)-(3600000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxKey)-(384)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxMembers)-(256)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxMessage)-(16777216)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxName)-(255)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxObservers)-(256)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxOrders)-(4096)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxRecords)-(16384)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxRing)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxShare)-(10000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxSilence)-(5000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxValue)-(512)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxWeight)-(1048576)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MaxWithin)-(604800)]

type _ = github_com_weirlb_weir_cluster.Member

func _(x *github_com_weirlb_weir_cluster.Member) { var _ uint64 = x.Boot }
func _(x *github_com_weirlb_weir_cluster.Member) { var _ uint64 = x.Beat }
func _(x *github_com_weirlb_weir_cluster.Member) { var _ time.Time = x.Heard }
func _(x *github_com_weirlb_weir_cluster.Member) { var _ time.Time = x.Confirmed }
func _(x *github_com_weirlb_weir_cluster.Member) {
	var _ github_com_weirlb_weir_cluster.SelfDoubt = x.Doubt
}
func _(x *github_com_weirlb_weir_cluster.Member) { var _ bool = x.Distrust }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MemberAlive)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MemberFailed)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MemberLeft)-(1)]

type _ = github_com_weirlb_weir_cluster.MemberState

func _(x *github_com_weirlb_weir_cluster.MemberState) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_cluster.MemberView

func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ net_netip.AddrPort = x.Addr }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ bool = x.Self }
func _(x *github_com_weirlb_weir_cluster.MemberView) {
	var _ github_com_weirlb_weir_cluster.MemberState = x.State
}
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ uint64 = x.Boot }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ time.Time = x.Heard }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ time.Time = x.Confirmed }
func _(x *github_com_weirlb_weir_cluster.MemberView) {
	var _ github_com_weirlb_weir_cluster.SelfDoubt = x.Doubt
}
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ int = x.Awareness }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ time.Duration = x.RTT }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ time.Duration = x.Delay }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ bool = x.NoUDP }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ bool = x.Legacy }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ bool = x.Distrust }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ bool = x.Unsaved }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ bool = x.Unusable }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ bool = x.Configured }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ uint64 = x.Config }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ uint64 = x.Generation }
func _(x *github_com_weirlb_weir_cluster.MemberView) { var _ string = x.Inventory }

type _ = github_com_weirlb_weir_cluster.Members

func _(x *github_com_weirlb_weir_cluster.Members) {
	var _ func(b github_com_weirlb_weir_cluster.Heartbeat, have github_com_weirlb_weir_cluster.Summary, now time.Time) (fresh bool, lacks bool) = x.Hear
}
func _(x *github_com_weirlb_weir_cluster.Members) { var _ func(name string, boot uint64) bool = x.Join }
func _(x *github_com_weirlb_weir_cluster.Members) { var _ func() []string = x.Names }
func _(x *github_com_weirlb_weir_cluster.Members) {
	var _ func(b github_com_weirlb_weir_cluster.Heartbeat, have github_com_weirlb_weir_cluster.Summary, now time.Time) (fresh bool, lacks bool) = x.ReceiveHeartbeat
}

type _ = github_com_weirlb_weir_cluster.Message

func _(x *github_com_weirlb_weir_cluster.Message) { var _ string = x.From }
func _(x *github_com_weirlb_weir_cluster.Message) {
	var _ []github_com_weirlb_weir_cluster.Record = x.Cells
}
func _(x *github_com_weirlb_weir_cluster.Message) {
	var _ []github_com_weirlb_weir_cluster.Heartbeat = x.Beacons
}
func _(x *github_com_weirlb_weir_cluster.Message) {
	var _ github_com_weirlb_weir_cluster.Digest = x.Pull
}
func _(x *github_com_weirlb_weir_cluster.Message) { var _ []byte = x.Data }
func _(x *github_com_weirlb_weir_cluster.Message) { var _ []byte = x.Signal }
func _(x *github_com_weirlb_weir_cluster.Message) { var _ int = x.Skipped }
func _(x *github_com_weirlb_weir_cluster.Message) { var _ func() bool = x.Empty }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MinPacket)-(558)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MinSecret)-(16)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.MostFailed)-(2)]

func _() {
	var _ func(options github_com_weirlb_weir_cluster.NodeOptions) (*github_com_weirlb_weir_cluster.Node, error) = github_com_weirlb_weir_cluster.New
}
func _() {
	var _ func(self string, saved []github_com_weirlb_weir_cluster.OperatorOrder) *github_com_weirlb_weir_cluster.OperatorOrders = github_com_weirlb_weir_cluster.NewCommands
}
func _() {
	var _ func(self string) *github_com_weirlb_weir_cluster.HealthEvaluator = github_com_weirlb_weir_cluster.NewHealthEvaluator
}
func _() {
	var _ func(self string) *github_com_weirlb_weir_cluster.HealthEvaluator = github_com_weirlb_weir_cluster.NewJury
}
func _() {
	var _ func(self string, saved []github_com_weirlb_weir_cluster.OperatorOrder) *github_com_weirlb_weir_cluster.OperatorOrders = github_com_weirlb_weir_cluster.NewOperatorOrders
}
func _() {
	var _ func(self string, boot uint64) *github_com_weirlb_weir_cluster.Replica = github_com_weirlb_weir_cluster.NewReplica
}
func _() {
	var _ func(self string, boot uint64) *github_com_weirlb_weir_cluster.Store = github_com_weirlb_weir_cluster.NewStore
}
func _() {
	var _ func(self string, boot uint64) *github_com_weirlb_weir_cluster.Store = github_com_weirlb_weir_cluster.NewTable
}

type _ = github_com_weirlb_weir_cluster.News

func _(x *github_com_weirlb_weir_cluster.News) {
	var _ []github_com_weirlb_weir_cluster.Record = x.Cells
}
func _(x *github_com_weirlb_weir_cluster.News) {
	var _ []github_com_weirlb_weir_cluster.OperatorOrder = x.Commands
}
func _(x *github_com_weirlb_weir_cluster.News) {
	var _ []github_com_weirlb_weir_cluster.Conflict = x.Conflicts
}
func _(x *github_com_weirlb_weir_cluster.News)                                        { var _ bool = x.Members }
func _(x *github_com_weirlb_weir_cluster.News)                                        { var _ bool = x.Settled }
func _(x *github_com_weirlb_weir_cluster.News)                                        { var _ bool = x.Missed }
func _(x *github_com_weirlb_weir_cluster.News)                                        { var _ []github_com_weirlb_weir_cluster.Data = x.Data }
func _(x *github_com_weirlb_weir_cluster.News) *github_com_weirlb_weir_cluster.Update { return x }
func _() {
	var _ func(now time.Time, phase time.Duration, interval time.Duration) time.Time = github_com_weirlb_weir_cluster.NextProbe
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.NoMajority)-(0)]

type _ = github_com_weirlb_weir_cluster.Node

func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(orders []github_com_weirlb_weir_cluster.OperatorOrder) error = x.Acknowledge
}
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(c github_com_weirlb_weir_cluster.OperatorOrder) (github_com_weirlb_weir_cluster.Acks, error) = x.Acks
}
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func() net_netip.AddrPort = x.Addr }
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(orders []github_com_weirlb_weir_cluster.OperatorOrder) error = x.Adopt
}
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func(b []byte) error = x.Broadcast }
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func() error = x.Close }
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func() <-chan []byte = x.Datagrams }
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(key github_com_weirlb_weir_cluster.Key) error = x.Delete
}
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func(string, bool) error = x.Distrust }
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(d github_com_weirlb_weir_cluster.SelfDoubt) error = x.Doubt
}
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(e *github_com_weirlb_weir_cluster.HealthEvaluator, named []github_com_weirlb_weir_cluster.Key) (github_com_weirlb_weir_cluster.EvaluationResult, error) = x.EvaluateHealth
}
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(name string) (acks github_com_weirlb_weir_cluster.Acks, err error) = x.Forget
}
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(secret []byte) (string, error) = x.InstallKey
}
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(c github_com_weirlb_weir_cluster.OperatorOrder) (github_com_weirlb_weir_cluster.OperatorOrder, error) = x.Issue
}
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(e *github_com_weirlb_weir_cluster.HealthEvaluator, named []github_com_weirlb_weir_cluster.Key) (github_com_weirlb_weir_cluster.EvaluationResult, error) = x.Judge
}
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func() (github_com_weirlb_weir_cluster.KeyStatus, error) = x.Keys
}
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func(timeout time.Duration) error = x.Leave }
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func() ([]github_com_weirlb_weir_cluster.MemberView, error) = x.Members
}
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func() (map[string]byte, error) = x.Partners }
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(f func(t *github_com_weirlb_weir_cluster.Store, m github_com_weirlb_weir_cluster.Members, c *github_com_weirlb_weir_cluster.OperatorOrders)) error = x.Read
}
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func(fingerprint string) error = x.RemoveKey }
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func() (all []github_com_weirlb_weir_cluster.KnownNode, err error) = x.Roster
}
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func(to string, data []byte) error = x.Send }
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(key github_com_weirlb_weir_cluster.Key, value []byte) error = x.Set
}
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(sum uint64, generation uint64) error = x.SetConfig
}
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func() <-chan struct{} = x.Settled }
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func(signal []byte) error = x.Signal }
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func() (github_com_weirlb_weir_cluster.Stats, error) = x.Stats
}
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func() (github_com_weirlb_weir_cluster.StorageKeys, error) = x.StorageKeys
}
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func(version byte) error = x.Understand }
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func() map[string]string = x.Unjoined }
func _(x *github_com_weirlb_weir_cluster.Node) { var _ func(fingerprint string) error = x.UseKey }
func _(x *github_com_weirlb_weir_cluster.Node) {
	var _ func(crashed func(name string)) = x.WatchCrashes
}

type _ = github_com_weirlb_weir_cluster.NodeOptions

func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ net_netip.AddrPort = x.Bind }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ net_netip.AddrPort = x.Advertise }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ [][]byte = x.Keys }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ []string = x.Join }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) {
	var _ func(ctx context.Context, name string) ([]net_netip.AddrPort, error) = x.Resolve
}
func _(x *github_com_weirlb_weir_cluster.NodeOptions) {
	var _ github_com_weirlb_weir_cluster.Profile = x.Profile
}
func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ string = x.StateFile }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) {
	var _ func(github_com_weirlb_weir_cluster.Update) = x.Watch
}
func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ bool = x.ManualAcks }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) {
	var _ func(from string, signal []byte) = x.Receive
}
func _(x *github_com_weirlb_weir_cluster.NodeOptions) { var _ *log_slog.Logger = x.Log }
func _(x *github_com_weirlb_weir_cluster.NodeOptions) {
	var _ github_com_hashicorp_memberlist.NodeAwareTransport = x.Transport
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.NotConverged)-(3)]

type _ = github_com_weirlb_weir_cluster.Observations

func _(x *github_com_weirlb_weir_cluster.Observations) {
	var _ github_com_weirlb_weir_cluster.State = x.Probe
}
func _(x *github_com_weirlb_weir_cluster.Observations) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_cluster.Observations) { var _ time.Time = x.Probed }
func _(x *github_com_weirlb_weir_cluster.Observations) { var _ bool = x.ProbeFailed }
func _(x *github_com_weirlb_weir_cluster.Observations) { var _ int = x.Streak }
func _(x *github_com_weirlb_weir_cluster.Observations) { var _ int = x.Failures }
func _(x *github_com_weirlb_weir_cluster.Observations) { var _ time.Time = x.Failed }
func _(x *github_com_weirlb_weir_cluster.Observations) { var _ time.Time = x.Served }
func _(x *github_com_weirlb_weir_cluster.Observations) {
	var _ func(d github_com_weirlb_weir_cluster.SelfDoubt, o github_com_weirlb_weir_cluster.Options, now time.Time) github_com_weirlb_weir_cluster.Report = x.Report
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.OffLife)-(2592000000000000)]

type _ = github_com_weirlb_weir_cluster.OperatorOrder

func _(x *github_com_weirlb_weir_cluster.OperatorOrder) {
	var _ github_com_weirlb_weir_cluster.Target = x.Target
}
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) {
	var _ github_com_weirlb_weir_cluster.OrderKind = x.Aspect
}
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) { var _ bool = x.On }
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) { var _ int = x.Value }
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) { var _ string = x.By }
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) {
	var _ github_com_weirlb_weir_cluster.Timestamp = x.Stamp
}
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) { var _ int = x.Share }
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) { var _ int = x.Within }
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) { var _ int64 = x.Over }
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) {
	var _ func() (github_com_weirlb_weir_cluster.Key, []byte) = x.Cell
}
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) {
	var _ func(now time.Time) time.Time = x.Given
}
func _(x *github_com_weirlb_weir_cluster.OperatorOrder) {
	var _ func() (github_com_weirlb_weir_cluster.Key, []byte) = x.Record
}

type _ = github_com_weirlb_weir_cluster.OperatorOrders

func _(x *github_com_weirlb_weir_cluster.OperatorOrders) {
	var _ func(records []github_com_weirlb_weir_cluster.Record, now time.Time) ([]github_com_weirlb_weir_cluster.OperatorOrder, error) = x.Absorb
}
func _(x *github_com_weirlb_weir_cluster.OperatorOrders) {
	var _ func() []github_com_weirlb_weir_cluster.OperatorOrder = x.All
}
func _(x *github_com_weirlb_weir_cluster.OperatorOrders) {
	var _ func(n github_com_weirlb_weir_cluster.OperatorOrder, now time.Time) (github_com_weirlb_weir_cluster.OperatorOrder, error) = x.Issue
}
func _(x *github_com_weirlb_weir_cluster.OperatorOrders) {
	var _ func(service string, backend net_netip.AddrPort) github_com_weirlb_weir_cluster.BackendOverride = x.Order
}
func _(x *github_com_weirlb_weir_cluster.OperatorOrders) {
	var _ func(now time.Time) []github_com_weirlb_weir_cluster.Key = x.Sweep
}

type _ = github_com_weirlb_weir_cluster.Opinion

func _(x *github_com_weirlb_weir_cluster.Opinion) {
	var _ github_com_weirlb_weir_cluster.Decision = x.Verdict
}
func _(x *github_com_weirlb_weir_cluster.Opinion) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_cluster.Opinion) { var _ []string = x.Votes }
func _(x *github_com_weirlb_weir_cluster.Opinion) {
	var _ github_com_weirlb_weir_cluster.ProbeAssignment = x.Duty
}
func _(x *github_com_weirlb_weir_cluster.Opinion) { var _ []string = x.Probers }
func _(x *github_com_weirlb_weir_cluster.Opinion) *github_com_weirlb_weir_cluster.Explanation {
	return x
}

type _ = github_com_weirlb_weir_cluster.Options

func _(x *github_com_weirlb_weir_cluster.Options) { var _ time.Duration = x.Interval }
func _(x *github_com_weirlb_weir_cluster.Options) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_cluster.Options) { var _ int = x.Failures }
func _(x *github_com_weirlb_weir_cluster.Options) { var _ int = x.Looks }
func _(x *github_com_weirlb_weir_cluster.Options) { var _ int = x.PanicThreshold }
func _(x *github_com_weirlb_weir_cluster.Options) { var _ time.Duration = x.Hold }
func _(x *github_com_weirlb_weir_cluster.Options) { var _ time.Duration = x.MaxHold }
func _(x *github_com_weirlb_weir_cluster.Options) { var _ time.Duration = x.Calm }

type _ = github_com_weirlb_weir_cluster.Order

func _(x *github_com_weirlb_weir_cluster.Order) { var _ bool = x.Drained }
func _(x *github_com_weirlb_weir_cluster.Order) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_cluster.Order) { var _ int = x.Share }
func _(x *github_com_weirlb_weir_cluster.Order) { var _ bool = x.Weighed }
func _(x *github_com_weirlb_weir_cluster.Order) {
	var _ []github_com_weirlb_weir_cluster.OperatorOrder = x.By
}
func _(x *github_com_weirlb_weir_cluster.Order) *github_com_weirlb_weir_cluster.BackendOverride {
	return x
}

type _ = github_com_weirlb_weir_cluster.OrderKind

func _(x *github_com_weirlb_weir_cluster.OrderKind) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_cluster.Outgoing

func _(x *github_com_weirlb_weir_cluster.Outgoing) {
	var _ github_com_weirlb_weir_cluster.Path = x.Path
}
func _(x *github_com_weirlb_weir_cluster.Outgoing) { var _ string = x.To }
func _(x *github_com_weirlb_weir_cluster.Outgoing) {
	var _ github_com_weirlb_weir_cluster.Message = x.Message
}
func _(x *github_com_weirlb_weir_cluster.Outgoing) { var _ func() bool = x.Empty }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Overruled)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.OwnFailure)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.OwnSuccess)-(3)]

func _() {
	var _ func(m github_com_weirlb_weir_cluster.Message, limit int) (packets [][]byte, large []github_com_weirlb_weir_cluster.Record) = github_com_weirlb_weir_cluster.Pack
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.PanicSpared)-(5)]

func _() {
	var _ func(key github_com_weirlb_weir_cluster.Key, value []byte) (github_com_weirlb_weir_cluster.OperatorOrder, error) = github_com_weirlb_weir_cluster.ParseCommand
}
func _() {
	var _ func(key github_com_weirlb_weir_cluster.Key, value []byte) (github_com_weirlb_weir_cluster.Hold, error) = github_com_weirlb_weir_cluster.ParseHold
}
func _() {
	var _ func(key github_com_weirlb_weir_cluster.Key, value []byte) (github_com_weirlb_weir_cluster.OperatorOrder, error) = github_com_weirlb_weir_cluster.ParseOperatorOrder
}
func _() {
	var _ func(b []byte) (github_com_weirlb_weir_cluster.Report, error) = github_com_weirlb_weir_cluster.ParseReport
}
func _() { var _ func(weighted string, service string) string = github_com_weirlb_weir_cluster.PartOf }

type _ = github_com_weirlb_weir_cluster.Path
type _ = github_com_weirlb_weir_cluster.Peer

func _(x *github_com_weirlb_weir_cluster.Peer) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_cluster.Peer) { var _ net_netip.AddrPort = x.Addr }
func _(x *github_com_weirlb_weir_cluster.Peer) { var _ int64 = x.Seen }
func _() {
	var _ func(id github_com_weirlb_weir_cluster.BackendID, rank int, k int, interval time.Duration) time.Duration = github_com_weirlb_weir_cluster.Phase
}

type _ = github_com_weirlb_weir_cluster.Pool

func _(x *github_com_weirlb_weir_cluster.Pool) { var _ int = x.Usable }
func _(x *github_com_weirlb_weir_cluster.Pool) { var _ int = x.Total }
func _() {
	var _ func(service string) github_com_weirlb_weir_cluster.Key = github_com_weirlb_weir_cluster.PrimaryKey
}

type _ = github_com_weirlb_weir_cluster.ProbeAssignment

func _(x *github_com_weirlb_weir_cluster.ProbeAssignment) { var _ bool = x.On }
func _(x *github_com_weirlb_weir_cluster.ProbeAssignment) { var _ int = x.Rank }
func _(x *github_com_weirlb_weir_cluster.ProbeAssignment) { var _ int = x.Of }

type _ = github_com_weirlb_weir_cluster.ProbedBackend

func _(x *github_com_weirlb_weir_cluster.ProbedBackend) {
	var _ github_com_weirlb_weir_cluster.BackendID = x.ID
}
func _(x *github_com_weirlb_weir_cluster.ProbedBackend) { var _ uint64 = x.Spec }
func _(x *github_com_weirlb_weir_cluster.ProbedBackend) {
	var _ github_com_weirlb_weir_cluster.State = x.State
}
func _(x *github_com_weirlb_weir_cluster.ProbedBackend) {
	var _ func() github_com_weirlb_weir_cluster.LocalView = x.Look
}
func _(x *github_com_weirlb_weir_cluster.ProbedBackend) { var _ bool = x.Alone }
func _(x *github_com_weirlb_weir_cluster.ProbedBackend) { var _ bool = x.Notifies }
func _(x *github_com_weirlb_weir_cluster.ProbedBackend) {
	var _ github_com_weirlb_weir_cluster.Decision = x.Last
}
func _(x *github_com_weirlb_weir_cluster.ProbedBackend) { var _ bool = x.Reset }
func _() {
	var _ func(id github_com_weirlb_weir_cluster.BackendID, members []string, k int) []string = github_com_weirlb_weir_cluster.Probers
}

type _ = github_com_weirlb_weir_cluster.Profile
type _ = github_com_weirlb_weir_cluster.Received

func _(x *github_com_weirlb_weir_cluster.Received) { var _ uint64 = x.Messages }
func _(x *github_com_weirlb_weir_cluster.Received) { var _ uint64 = x.Cells }
func _(x *github_com_weirlb_weir_cluster.Received) { var _ uint64 = x.Beacons }
func _(x *github_com_weirlb_weir_cluster.Received) { var _ uint64 = x.Pulls }
func _(x *github_com_weirlb_weir_cluster.Received) { var _ uint64 = x.Packets }
func _(x *github_com_weirlb_weir_cluster.Received) { var _ uint64 = x.PacketBytes }
func _(x *github_com_weirlb_weir_cluster.Received) { var _ uint64 = x.Streams }
func _(x *github_com_weirlb_weir_cluster.Received) { var _ uint64 = x.StreamBytes }

type _ = github_com_weirlb_weir_cluster.Record

func _(x *github_com_weirlb_weir_cluster.Record) { var _ github_com_weirlb_weir_cluster.Key = x.Key }
func _(x *github_com_weirlb_weir_cluster.Record) { var _ string = x.Observer }
func _(x *github_com_weirlb_weir_cluster.Record) {
	var _ github_com_weirlb_weir_cluster.Version = x.Version
}
func _(x *github_com_weirlb_weir_cluster.Record) { var _ []byte = x.Value }
func _(x *github_com_weirlb_weir_cluster.Record) { var _ bool = x.Gone }
func _(x *github_com_weirlb_weir_cluster.Record) {
	var _ func(w github_com_weirlb_weir_cluster.Version) int = x.Compare
}

type _ = github_com_weirlb_weir_cluster.Refused

func _(x *github_com_weirlb_weir_cluster.Refused) { var _ uint64 = x.WrongKey }
func _(x *github_com_weirlb_weir_cluster.Refused) { var _ uint64 = x.WrongLabel }
func _(x *github_com_weirlb_weir_cluster.Refused) { var _ uint64 = x.Malformed }
func _(x *github_com_weirlb_weir_cluster.Refused) { var _ uint64 = x.Unknown }
func _(x *github_com_weirlb_weir_cluster.Refused) { var _ uint64 = x.Orders }
func _(x *github_com_weirlb_weir_cluster.Refused) { var _ uint64 = x.Nodes }

type _ = github_com_weirlb_weir_cluster.Replica

func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func(key github_com_weirlb_weir_cluster.Key, now time.Time) = x.Delete
}
func _(x *github_com_weirlb_weir_cluster.Replica) { var _ func(string, bool) = x.Distrust }
func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func(d github_com_weirlb_weir_cluster.SelfDoubt) = x.Doubt
}
func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func(name string, boot uint64) []github_com_weirlb_weir_cluster.Outgoing = x.Join
}
func _(x *github_com_weirlb_weir_cluster.Replica) { var _ func(name string, now time.Time) = x.Leave }
func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func() github_com_weirlb_weir_cluster.Members = x.Members
}
func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func(m github_com_weirlb_weir_cluster.Message, now time.Time) (fresh []github_com_weirlb_weir_cluster.Record, out []github_com_weirlb_weir_cluster.Outgoing) = x.Receive
}
func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func(key github_com_weirlb_weir_cluster.Key, value []byte, now time.Time) error = x.Set
}
func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func() github_com_weirlb_weir_cluster.Message = x.State
}
func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func() *github_com_weirlb_weir_cluster.Store = x.Store
}
func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func() *github_com_weirlb_weir_cluster.Store = x.Table
}
func _(x *github_com_weirlb_weir_cluster.Replica) {
	var _ func(now time.Time) []github_com_weirlb_weir_cluster.Outgoing = x.Tick
}

type _ = github_com_weirlb_weir_cluster.Report

func _(x *github_com_weirlb_weir_cluster.Report) {
	var _ github_com_weirlb_weir_cluster.State = x.State
}
func _(x *github_com_weirlb_weir_cluster.Report) { var _ time.Duration = x.For }
func _(x *github_com_weirlb_weir_cluster.Report) { var _ time.Duration = x.Age }
func _(x *github_com_weirlb_weir_cluster.Report) { var _ int = x.Streak }
func _(x *github_com_weirlb_weir_cluster.Report) { var _ int = x.Failures }
func _(x *github_com_weirlb_weir_cluster.Report) {
	var _ github_com_weirlb_weir_cluster.SelfDoubt = x.Doubt
}
func _(x *github_com_weirlb_weir_cluster.Report) { var _ func(b []byte) []byte = x.Append }
func _(x *github_com_weirlb_weir_cluster.Report) {
	var _ func(old github_com_weirlb_weir_cluster.Report) bool = x.Differs
}

type _ = github_com_weirlb_weir_cluster.ReportChange

func _(x *github_com_weirlb_weir_cluster.ReportChange) {
	var _ github_com_weirlb_weir_cluster.Key = x.Key
}
func _(x *github_com_weirlb_weir_cluster.ReportChange) { var _ bool = x.Gone }
func _(x *github_com_weirlb_weir_cluster.ReportChange) {
	var _ github_com_weirlb_weir_cluster.Report = x.Report
}
func _(x *github_com_weirlb_weir_cluster.ReportChange) { var _ func(b []byte) []byte = x.Append }
func _(x *github_com_weirlb_weir_cluster.ReportChange) {
	var _ func(old github_com_weirlb_weir_cluster.Report) bool = x.Differs
}

type _ = github_com_weirlb_weir_cluster.Ring

func _(x *github_com_weirlb_weir_cluster.Ring) {
	var _ []github_com_weirlb_weir_cluster.EncryptionKey = x.Keys
}
func _(x *github_com_weirlb_weir_cluster.Ring) {
	var _ github_com_weirlb_weir_cluster.Timestamp = x.Stamp
}
func _(x *github_com_weirlb_weir_cluster.Ring) *github_com_weirlb_weir_cluster.KeyRing { return x }

type _ = github_com_weirlb_weir_cluster.RingKey

func _(x *github_com_weirlb_weir_cluster.RingKey) { var _ func() string = x.Fingerprint }
func _(x *github_com_weirlb_weir_cluster.RingKey) *github_com_weirlb_weir_cluster.EncryptionKey {
	return x
}

type _ = github_com_weirlb_weir_cluster.Ruling

func _(x *github_com_weirlb_weir_cluster.Ruling) { var _ github_com_weirlb_weir_cluster.Key = x.Key }
func _(x *github_com_weirlb_weir_cluster.Ruling) {
	var _ github_com_weirlb_weir_cluster.Decision = x.Verdict
}
func _(x *github_com_weirlb_weir_cluster.Ruling) { var _ github_com_weirlb_weir_cluster.State = x.Was }
func _(x *github_com_weirlb_weir_cluster.Ruling) {
	var _ github_com_weirlb_weir_cluster.ProbeAssignment = x.Duty
}
func _(x *github_com_weirlb_weir_cluster.Ruling) { var _ bool = x.Look }
func _(x *github_com_weirlb_weir_cluster.Ruling) *github_com_weirlb_weir_cluster.DecisionChange {
	return x
}

type _ = github_com_weirlb_weir_cluster.Saved

func _(x *github_com_weirlb_weir_cluster.Saved) { var _ uint64 = x.Boot }
func _(x *github_com_weirlb_weir_cluster.Saved) {
	var _ []github_com_weirlb_weir_cluster.OperatorOrder = x.Commands
}
func _(x *github_com_weirlb_weir_cluster.Saved) {
	var _ []github_com_weirlb_weir_cluster.Peer = x.Peers
}
func _(x *github_com_weirlb_weir_cluster.Saved) {
	var _ github_com_weirlb_weir_cluster.KeyRing = x.Ring
}
func _(x *github_com_weirlb_weir_cluster.Saved) { var _ string = x.RingFrom }
func _(x *github_com_weirlb_weir_cluster.Saved) { var _ string = x.PeersFrom }
func _(x *github_com_weirlb_weir_cluster.Saved) {
	var _ []github_com_weirlb_weir_cluster.Peer = x.FormerPeers
}
func _(x *github_com_weirlb_weir_cluster.Saved) {
	var _ []github_com_weirlb_weir_cluster.KnownNode = x.Roster
}
func _(x *github_com_weirlb_weir_cluster.Saved) { var _ func() ([]byte, error) = x.Encode }

type _ = github_com_weirlb_weir_cluster.SelfCheck

func _(x *github_com_weirlb_weir_cluster.SelfCheck) {
	var _ func(in github_com_weirlb_weir_cluster.SelfCheckInput, interval time.Duration, now time.Time) github_com_weirlb_weir_cluster.SelfDoubt = x.Assess
}

type _ = github_com_weirlb_weir_cluster.SelfCheckInput

func _(x *github_com_weirlb_weir_cluster.SelfCheckInput) { var _ time.Duration = x.Late }
func _(x *github_com_weirlb_weir_cluster.SelfCheckInput) { var _ int = x.Targets }
func _(x *github_com_weirlb_weir_cluster.SelfCheckInput) { var _ int = x.Failing }
func _(x *github_com_weirlb_weir_cluster.SelfCheckInput) { var _ int = x.Fallen }
func _(x *github_com_weirlb_weir_cluster.SelfCheckInput) { var _ int = x.Score }
func _(x *github_com_weirlb_weir_cluster.SelfCheckInput) { var _ bool = x.Settling }

type _ = github_com_weirlb_weir_cluster.SelfDoubt

func _(x *github_com_weirlb_weir_cluster.SelfDoubt) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_cluster.Sent

func _(x *github_com_weirlb_weir_cluster.Sent) { var _ uint64 = x.Gossiped }
func _(x *github_com_weirlb_weir_cluster.Sent) { var _ uint64 = x.Direct }
func _(x *github_com_weirlb_weir_cluster.Sent) { var _ uint64 = x.Streamed }
func _(x *github_com_weirlb_weir_cluster.Sent) { var _ uint64 = x.Packets }
func _(x *github_com_weirlb_weir_cluster.Sent) { var _ uint64 = x.PacketBytes }
func _(x *github_com_weirlb_weir_cluster.Sent) { var _ uint64 = x.Streams }
func _(x *github_com_weirlb_weir_cluster.Sent) { var _ uint64 = x.StreamBytes }

type _ = github_com_weirlb_weir_cluster.Sight

func _(x *github_com_weirlb_weir_cluster.Sight) {
	var _ github_com_weirlb_weir_cluster.Evidence = x.Evidence
}
func _(x *github_com_weirlb_weir_cluster.Sight) { var _ time.Duration = x.Late }
func _(x *github_com_weirlb_weir_cluster.Sight) { var _ bool = x.Drained }
func _(x *github_com_weirlb_weir_cluster.Sight) { var _ bool = x.Out }
func _(x *github_com_weirlb_weir_cluster.Sight) {
	var _ func(d github_com_weirlb_weir_cluster.SelfDoubt, o github_com_weirlb_weir_cluster.Options, now time.Time) github_com_weirlb_weir_cluster.Report = x.Report
}
func _(x *github_com_weirlb_weir_cluster.Sight) *github_com_weirlb_weir_cluster.LocalView { return x }
func _()                                                                                  { var _ func(definition string) uint64 = github_com_weirlb_weir_cluster.SpecOf }

type _ = github_com_weirlb_weir_cluster.Stamp

func _(x *github_com_weirlb_weir_cluster.Stamp) { var _ int64 = x.Wall }
func _(x *github_com_weirlb_weir_cluster.Stamp) { var _ uint32 = x.Count }
func _(x *github_com_weirlb_weir_cluster.Stamp) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_cluster.Stamp) {
	var _ func(t github_com_weirlb_weir_cluster.Timestamp) int = x.Compare
}
func _(x *github_com_weirlb_weir_cluster.Stamp)                                           { var _ func() time.Time = x.Time }
func _(x *github_com_weirlb_weir_cluster.Stamp) *github_com_weirlb_weir_cluster.Timestamp { return x }

type _ = github_com_weirlb_weir_cluster.State

func _(x *github_com_weirlb_weir_cluster.State) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_cluster.Statement

func _(x *github_com_weirlb_weir_cluster.Statement) { var _ github_com_weirlb_weir_cluster.Key = x.Key }
func _(x *github_com_weirlb_weir_cluster.Statement) { var _ bool = x.Gone }
func _(x *github_com_weirlb_weir_cluster.Statement) {
	var _ github_com_weirlb_weir_cluster.Report = x.Report
}
func _(x *github_com_weirlb_weir_cluster.Statement) { var _ func(b []byte) []byte = x.Append }
func _(x *github_com_weirlb_weir_cluster.Statement) {
	var _ func(old github_com_weirlb_weir_cluster.Report) bool = x.Differs
}
func _(x *github_com_weirlb_weir_cluster.Statement) *github_com_weirlb_weir_cluster.ReportChange {
	return x
}

type _ = github_com_weirlb_weir_cluster.Stats

func _(x *github_com_weirlb_weir_cluster.Stats) { var _ int = x.Members }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ int = x.Awareness }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ bool = x.Settled }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ bool = x.Encrypted }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ int = x.Cells }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ int = x.Commands }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ int = x.GossipQueue }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ time.Duration = x.GossipAge }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ time.Duration = x.InboxWait }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ github_com_weirlb_weir_cluster.Sent = x.Sent }
func _(x *github_com_weirlb_weir_cluster.Stats) {
	var _ github_com_weirlb_weir_cluster.Received = x.Received
}
func _(x *github_com_weirlb_weir_cluster.Stats) {
	var _ github_com_weirlb_weir_cluster.Dropped = x.Dropped
}
func _(x *github_com_weirlb_weir_cluster.Stats) {
	var _ github_com_weirlb_weir_cluster.Refused = x.Refused
}
func _(x *github_com_weirlb_weir_cluster.Stats) {
	var _ []github_com_weirlb_weir_cluster.Conflict = x.Conflicts
}
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ uint64 = x.Saves }
func _(x *github_com_weirlb_weir_cluster.Stats) { var _ uint64 = x.SavesFailed }

type _ = github_com_weirlb_weir_cluster.StorageKeys

func _(x *github_com_weirlb_weir_cluster.StorageKeys) { var _ func() string = x.ID }
func _(x *github_com_weirlb_weir_cluster.StorageKeys) {
	var _ func(sealed []byte) (text []byte, current bool, err error) = x.Open
}
func _(x *github_com_weirlb_weir_cluster.StorageKeys) {
	var _ func(text []byte) ([]byte, error) = x.Seal
}

type _ = github_com_weirlb_weir_cluster.Store

func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(c github_com_weirlb_weir_cluster.OperatorOrder, m github_com_weirlb_weir_cluster.Members) github_com_weirlb_weir_cluster.Acks = x.Acks
}
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(observer string) iter.Seq[github_com_weirlb_weir_cluster.Record] = x.All
}
func _(x *github_com_weirlb_weir_cluster.Store) { var _ func(observer string, boot uint64) = x.Begin }
func _(x *github_com_weirlb_weir_cluster.Store) { var _ func() uint64 = x.Boot }
func _(x *github_com_weirlb_weir_cluster.Store) { var _ func() bool = x.Compact }
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(key github_com_weirlb_weir_cluster.Key, now time.Time) bool = x.Delete
}
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(observers []string) github_com_weirlb_weir_cluster.Digest = x.Digest
}
func _(x *github_com_weirlb_weir_cluster.Store) { var _ func(observer string) = x.Forget }
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(observer string, key github_com_weirlb_weir_cluster.Key) (github_com_weirlb_weir_cluster.Record, bool) = x.Get
}
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(key github_com_weirlb_weir_cluster.Key, m github_com_weirlb_weir_cluster.Members) []github_com_weirlb_weir_cluster.Group = x.Groups
}
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(service string, m github_com_weirlb_weir_cluster.Members) map[string]github_com_weirlb_weir_cluster.Hold = x.Holds
}
func _(x *github_com_weirlb_weir_cluster.Store) { var _ func(observer string) int = x.Len }
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(records []github_com_weirlb_weir_cluster.Record, now time.Time) []github_com_weirlb_weir_cluster.Record = x.Merge
}
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(d github_com_weirlb_weir_cluster.Digest) []github_com_weirlb_weir_cluster.Record = x.Missing
}
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(key github_com_weirlb_weir_cluster.Key, m github_com_weirlb_weir_cluster.Members) []string = x.OtherProbes
}
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(s github_com_weirlb_weir_cluster.Summary) bool = x.Refute
}
func _(x *github_com_weirlb_weir_cluster.Store) { var _ func() string = x.Self }
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(key github_com_weirlb_weir_cluster.Key, value []byte, now time.Time) (bool, error) = x.Set
}
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(observer string) github_com_weirlb_weir_cluster.Summary = x.Summary
}
func _(x *github_com_weirlb_weir_cluster.Store) {
	var _ func(key github_com_weirlb_weir_cluster.Key) []github_com_weirlb_weir_cluster.Vote = x.Votes
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Stream)-(2)]

type _ = github_com_weirlb_weir_cluster.Subject

func _(x *github_com_weirlb_weir_cluster.Subject) {
	var _ github_com_weirlb_weir_cluster.BackendID = x.ID
}
func _(x *github_com_weirlb_weir_cluster.Subject) { var _ uint64 = x.Spec }
func _(x *github_com_weirlb_weir_cluster.Subject) {
	var _ github_com_weirlb_weir_cluster.State = x.State
}
func _(x *github_com_weirlb_weir_cluster.Subject) {
	var _ func() github_com_weirlb_weir_cluster.LocalView = x.Look
}
func _(x *github_com_weirlb_weir_cluster.Subject) { var _ bool = x.Alone }
func _(x *github_com_weirlb_weir_cluster.Subject) { var _ bool = x.Notifies }
func _(x *github_com_weirlb_weir_cluster.Subject) {
	var _ github_com_weirlb_weir_cluster.Decision = x.Last
}
func _(x *github_com_weirlb_weir_cluster.Subject) { var _ bool = x.Reset }
func _(x *github_com_weirlb_weir_cluster.Subject) *github_com_weirlb_weir_cluster.ProbedBackend {
	return x
}

type _ = github_com_weirlb_weir_cluster.Summary

func _(x *github_com_weirlb_weir_cluster.Summary) { var _ string = x.Observer }
func _(x *github_com_weirlb_weir_cluster.Summary) { var _ uint64 = x.Boot }
func _(x *github_com_weirlb_weir_cluster.Summary) { var _ uint64 = x.Seq }
func _(x *github_com_weirlb_weir_cluster.Summary) { var _ uint64 = x.Hash }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Sure)-(0)]

type _ = github_com_weirlb_weir_cluster.Table

func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(c github_com_weirlb_weir_cluster.OperatorOrder, m github_com_weirlb_weir_cluster.Members) github_com_weirlb_weir_cluster.Acks = x.Acks
}
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(observer string) iter.Seq[github_com_weirlb_weir_cluster.Record] = x.All
}
func _(x *github_com_weirlb_weir_cluster.Table) { var _ func(observer string, boot uint64) = x.Begin }
func _(x *github_com_weirlb_weir_cluster.Table) { var _ func() uint64 = x.Boot }
func _(x *github_com_weirlb_weir_cluster.Table) { var _ func() bool = x.Compact }
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(key github_com_weirlb_weir_cluster.Key, now time.Time) bool = x.Delete
}
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(observers []string) github_com_weirlb_weir_cluster.Digest = x.Digest
}
func _(x *github_com_weirlb_weir_cluster.Table) { var _ func(observer string) = x.Forget }
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(observer string, key github_com_weirlb_weir_cluster.Key) (github_com_weirlb_weir_cluster.Record, bool) = x.Get
}
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(key github_com_weirlb_weir_cluster.Key, m github_com_weirlb_weir_cluster.Members) []github_com_weirlb_weir_cluster.Group = x.Groups
}
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(service string, m github_com_weirlb_weir_cluster.Members) map[string]github_com_weirlb_weir_cluster.Hold = x.Holds
}
func _(x *github_com_weirlb_weir_cluster.Table) { var _ func(observer string) int = x.Len }
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(records []github_com_weirlb_weir_cluster.Record, now time.Time) []github_com_weirlb_weir_cluster.Record = x.Merge
}
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(d github_com_weirlb_weir_cluster.Digest) []github_com_weirlb_weir_cluster.Record = x.Missing
}
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(key github_com_weirlb_weir_cluster.Key, m github_com_weirlb_weir_cluster.Members) []string = x.OtherProbes
}
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(s github_com_weirlb_weir_cluster.Summary) bool = x.Refute
}
func _(x *github_com_weirlb_weir_cluster.Table) { var _ func() string = x.Self }
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(key github_com_weirlb_weir_cluster.Key, value []byte, now time.Time) (bool, error) = x.Set
}
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(observer string) github_com_weirlb_weir_cluster.Summary = x.Summary
}
func _(x *github_com_weirlb_weir_cluster.Table) {
	var _ func(key github_com_weirlb_weir_cluster.Key) []github_com_weirlb_weir_cluster.Vote = x.Votes
}
func _(x *github_com_weirlb_weir_cluster.Table) *github_com_weirlb_weir_cluster.Store { return x }
func _() {
	var _ func(service string) github_com_weirlb_weir_cluster.Key = github_com_weirlb_weir_cluster.TableKey
}

type _ = github_com_weirlb_weir_cluster.Target

func _(x *github_com_weirlb_weir_cluster.Target) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_cluster.Target) { var _ net_netip.AddrPort = x.Backend }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.TickInterval)-(100000000)]

type _ = github_com_weirlb_weir_cluster.Timestamp

func _(x *github_com_weirlb_weir_cluster.Timestamp) { var _ int64 = x.Wall }
func _(x *github_com_weirlb_weir_cluster.Timestamp) { var _ uint32 = x.Count }
func _(x *github_com_weirlb_weir_cluster.Timestamp) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_cluster.Timestamp) {
	var _ func(t github_com_weirlb_weir_cluster.Timestamp) int = x.Compare
}
func _(x *github_com_weirlb_weir_cluster.Timestamp) { var _ func() time.Time = x.Time }

type _ = github_com_weirlb_weir_cluster.Trust

func _(x *github_com_weirlb_weir_cluster.Trust) {
	var _ func(github_com_weirlb_weir_cluster.Observations, []github_com_weirlb_weir_cluster.Vote, github_com_weirlb_weir_cluster.Members, github_com_weirlb_weir_cluster.Options, time.Time) (wrong int) = x.Compare
}
func _(x *github_com_weirlb_weir_cluster.Trust) { var _ func(string) = x.Forget }
func _(x *github_com_weirlb_weir_cluster.Trust) {
	var _ func(string, time.Time) (percent int, distrust bool) = x.Wrong
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.TwoWitnesses)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Undecided)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Unhealthy)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Unknown)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Up)-(1)]

type _ = github_com_weirlb_weir_cluster.Update

func _(x *github_com_weirlb_weir_cluster.Update) {
	var _ []github_com_weirlb_weir_cluster.Record = x.Cells
}
func _(x *github_com_weirlb_weir_cluster.Update) {
	var _ []github_com_weirlb_weir_cluster.OperatorOrder = x.Commands
}
func _(x *github_com_weirlb_weir_cluster.Update) {
	var _ []github_com_weirlb_weir_cluster.Conflict = x.Conflicts
}
func _(x *github_com_weirlb_weir_cluster.Update) { var _ bool = x.Members }
func _(x *github_com_weirlb_weir_cluster.Update) { var _ bool = x.Settled }
func _(x *github_com_weirlb_weir_cluster.Update) { var _ bool = x.Missed }
func _(x *github_com_weirlb_weir_cluster.Update) {
	var _ []github_com_weirlb_weir_cluster.Data = x.Data
}

type _ = github_com_weirlb_weir_cluster.Verdict

func _(x *github_com_weirlb_weir_cluster.Verdict) {
	var _ github_com_weirlb_weir_cluster.State = x.State
}
func _(x *github_com_weirlb_weir_cluster.Verdict) {
	var _ github_com_weirlb_weir_cluster.Cause = x.Cause
}
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ bool = x.Drained }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ bool = x.Verify }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ time.Time = x.Looked }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ int = x.Up }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ int = x.Down }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ int = x.Falls }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ time.Time = x.Until }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ bool = x.Remote }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ int = x.Quorum }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ func(now time.Time) string = x.Reason }
func _(x *github_com_weirlb_weir_cluster.Verdict)                                          { var _ func() bool = x.Serves }
func _(x *github_com_weirlb_weir_cluster.Verdict) *github_com_weirlb_weir_cluster.Decision { return x }

type _ = github_com_weirlb_weir_cluster.Version

func _(x *github_com_weirlb_weir_cluster.Version) { var _ uint64 = x.Boot }
func _(x *github_com_weirlb_weir_cluster.Version) { var _ uint64 = x.Seq }
func _(x *github_com_weirlb_weir_cluster.Version) {
	var _ func(w github_com_weirlb_weir_cluster.Version) int = x.Compare
}

type _ = github_com_weirlb_weir_cluster.Vote

func _(x *github_com_weirlb_weir_cluster.Vote) { var _ string = x.Observer }
func _(x *github_com_weirlb_weir_cluster.Vote) { var _ uint64 = x.Boot }
func _(x *github_com_weirlb_weir_cluster.Vote) { var _ time.Time = x.At }
func _(x *github_com_weirlb_weir_cluster.Vote) {
	var _ github_com_weirlb_weir_cluster.Report = x.Report
}
func _(x *github_com_weirlb_weir_cluster.Vote) { var _ func(b []byte) []byte = x.Append }
func _(x *github_com_weirlb_weir_cluster.Vote) {
	var _ func(old github_com_weirlb_weir_cluster.Report) bool = x.Differs
}

const _ = github_com_weirlb_weir_cluster.WAN

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_cluster.Weight)-(119)]

type _ = github_com_weirlb_weir_config.ACME

func _(x *github_com_weirlb_weir_config.ACME) { var _ string = x.Email }
func _(x *github_com_weirlb_weir_config.ACME) { var _ string = x.CAServer }
func _(x *github_com_weirlb_weir_config.ACME) { var _ string = x.Storage }
func _(x *github_com_weirlb_weir_config.ACME) { var _ string = x.KeyType }
func _(x *github_com_weirlb_weir_config.ACME) { var _ string = x.Profile }
func _(x *github_com_weirlb_weir_config.ACME) { var _ string = x.PreferredChain }
func _(x *github_com_weirlb_weir_config.ACME) { var _ *github_com_weirlb_weir_config.EAB = x.EAB }
func _(x *github_com_weirlb_weir_config.ACME) { var _ int = x.CertificatesDuration }
func _(x *github_com_weirlb_weir_config.ACME) { var _ []string = x.EmailAddresses }
func _(x *github_com_weirlb_weir_config.ACME) { var _ bool = x.DisableCommonName }
func _(x *github_com_weirlb_weir_config.ACME) {
	var _ github_com_weirlb_weir_config.Duration = x.ClientTimeout
}
func _(x *github_com_weirlb_weir_config.ACME) { var _ int = x.CertificateTimeout }
func _(x *github_com_weirlb_weir_config.ACME) {
	var _ github_com_weirlb_weir_config.Duration = x.ClientResponseHeaderTimeout
}
func _(x *github_com_weirlb_weir_config.ACME) { var _ []string = x.CACertificates }
func _(x *github_com_weirlb_weir_config.ACME) { var _ bool = x.CASystemCertPool }
func _(x *github_com_weirlb_weir_config.ACME) { var _ string = x.CAServerName }
func _(x *github_com_weirlb_weir_config.ACME) {
	var _ *github_com_weirlb_weir_config.HTTPChallenge = x.HTTPChallenge
}
func _(x *github_com_weirlb_weir_config.ACME) {
	var _ *github_com_weirlb_weir_config.TLSChallenge = x.TLSChallenge
}
func _(x *github_com_weirlb_weir_config.ACME) {
	var _ *github_com_weirlb_weir_config.ACMEOnDemand = x.OnDemand
}
func _(x *github_com_weirlb_weir_config.ACME) {
	var _ *github_com_weirlb_weir_config.DNSChallenge = x.DNSChallenge
}
func _(x *github_com_weirlb_weir_config.ACME) {
	var _ func() (dir string, traefik string) = x.Directory
}

type _ = github_com_weirlb_weir_config.ACMEOnDemand

func _(x *github_com_weirlb_weir_config.ACMEOnDemand) { var _ []string = x.Names }
func _(x *github_com_weirlb_weir_config.ACMEOnDemand) { var _ string = x.URL }

type _ = github_com_weirlb_weir_config.AWSDriver

func _(x *github_com_weirlb_weir_config.AWSDriver) { var _ string = x.Type }
func _(x *github_com_weirlb_weir_config.AWSDriver) { var _ []string = x.RouteTables }
func _(x *github_com_weirlb_weir_config.AWSDriver) { var _ string = x.NetworkInterface }
func _(x *github_com_weirlb_weir_config.AWSDriver) { var _ string = x.PrivateAddress }
func _(x *github_com_weirlb_weir_config.AWSDriver) { var _ string = x.Region }

type _ = github_com_weirlb_weir_config.AccessLog

func _(x *github_com_weirlb_weir_config.AccessLog) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_config.AccessLog) { var _ string = x.Format }
func _(x *github_com_weirlb_weir_config.AccessLog) { var _ string = x.Dialect }
func _(x *github_com_weirlb_weir_config.AccessLog) {
	var _ *github_com_weirlb_weir_config.Syslog = x.Syslog
}
func _(x *github_com_weirlb_weir_config.AccessLog) {
	var _ *github_com_weirlb_weir_config.AccessLogFilters = x.Filters
}
func _(x *github_com_weirlb_weir_config.AccessLog) {
	var _ *github_com_weirlb_weir_config.AccessLogFields = x.Fields
}
func _(x *github_com_weirlb_weir_config.AccessLog) { var _ bool = x.AddInternals }
func _(x *github_com_weirlb_weir_config.AccessLog) { var _ bool = x.SkipEmpty }

type _ = github_com_weirlb_weir_config.AccessLogFields

func _(x *github_com_weirlb_weir_config.AccessLogFields) {
	var _ *github_com_weirlb_weir_config.AccessLogHeaders = x.Headers
}
func _(x *github_com_weirlb_weir_config.AccessLogFields) { var _ string = x.DefaultMode }
func _(x *github_com_weirlb_weir_config.AccessLogFields) { var _ map[string]string = x.Names }
func _(x *github_com_weirlb_weir_config.AccessLogFields) {
	var _ *github_com_weirlb_weir_config.AccessLogQuery = x.QueryParameters
}

type _ = github_com_weirlb_weir_config.AccessLogFilters

func _(x *github_com_weirlb_weir_config.AccessLogFilters) {
	var _ []github_com_weirlb_weir_config.StatusRange = x.StatusCodes
}
func _(x *github_com_weirlb_weir_config.AccessLogFilters) { var _ bool = x.RetryAttempts }
func _(x *github_com_weirlb_weir_config.AccessLogFilters) {
	var _ github_com_weirlb_weir_config.Duration = x.MinDuration
}

type _ = github_com_weirlb_weir_config.AccessLogHeaders

func _(x *github_com_weirlb_weir_config.AccessLogHeaders) { var _ string = x.DefaultMode }
func _(x *github_com_weirlb_weir_config.AccessLogHeaders) { var _ map[string]string = x.Names }

type _ = github_com_weirlb_weir_config.AccessLogQuery

func _(x *github_com_weirlb_weir_config.AccessLogQuery) { var _ string = x.DefaultMode }
func _()                                                { var _ func(fs *github_com_spf13_pflag.FlagSet) = github_com_weirlb_weir_config.AddFlags }

type _ = github_com_weirlb_weir_config.AddPrefix

func _(x *github_com_weirlb_weir_config.AddPrefix) { var _ string = x.Prefix }

type _ = github_com_weirlb_weir_config.AddressCondition

func _(x *github_com_weirlb_weir_config.AddressCondition) { var _ string = x.Interface }
func _(x *github_com_weirlb_weir_config.AddressCondition) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_config.AddressCondition) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_config.AddressCondition) { var _ []string = x.Command }
func _(x *github_com_weirlb_weir_config.AddressCondition) {
	var _ github_com_weirlb_weir_config.Duration = x.Interval
}
func _(x *github_com_weirlb_weir_config.AddressCondition) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.AddressCondition) { var _ int = x.Fall }
func _(x *github_com_weirlb_weir_config.AddressCondition) { var _ int = x.Rise }
func _(x *github_com_weirlb_weir_config.AddressCondition) { var _ int = x.Penalty }

type _ = github_com_weirlb_weir_config.AddressDriver

func _(x *github_com_weirlb_weir_config.AddressDriver) { var _ []string = x.Command }
func _(x *github_com_weirlb_weir_config.AddressDriver) {
	var _ *github_com_weirlb_weir_config.WebhookDriver = x.Webhook
}
func _(x *github_com_weirlb_weir_config.AddressDriver) {
	var _ *github_com_weirlb_weir_config.AWSDriver = x.AWS
}
func _(x *github_com_weirlb_weir_config.AddressDriver) {
	var _ *github_com_weirlb_weir_config.HetznerDriver = x.Hetzner
}
func _(x *github_com_weirlb_weir_config.AddressDriver) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.AddressDriver) {
	var _ github_com_weirlb_weir_config.Duration = x.Interval
}

type _ = github_com_weirlb_weir_config.AddressNotification

func _(x *github_com_weirlb_weir_config.AddressNotification) { var _ []string = x.Command }
func _(x *github_com_weirlb_weir_config.AddressNotification) { var _ []string = x.When }
func _(x *github_com_weirlb_weir_config.AddressNotification) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}

type _ = github_com_weirlb_weir_config.AddressPool

func _(x *github_com_weirlb_weir_config.AddressPool) { var _ []string = x.Addresses }
func _(x *github_com_weirlb_weir_config.AddressPool) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_config.AddressPool) { var _ string = x.Interface }
func _(x *github_com_weirlb_weir_config.AddressPool) { var _ []string = x.Namespaces }
func _(x *github_com_weirlb_weir_config.AddressPool) { var _ []string = x.Nodes }
func _(x *github_com_weirlb_weir_config.AddressPool) { var _ bool = x.AutoAssign }
func _(x *github_com_weirlb_weir_config.AddressPool) { var _ bool = x.ShareAcrossNamespaces }
func _(x *github_com_weirlb_weir_config.AddressPool) {
	var _ func() []github_com_weirlb_weir_config.AddressRange = x.Ranges
}

type _ = github_com_weirlb_weir_config.AddressRange

func _(x *github_com_weirlb_weir_config.AddressRange) { var _ net_netip.Addr = x.First }
func _(x *github_com_weirlb_weir_config.AddressRange) { var _ net_netip.Addr = x.Last }

type _ = github_com_weirlb_weir_config.Admin

func _(x *github_com_weirlb_weir_config.Admin) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.Admin) { var _ string = x.Login }
func _(x *github_com_weirlb_weir_config.Admin) { var _ bool = x.OthersReadOnly }
func _(x *github_com_weirlb_weir_config.Admin) {
	var _ map[string]*github_com_weirlb_weir_config.AdminToken = x.Tokens
}
func _(x *github_com_weirlb_weir_config.Admin) { var _ *github_com_weirlb_weir_config.AdminTLS = x.TLS }
func _(x *github_com_weirlb_weir_config.Admin) { var _ bool = x.PublicProbes }
func _(x *github_com_weirlb_weir_config.Admin) { var _ bool = x.PublicMetrics }
func _(x *github_com_weirlb_weir_config.Admin) { var _ string = x.AuditLog }
func _(x *github_com_weirlb_weir_config.Admin) {
	var _ []github_com_weirlb_weir_config.HAProxySocket = x.HAProxySockets
}
func _(x *github_com_weirlb_weir_config.Admin) { var _ func() bool = x.NeedsLogin }
func _(x *github_com_weirlb_weir_config.Admin) { var _ func() bool = x.NeedsRoutedLogin }

type _ = github_com_weirlb_weir_config.AdminPages

func _(x *github_com_weirlb_weir_config.AdminPages) { var _ string = x.Serves }
func _(x *github_com_weirlb_weir_config.AdminPages) { var _ string = x.BasePath }

type _ = github_com_weirlb_weir_config.AdminTLS

func _(x *github_com_weirlb_weir_config.AdminTLS) { var _ string = x.CertFile }
func _(x *github_com_weirlb_weir_config.AdminTLS) { var _ string = x.KeyFile }
func _(x *github_com_weirlb_weir_config.AdminTLS) { var _ []string = x.CAFiles }
func _(x *github_com_weirlb_weir_config.AdminTLS) { var _ map[string]string = x.Roles }

type _ = github_com_weirlb_weir_config.AdminToken

func _(x *github_com_weirlb_weir_config.AdminToken) { var _ string = x.File }
func _(x *github_com_weirlb_weir_config.AdminToken) { var _ string = x.Role }

type _ = github_com_weirlb_weir_config.AgentCheck

func _(x *github_com_weirlb_weir_config.AgentCheck) { var _ int = x.Port }
func _(x *github_com_weirlb_weir_config.AgentCheck) { var _ string = x.Send }
func _(x *github_com_weirlb_weir_config.AgentCheck) {
	var _ github_com_weirlb_weir_config.Duration = x.Interval
}
func _(x *github_com_weirlb_weir_config.AgentCheck) { var _ bool = x.Strict }

type _ = github_com_weirlb_weir_config.AnyOf

func _(x *github_com_weirlb_weir_config.AnyOf) { var _ []string = x.Middlewares }

type _ = github_com_weirlb_weir_config.AppSec

func _(x *github_com_weirlb_weir_config.AppSec) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_config.AppSec) { var _ string = x.Key }
func _(x *github_com_weirlb_weir_config.AppSec) { var _ string = x.KeyFile }
func _(x *github_com_weirlb_weir_config.AppSec) {
	var _ *github_com_weirlb_weir_config.ForwardAuthTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.AppSec) { var _ int = x.MaxBodyBytes }
func _(x *github_com_weirlb_weir_config.AppSec) { var _ bool = x.BlockOnFailure }
func _(x *github_com_weirlb_weir_config.AppSec) { var _ bool = x.BlockUnreachable }

type _ = github_com_weirlb_weir_config.BFD

func _(x *github_com_weirlb_weir_config.BFD) {
	var _ github_com_weirlb_weir_config.Duration = x.Interval
}
func _(x *github_com_weirlb_weir_config.BFD) { var _ int = x.Multiplier }
func _(x *github_com_weirlb_weir_config.BFD) { var _ string = x.Hops }

type _ = github_com_weirlb_weir_config.BGP

func _(x *github_com_weirlb_weir_config.BGP) { var _ int = x.AS }
func _(x *github_com_weirlb_weir_config.BGP) { var _ string = x.RouterID }
func _(x *github_com_weirlb_weir_config.BGP) {
	var _ github_com_weirlb_weir_config.Duration = x.HoldTime
}
func _(x *github_com_weirlb_weir_config.BGP) { var _ []string = x.Communities }
func _(x *github_com_weirlb_weir_config.BGP) { var _ []string = x.Addresses }
func _(x *github_com_weirlb_weir_config.BGP) { var _ []github_com_weirlb_weir_config.BGPPeer = x.Peers }
func _(x *github_com_weirlb_weir_config.BGP) { var _ *bool = x.KeepConnections }

type _ = github_com_weirlb_weir_config.BGPPeer

func _(x *github_com_weirlb_weir_config.BGPPeer) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.BGPPeer) { var _ int = x.AS }
func _(x *github_com_weirlb_weir_config.BGPPeer) { var _ string = x.PasswordFile }
func _(x *github_com_weirlb_weir_config.BGPPeer) { var _ *github_com_weirlb_weir_config.BFD = x.BFD }
func _(x *github_com_weirlb_weir_config.BGPPeer) {
	var _ func() (net_netip.AddrPort, bool) = x.AddrPort
}

type _ = github_com_weirlb_weir_config.BasicAuth

func _(x *github_com_weirlb_weir_config.BasicAuth) { var _ []string = x.Users }
func _(x *github_com_weirlb_weir_config.BasicAuth) { var _ string = x.UsersFile }
func _(x *github_com_weirlb_weir_config.BasicAuth) { var _ string = x.Realm }
func _(x *github_com_weirlb_weir_config.BasicAuth) { var _ string = x.HeaderField }
func _(x *github_com_weirlb_weir_config.BasicAuth) { var _ bool = x.RemoveHeader }

type _ = github_com_weirlb_weir_config.BlockPath

func _(x *github_com_weirlb_weir_config.BlockPath) { var _ []string = x.Regex }
func _(x *github_com_weirlb_weir_config.BlockPath) { var _ int = x.RejectStatusCode }

type _ = github_com_weirlb_weir_config.BodyRewrite

func _(x *github_com_weirlb_weir_config.BodyRewrite) { var _ string = x.Regex }
func _(x *github_com_weirlb_weir_config.BodyRewrite) { var _ string = x.Replacement }

type _ = github_com_weirlb_weir_config.Buffering

func _(x *github_com_weirlb_weir_config.Buffering) { var _ int = x.MaxRequestBodyBytes }
func _(x *github_com_weirlb_weir_config.Buffering) { var _ int = x.MemRequestBodyBytes }
func _(x *github_com_weirlb_weir_config.Buffering) { var _ int = x.MaxResponseBodyBytes }
func _(x *github_com_weirlb_weir_config.Buffering) { var _ int = x.MemResponseBodyBytes }
func _(x *github_com_weirlb_weir_config.Buffering) { var _ bool = x.RequestsOnly }
func _(x *github_com_weirlb_weir_config.Buffering) { var _ string = x.RetryExpression }
func _(x *github_com_weirlb_weir_config.Buffering) { var _ bool = x.LimitsOnly }

type _ = github_com_weirlb_weir_config.Certificate

func _(x *github_com_weirlb_weir_config.Certificate) { var _ string = x.CertFile }
func _(x *github_com_weirlb_weir_config.Certificate) { var _ string = x.KeyFile }
func _(x *github_com_weirlb_weir_config.Certificate) { var _ []string = x.Stores }

type _ = github_com_weirlb_weir_config.CertificateName

func _(x *github_com_weirlb_weir_config.CertificateName) { var _ string = x.Type }
func _(x *github_com_weirlb_weir_config.CertificateName) { var _ string = x.Value }

type _ = github_com_weirlb_weir_config.CertificatesResolver

func _(x *github_com_weirlb_weir_config.CertificatesResolver) {
	var _ *github_com_weirlb_weir_config.ACME = x.ACME
}

type _ = github_com_weirlb_weir_config.Chain

func _(x *github_com_weirlb_weir_config.Chain) { var _ []string = x.Middlewares }

type _ = github_com_weirlb_weir_config.CheckStep

func _(x *github_com_weirlb_weir_config.CheckStep) { var _ string = x.Send }
func _(x *github_com_weirlb_weir_config.CheckStep) { var _ string = x.Expect }
func _(x *github_com_weirlb_weir_config.CheckStep) { var _ string = x.Regex }

type _ = github_com_weirlb_weir_config.CheckTLS

func _(x *github_com_weirlb_weir_config.CheckTLS) { var _ string = x.ServerName }
func _(x *github_com_weirlb_weir_config.CheckTLS) { var _ bool = x.InsecureSkipVerify }
func _(x *github_com_weirlb_weir_config.CheckTLS) { var _ []string = x.RootCAs }
func _(x *github_com_weirlb_weir_config.CheckTLS) {
	var _ []github_com_weirlb_weir_config.KeyPair = x.Certificates
}

type _ = github_com_weirlb_weir_config.CircuitBreaker

func _(x *github_com_weirlb_weir_config.CircuitBreaker) { var _ string = x.Expression }
func _(x *github_com_weirlb_weir_config.CircuitBreaker) {
	var _ github_com_weirlb_weir_config.Duration = x.CheckPeriod
}
func _(x *github_com_weirlb_weir_config.CircuitBreaker) {
	var _ github_com_weirlb_weir_config.Duration = x.FallbackDuration
}
func _(x *github_com_weirlb_weir_config.CircuitBreaker) {
	var _ github_com_weirlb_weir_config.Duration = x.RecoveryDuration
}
func _(x *github_com_weirlb_weir_config.CircuitBreaker) { var _ int = x.ResponseCode }

type _ = github_com_weirlb_weir_config.ClientAuth

func _(x *github_com_weirlb_weir_config.ClientAuth) { var _ []string = x.CAFiles }
func _(x *github_com_weirlb_weir_config.ClientAuth) { var _ []string = x.CRLFiles }
func _(x *github_com_weirlb_weir_config.ClientAuth) { var _ string = x.ClientAuthType }

type _ = github_com_weirlb_weir_config.Cluster

func _(x *github_com_weirlb_weir_config.Cluster) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.Cluster) { var _ string = x.Node }
func _(x *github_com_weirlb_weir_config.Cluster) { var _ string = x.Bind }
func _(x *github_com_weirlb_weir_config.Cluster) { var _ string = x.Advertise }
func _(x *github_com_weirlb_weir_config.Cluster) { var _ []string = x.Join }
func _(x *github_com_weirlb_weir_config.Cluster) { var _ string = x.KeyFile }
func _(x *github_com_weirlb_weir_config.Cluster) { var _ string = x.Profile }
func _(x *github_com_weirlb_weir_config.Cluster) { var _ string = x.StateFile }
func _(x *github_com_weirlb_weir_config.Cluster) {
	var _ []github_com_weirlb_weir_config.ClusterAddress = x.Addresses
}
func _(x *github_com_weirlb_weir_config.Cluster) { var _ []string = x.Witness }
func _(x *github_com_weirlb_weir_config.Cluster) {
	var _ github_com_weirlb_weir_config.Duration = x.NodeTimeout
}

type _ = github_com_weirlb_weir_config.ClusterAddress

func _(x *github_com_weirlb_weir_config.ClusterAddress) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.ClusterAddress) { var _ []string = x.With }
func _(x *github_com_weirlb_weir_config.ClusterAddress) { var _ string = x.Interface }
func _(x *github_com_weirlb_weir_config.ClusterAddress) { var _ []string = x.Prefer }
func _(x *github_com_weirlb_weir_config.ClusterAddress) { var _ bool = x.Preempt }
func _(x *github_com_weirlb_weir_config.ClusterAddress) {
	var _ *github_com_weirlb_weir_config.AddressDriver = x.Driver
}
func _(x *github_com_weirlb_weir_config.ClusterAddress) {
	var _ []github_com_weirlb_weir_config.AddressCondition = x.Track
}
func _(x *github_com_weirlb_weir_config.ClusterAddress) {
	var _ []github_com_weirlb_weir_config.AddressNotification = x.Notify
}
func _(x *github_com_weirlb_weir_config.ClusterAddress) {
	var _ github_com_weirlb_weir_config.Duration = x.PreemptDelay
}
func _(x *github_com_weirlb_weir_config.ClusterAddress) { var _ func() net_netip.Addr = x.IP }

type _ = github_com_weirlb_weir_config.Compress

func _(x *github_com_weirlb_weir_config.Compress) { var _ []string = x.ExcludedContentTypes }
func _(x *github_com_weirlb_weir_config.Compress) { var _ []string = x.IncludedContentTypes }
func _(x *github_com_weirlb_weir_config.Compress) { var _ int = x.MinResponseBodyBytes }
func _(x *github_com_weirlb_weir_config.Compress) { var _ string = x.DefaultEncoding }
func _(x *github_com_weirlb_weir_config.Compress) { var _ []string = x.Encodings }

type _ = github_com_weirlb_weir_config.Config

func _(x *github_com_weirlb_weir_config.Config) { var _ github_com_weirlb_weir_config.Log = x.Log }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ *github_com_weirlb_weir_config.AccessLog = x.AccessLog
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ *github_com_weirlb_weir_config.Tracing = x.Tracing
}
func _(x *github_com_weirlb_weir_config.Config) { var _ github_com_weirlb_weir_config.Admin = x.Admin }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ *github_com_weirlb_weir_config.Metrics = x.Metrics
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ github_com_weirlb_weir_config.Engine = x.Engine
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ map[string]*github_com_weirlb_weir_config.EntryPoint = x.EntryPoints
}
func _(x *github_com_weirlb_weir_config.Config) { var _ github_com_weirlb_weir_config.TCP = x.TCP }
func _(x *github_com_weirlb_weir_config.Config) { var _ *github_com_weirlb_weir_config.UDP = x.UDP }
func _(x *github_com_weirlb_weir_config.Config) { var _ *github_com_weirlb_weir_config.HTTP = x.HTTP }
func _(x *github_com_weirlb_weir_config.Config) { var _ github_com_weirlb_weir_config.TLS = x.TLS }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ map[string]*github_com_weirlb_weir_config.Resolver = x.Resolvers
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ map[string]*github_com_weirlb_weir_config.StickTable = x.StickTables
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ map[string]*github_com_weirlb_weir_config.Zone = x.Zones
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ *github_com_weirlb_weir_config.Providers = x.Providers
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ *github_com_weirlb_weir_config.Cluster = x.Cluster
}
func _(x *github_com_weirlb_weir_config.Config) { var _ *github_com_weirlb_weir_config.BGP = x.BGP }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ github_com_weirlb_weir_config.Rollout = x.Rollout
}
func _(x *github_com_weirlb_weir_config.Config) { var _ *github_com_weirlb_weir_config.Core = x.Core }
func _(x *github_com_weirlb_weir_config.Config) { var _ string = x.Defaults }
func _(x *github_com_weirlb_weir_config.Config) { var _ string = x.OnError }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ map[string]*github_com_weirlb_weir_config.CertificatesResolver = x.CertificatesResolvers
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ *github_com_weirlb_weir_config.Experimental = x.Experimental
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func() bool = x.AlertsTLSClients }
func _(x *github_com_weirlb_weir_config.Config) { var _ func() bool = x.AllowsRemoval }
func _(x *github_com_weirlb_weir_config.Config) { var _ func(i int) string = x.CertificatePath }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(files *github_com_weirlb_weir_config.Config) error = x.CheckCommands
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func() error = x.CheckFiles }
func _(x *github_com_weirlb_weir_config.Config) { var _ func() string = x.ConflictTLSOptions }
func _(x *github_com_weirlb_weir_config.Config) { var _ func() ([]byte, error) = x.Dump }
func _(x *github_com_weirlb_weir_config.Config) { var _ func() ([]byte, error) = x.DumpHidden }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(base *github_com_weirlb_weir_config.Config) *github_com_weirlb_weir_config.Edit = x.EditOf
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func() map[string]github_com_weirlb_weir_config.EntryPointUse = x.EntryPointUses
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(paths []string, names []string, udp bool, find func(path string) *github_com_weirlb_weir_config.Provided, check func(*github_com_weirlb_weir_config.Config) error) (*github_com_weirlb_weir_config.Config, github_com_weirlb_weir_config.Problems) = x.Excerpt
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func() []string = x.Files }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func() []github_com_weirlb_weir_config.ForwardingChoice = x.ForwardingChoices
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func() bool = x.HasServicePools }
func _(x *github_com_weirlb_weir_config.Config) { var _ func() bool = x.HasTraefikDefaults }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func() github_com_weirlb_weir_config.Hidden = x.Hidden
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func() bool = x.LogsLikeTraefik }
func _(x *github_com_weirlb_weir_config.Config) { var _ func(name string) bool = x.MayReferTo }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func() []github_com_weirlb_weir_config.Missing = x.Missing
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func() []github_com_weirlb_weir_config.NamedFile = x.NamedFiles
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func(entryPoint string) bool = x.Offloads }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(path string) (file string, line int, col int) = x.Position
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func() bool = x.PrefersHTTP }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(r *github_com_weirlb_weir_config.EntryPointRedirection) uint16 = x.RedirectPort
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(name string) *github_com_weirlb_weir_config.Resolver = x.Resolver
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(r *github_com_weirlb_weir_config.HTTPRouter, entryPoint string) []string = x.RouterMiddlewares
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(r *github_com_weirlb_weir_config.HTTPRouter, entryPoint string) *github_com_weirlb_weir_config.HTTPRouterTLS = x.RouterTLS
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func(protocol string) bool = x.RoutersInteract }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func() (virtual int, bgp int) = x.SpareAddresses
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func() int = x.SpareAffinityTables }
func _(x *github_com_weirlb_weir_config.Config) { var _ func() (sum [32]byte) = x.Sum }
func _(x *github_com_weirlb_weir_config.Config) { var _ func() bool = x.TakenForTraefiks }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func() []github_com_weirlb_weir_config.Text = x.Texts
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func(entryPoint string) bool = x.UsesNftables }
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func() github_com_weirlb_weir_config.Problems = x.Warnings
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(objects []github_com_weirlb_weir_config.Provided, known ...github_com_weirlb_weir_config.Problems) (*github_com_weirlb_weir_config.Config, github_com_weirlb_weir_config.Problems) = x.With
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(objects []github_com_weirlb_weir_config.Provided, check func(*github_com_weirlb_weir_config.Config) error) (*github_com_weirlb_weir_config.Config, github_com_weirlb_weir_config.Problems) = x.WithChecked
}
func _(x *github_com_weirlb_weir_config.Config) {
	var _ func(err error) (without *github_com_weirlb_weir_config.Config, ok bool) = x.Without
}
func _(x *github_com_weirlb_weir_config.Config) { var _ func(path string) bool = x.Written }
func _(x *github_com_weirlb_weir_config.Config) { var _ func() []string = x.WrittenDefaults }

type _ = github_com_weirlb_weir_config.Confinement

func _(x *github_com_weirlb_weir_config.Confinement) { var _ []string = x.Hosts }
func _(x *github_com_weirlb_weir_config.Confinement) { var _ []string = x.EntryPoints }
func _(x *github_com_weirlb_weir_config.Confinement) { var _ []string = x.References }

type _ = github_com_weirlb_weir_config.ConnCrowdSec

func _(x *github_com_weirlb_weir_config.ConnCrowdSec) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_config.ConnCrowdSec) { var _ string = x.Key }
func _(x *github_com_weirlb_weir_config.ConnCrowdSec) { var _ string = x.KeyFile }
func _(x *github_com_weirlb_weir_config.ConnCrowdSec) {
	var _ *github_com_weirlb_weir_config.ForwardAuthTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.ConnCrowdSec) {
	var _ github_com_weirlb_weir_config.Duration = x.UpdateInterval
}
func _(x *github_com_weirlb_weir_config.ConnCrowdSec) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.ConnCrowdSec) { var _ int = x.MaxFailures }
func _(x *github_com_weirlb_weir_config.ConnCrowdSec) { var _ []net_netip.Prefix = x.AllowedIPs }
func _(x *github_com_weirlb_weir_config.ConnCrowdSec) {
	var _ func() *github_com_weirlb_weir_config.CrowdSec = x.HTTP
}

type _ = github_com_weirlb_weir_config.ConnGeoBlock

func _(x *github_com_weirlb_weir_config.ConnGeoBlock) { var _ string = x.DatabaseFile }
func _(x *github_com_weirlb_weir_config.ConnGeoBlock) { var _ []string = x.AllowedCountries }
func _(x *github_com_weirlb_weir_config.ConnGeoBlock) { var _ []string = x.DeniedCountries }
func _(x *github_com_weirlb_weir_config.ConnGeoBlock) { var _ bool = x.AllowPrivate }
func _(x *github_com_weirlb_weir_config.ConnGeoBlock) { var _ bool = x.AllowUnknown }
func _(x *github_com_weirlb_weir_config.ConnGeoBlock) { var _ []net_netip.Prefix = x.AllowedIPs }
func _(x *github_com_weirlb_weir_config.ConnGeoBlock) {
	var _ func() *github_com_weirlb_weir_config.GeoBlock = x.HTTP
}

type _ = github_com_weirlb_weir_config.Connect

func _(x *github_com_weirlb_weir_config.Connect) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.Connect) { var _ int = x.Retries }
func _(x *github_com_weirlb_weir_config.Connect) { var _ int = x.SameServer }
func _(x *github_com_weirlb_weir_config.Connect) { var _ bool = x.NoResend }

type _ = github_com_weirlb_weir_config.ConsulCatalogProvider

func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) {
	var _ github_com_weirlb_weir_config.ConsulEndpoint = x.Endpoint
}
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ string = x.Prefix }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ bool = x.Watch }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.RefreshInterval
}
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ bool = x.ExposedByDefault }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ string = x.Constraints }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ string = x.DefaultRule }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ []string = x.StrictChecks }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ []string = x.Namespaces }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ bool = x.Stale }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ bool = x.RequireConsistent }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ bool = x.Cache }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ bool = x.ConnectAware }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ bool = x.ConnectByDefault }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) { var _ string = x.ServiceName }
func _(x *github_com_weirlb_weir_config.ConsulCatalogProvider) {
	var _ func(name string, instance string, labels map[string]string) (string, error) = x.RuleOf
}

type _ = github_com_weirlb_weir_config.ConsulEndpoint

func _(x *github_com_weirlb_weir_config.ConsulEndpoint) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.ConsulEndpoint) { var _ string = x.Scheme }
func _(x *github_com_weirlb_weir_config.ConsulEndpoint) { var _ string = x.Datacenter }
func _(x *github_com_weirlb_weir_config.ConsulEndpoint) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_config.ConsulEndpoint) {
	var _ github_com_weirlb_weir_config.Duration = x.WaitTime
}
func _(x *github_com_weirlb_weir_config.ConsulEndpoint) {
	var _ *github_com_weirlb_weir_config.ProviderAuth = x.HTTPAuth
}
func _(x *github_com_weirlb_weir_config.ConsulEndpoint) {
	var _ *github_com_weirlb_weir_config.ProviderTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.ConsulEndpoint) { var _ func() string = x.URL }

type _ = github_com_weirlb_weir_config.ConsulProvider

func _(x *github_com_weirlb_weir_config.ConsulProvider) { var _ []string = x.Endpoints }
func _(x *github_com_weirlb_weir_config.ConsulProvider) { var _ string = x.RootKey }
func _(x *github_com_weirlb_weir_config.ConsulProvider) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_config.ConsulProvider) { var _ []string = x.Namespaces }
func _(x *github_com_weirlb_weir_config.ConsulProvider) {
	var _ *github_com_weirlb_weir_config.ProviderTLS = x.TLS
}

type _ = github_com_weirlb_weir_config.ContentType

func _(x *github_com_weirlb_weir_config.ContentType) { var _ bool = x.AutoDetect }

type _ = github_com_weirlb_weir_config.Cookie

func _(x *github_com_weirlb_weir_config.Cookie) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.Cookie) { var _ bool = x.Secure }
func _(x *github_com_weirlb_weir_config.Cookie) { var _ bool = x.HTTPOnly }
func _(x *github_com_weirlb_weir_config.Cookie) { var _ string = x.SameSite }
func _(x *github_com_weirlb_weir_config.Cookie) { var _ int = x.MaxAge }
func _(x *github_com_weirlb_weir_config.Cookie) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_config.Cookie) { var _ string = x.KeyFile }
func _(x *github_com_weirlb_weir_config.Cookie) { var _ string = x.Domain }
func _(x *github_com_weirlb_weir_config.Cookie) { var _ bool = x.SecureOverHTTPS }
func _(x *github_com_weirlb_weir_config.Cookie) { var _ string = x.Key }
func _(x *github_com_weirlb_weir_config.Cookie) {
	var _ *github_com_weirlb_weir_config.PlainCookie = x.Plain
}

type _ = github_com_weirlb_weir_config.Core

func _(x *github_com_weirlb_weir_config.Core) { var _ bool = x.StrictTLSOptions }

type _ = github_com_weirlb_weir_config.CountryLookup

func _(x *github_com_weirlb_weir_config.CountryLookup) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_config.CountryLookup) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.CountryLookup) { var _ string = x.UnknownResponse }
func _(x *github_com_weirlb_weir_config.CountryLookup) { var _ bool = x.AllowOnTimeout }
func _(x *github_com_weirlb_weir_config.CountryLookup) { var _ bool = x.AllowOnFailure }

type _ = github_com_weirlb_weir_config.CrowdSec

func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ string = x.Mode }
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ string = x.Key }
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ string = x.KeyFile }
func _(x *github_com_weirlb_weir_config.CrowdSec) {
	var _ *github_com_weirlb_weir_config.ForwardAuthTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.CrowdSec) {
	var _ github_com_weirlb_weir_config.Duration = x.UpdateInterval
}
func _(x *github_com_weirlb_weir_config.CrowdSec) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ int = x.MaxFailures }
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ []net_netip.Prefix = x.AllowedIPs }
func _(x *github_com_weirlb_weir_config.CrowdSec) {
	var _ github_com_weirlb_weir_config.Duration = x.CacheDuration
}
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ []net_netip.Prefix = x.TrustedIPs }
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ string = x.ClientIPHeader }
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ int = x.RejectStatusCode }
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ string = x.BanPageFile }
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ string = x.TraceHeader }
func _(x *github_com_weirlb_weir_config.CrowdSec) { var _ string = x.RemediationHeader }
func _(x *github_com_weirlb_weir_config.CrowdSec) {
	var _ *github_com_weirlb_weir_config.AppSec = x.AppSec
}

type _ = github_com_weirlb_weir_config.DNSChallenge

func _(x *github_com_weirlb_weir_config.DNSChallenge) { var _ string = x.Provider }
func _(x *github_com_weirlb_weir_config.DNSChallenge) { var _ []string = x.Resolvers }
func _(x *github_com_weirlb_weir_config.DNSChallenge) {
	var _ github_com_weirlb_weir_config.DNSPropagation = x.Propagation
}
func _(x *github_com_weirlb_weir_config.DNSChallenge) {
	var _ github_com_weirlb_weir_config.Duration = x.DelayBeforeCheck
}
func _(x *github_com_weirlb_weir_config.DNSChallenge) { var _ bool = x.DisablePropagationCheck }
func _(x *github_com_weirlb_weir_config.DNSChallenge) { var _ func() (servers []string) = x.Servers }

type _ = github_com_weirlb_weir_config.DNSHost

func _(x *github_com_weirlb_weir_config.DNSHost) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.DNSHost) { var _ int = x.Port }
func _(x *github_com_weirlb_weir_config.DNSHost) { var _ string = x.Resolver }
func _(x *github_com_weirlb_weir_config.DNSHost) { var _ string = x.Family }
func _(x *github_com_weirlb_weir_config.DNSHost) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_config.DNSHost) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_config.DNSHost) { var _ bool = x.AllowLoopback }
func _(x *github_com_weirlb_weir_config.DNSHost) { var _ string = x.Zone }

type _ = github_com_weirlb_weir_config.DNSPropagation

func _(x *github_com_weirlb_weir_config.DNSPropagation) {
	var _ github_com_weirlb_weir_config.Duration = x.DelayBeforeChecks
}
func _(x *github_com_weirlb_weir_config.DNSPropagation) { var _ bool = x.DisableChecks }
func _(x *github_com_weirlb_weir_config.DNSPropagation) { var _ bool = x.DisableANSChecks }
func _(x *github_com_weirlb_weir_config.DNSPropagation) { var _ bool = x.RequireAllRNS }

type _ = github_com_weirlb_weir_config.DNSSRV

func _(x *github_com_weirlb_weir_config.DNSSRV) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.DNSSRV) { var _ string = x.Resolver }
func _(x *github_com_weirlb_weir_config.DNSSRV) { var _ string = x.Family }
func _(x *github_com_weirlb_weir_config.DNSSRV) { var _ bool = x.AllowLoopback }
func _(x *github_com_weirlb_weir_config.DNSSRV) { var _ string = x.Zone }

type _ = github_com_weirlb_weir_config.DigestAuth

func _(x *github_com_weirlb_weir_config.DigestAuth) { var _ []string = x.Users }
func _(x *github_com_weirlb_weir_config.DigestAuth) { var _ string = x.UsersFile }
func _(x *github_com_weirlb_weir_config.DigestAuth) { var _ string = x.Realm }
func _(x *github_com_weirlb_weir_config.DigestAuth) { var _ string = x.HeaderField }
func _(x *github_com_weirlb_weir_config.DigestAuth) { var _ bool = x.RemoveHeader }

type _ = github_com_weirlb_weir_config.Discovery
type _ = github_com_weirlb_weir_config.DockerProvider

func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ string = x.Username }
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ string = x.Password }
func _(x *github_com_weirlb_weir_config.DockerProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.HTTPClientTimeout
}
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ bool = x.Watch }
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ bool = x.ExposedByDefault }
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ string = x.Constraints }
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ string = x.DefaultRule }
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ string = x.Network }
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ bool = x.UseBindPortIP }
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ bool = x.AllowEmptyServices }
func _(x *github_com_weirlb_weir_config.DockerProvider) {
	var _ *github_com_weirlb_weir_config.ProviderTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ bool = x.Share }
func _(x *github_com_weirlb_weir_config.DockerProvider) { var _ []string = x.SharedNetworks }
func _(x *github_com_weirlb_weir_config.DockerProvider) {
	var _ func(name string, container string, labels map[string]string) (string, error) = x.RuleOf
}
func _() {
	var _ func(name string, data []byte) (map[string]any, error) = github_com_weirlb_weir_config.Document
}

type _ = github_com_weirlb_weir_config.Duration

func _(x *github_com_weirlb_weir_config.Duration) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_config.EAB

func _(x *github_com_weirlb_weir_config.EAB) { var _ string = x.KID }
func _(x *github_com_weirlb_weir_config.EAB) { var _ string = x.HMACEncoded }

type _ = github_com_weirlb_weir_config.EC2Source

func _(x *github_com_weirlb_weir_config.EC2Source) { var _ map[string]string = x.Tags }
func _(x *github_com_weirlb_weir_config.EC2Source) { var _ string = x.AutoScalingGroup }
func _(x *github_com_weirlb_weir_config.EC2Source) { var _ int = x.Port }
func _(x *github_com_weirlb_weir_config.EC2Source) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.EC2Source) { var _ string = x.Region }
func _(x *github_com_weirlb_weir_config.EC2Source) {
	var _ github_com_weirlb_weir_config.Duration = x.Interval
}

type _ = github_com_weirlb_weir_config.ECSProvider

func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ []string = x.Clusters }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ bool = x.AutoDiscoverClusters }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ bool = x.ExposedByDefault }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ string = x.Constraints }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ string = x.DefaultRule }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ bool = x.HealthyTasksOnly }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ bool = x.ECSAnywhere }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ int = x.RefreshSeconds }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ string = x.Region }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ string = x.AccessKeyID }
func _(x *github_com_weirlb_weir_config.ECSProvider) { var _ string = x.SecretAccessKey }
func _(x *github_com_weirlb_weir_config.ECSProvider) {
	var _ func(name string, labels map[string]string) (string, error) = x.RuleOf
}

type _ = github_com_weirlb_weir_config.Edit

func _(x *github_com_weirlb_weir_config.Edit) { var _ []string = x.Paths }
func _(x *github_com_weirlb_weir_config.Edit) { var _ []string = x.Names }
func _(x *github_com_weirlb_weir_config.Edit) { var _ *github_com_weirlb_weir_config.Config = x.Before }
func _(x *github_com_weirlb_weir_config.Edit) { var _ *github_com_weirlb_weir_config.Config = x.After }

type _ = github_com_weirlb_weir_config.EmptyObject
type _ = github_com_weirlb_weir_config.EncodedCharacters

func _(x *github_com_weirlb_weir_config.EncodedCharacters) { var _ bool = x.AllowEncodedSlash }
func _(x *github_com_weirlb_weir_config.EncodedCharacters) { var _ bool = x.AllowEncodedBackSlash }
func _(x *github_com_weirlb_weir_config.EncodedCharacters) { var _ bool = x.AllowEncodedNullCharacter }
func _(x *github_com_weirlb_weir_config.EncodedCharacters) { var _ bool = x.AllowEncodedSemicolon }
func _(x *github_com_weirlb_weir_config.EncodedCharacters) { var _ bool = x.AllowEncodedPercent }
func _(x *github_com_weirlb_weir_config.EncodedCharacters) { var _ bool = x.AllowEncodedQuestionMark }
func _(x *github_com_weirlb_weir_config.EncodedCharacters) { var _ bool = x.AllowEncodedHash }

type _ = github_com_weirlb_weir_config.Engine

func _(x *github_com_weirlb_weir_config.Engine) { var _ int = x.Loops }
func _(x *github_com_weirlb_weir_config.Engine) { var _ int = x.MaxConnections }
func _(x *github_com_weirlb_weir_config.Engine) { var _ int = x.MaxMemoryBytes }
func _(x *github_com_weirlb_weir_config.Engine) { var _ string = x.UpgradeConnections }
func _(x *github_com_weirlb_weir_config.Engine) {
	var _ github_com_weirlb_weir_config.Duration = x.UpgradeDrainTimeout
}
func _(x *github_com_weirlb_weir_config.Engine) { var _ string = x.WhenFull }
func _(x *github_com_weirlb_weir_config.Engine) { var _ string = x.RemovedServers }

type _ = github_com_weirlb_weir_config.EntryPoint

func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ bool = x.AsDefault }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ bool = x.Dedicated }
func _(x *github_com_weirlb_weir_config.EntryPoint) {
	var _ *github_com_weirlb_weir_config.ProxyProtocol = x.ProxyProtocol
}
func _(x *github_com_weirlb_weir_config.EntryPoint) {
	var _ github_com_weirlb_weir_config.Transport = x.Transport
}
func _(x *github_com_weirlb_weir_config.EntryPoint) {
	var _ github_com_weirlb_weir_config.ForwardedHeaders = x.ForwardedHeaders
}
func _(x *github_com_weirlb_weir_config.EntryPoint) {
	var _ github_com_weirlb_weir_config.EntryPointHTTP = x.HTTP
}
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ int = x.MaxConnections }
func _(x *github_com_weirlb_weir_config.EntryPoint) {
	var _ github_com_weirlb_weir_config.EntryPointHTTP2 = x.HTTP2
}
func _(x *github_com_weirlb_weir_config.EntryPoint) {
	var _ *github_com_weirlb_weir_config.EntryPointHTTP3 = x.HTTP3
}
func _(x *github_com_weirlb_weir_config.EntryPoint) {
	var _ *github_com_weirlb_weir_config.UDPSessions = x.UDP
}
func _(x *github_com_weirlb_weir_config.EntryPoint) {
	var _ *github_com_weirlb_weir_config.Observability = x.Observability
}
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ bool = x.DirectTLS }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ bool = x.RawServerName }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ bool = x.AllowACMEByPass }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ string = x.Forwarding }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ bool = x.KeepClientAddress }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ bool = x.KeepConnections }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ bool = x.DirectServerReturn }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ *bool = x.ConntrackEvents }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ string = x.WhenFull }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ func() bool = x.ForwardsInKernel }
func _(x *github_com_weirlb_weir_config.EntryPoint) { var _ func() bool = x.HasConntrackEvents }
func _(x *github_com_weirlb_weir_config.EntryPoint) {
	var _ func() github_com_weirlb_weir_config.Listen = x.Listen
}

type _ = github_com_weirlb_weir_config.EntryPointHTTP

func _(x *github_com_weirlb_weir_config.EntryPointHTTP) {
	var _ *github_com_weirlb_weir_config.Redirections = x.Redirections
}
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ []string = x.Middlewares }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) {
	var _ *github_com_weirlb_weir_config.HTTPRouterTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ int = x.MaxHeaderBytes }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ int = x.MaxHeaders }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ int = x.MaxRequestBodyBytes }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ string = x.UnderscoreHeaders }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ string = x.AliasHeaders }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ string = x.QuerySemicolons }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ string = x.OtherHost }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ bool = x.SanitizePath }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) { var _ bool = x.RawPath }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP) {
	var _ github_com_weirlb_weir_config.EncodedCharacters = x.EncodedCharacters
}

type _ = github_com_weirlb_weir_config.EntryPointHTTP2

func _(x *github_com_weirlb_weir_config.EntryPointHTTP2) { var _ int = x.MaxConcurrentStreams }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP2) { var _ int = x.MaxResetsPerSecond }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP2) { var _ int = x.MaxControlFramesPerSecond }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP2) { var _ int = x.MaxStreamWindow }

type _ = github_com_weirlb_weir_config.EntryPointHTTP3

func _(x *github_com_weirlb_weir_config.EntryPointHTTP3) { var _ int = x.AdvertisedPort }
func _(x *github_com_weirlb_weir_config.EntryPointHTTP3) { var _ bool = x.EarlyData }

type _ = github_com_weirlb_weir_config.EntryPointRedirection

func _(x *github_com_weirlb_weir_config.EntryPointRedirection) { var _ string = x.To }
func _(x *github_com_weirlb_weir_config.EntryPointRedirection) { var _ string = x.Scheme }
func _(x *github_com_weirlb_weir_config.EntryPointRedirection) { var _ bool = x.Permanent }
func _(x *github_com_weirlb_weir_config.EntryPointRedirection) { var _ int = x.Priority }

type _ = github_com_weirlb_weir_config.EntryPointUse

func _(x *github_com_weirlb_weir_config.EntryPointUse) { var _ []string = x.TCPRouters }
func _(x *github_com_weirlb_weir_config.EntryPointUse) { var _ []string = x.UDPRouters }
func _(x *github_com_weirlb_weir_config.EntryPointUse) { var _ bool = x.Offloads }
func _(x *github_com_weirlb_weir_config.EntryPointUse) { var _ bool = x.Nftables }
func _(x *github_com_weirlb_weir_config.EntryPointUse) { var _ bool = x.Auto }

type _ = github_com_weirlb_weir_config.ErrorPages

func _(x *github_com_weirlb_weir_config.ErrorPages) {
	var _ []github_com_weirlb_weir_config.StatusRange = x.Status
}
func _(x *github_com_weirlb_weir_config.ErrorPages) { var _ map[string]int = x.StatusRewrites }
func _(x *github_com_weirlb_weir_config.ErrorPages) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_config.ErrorPages) { var _ string = x.Query }
func _(x *github_com_weirlb_weir_config.ErrorPages) { var _ []string = x.ErrorRequestHeaders }
func _(x *github_com_weirlb_weir_config.ErrorPages) { var _ map[string]string = x.SetRequestHeaders }
func _(x *github_com_weirlb_weir_config.ErrorPages) { var _ bool = x.UsePageStatus }
func _(x *github_com_weirlb_weir_config.ErrorPages) {
	var _ func() []github_com_weirlb_weir_config.StatusRewrite = x.Rewrites
}

type _ = github_com_weirlb_weir_config.EtcdProvider

func _(x *github_com_weirlb_weir_config.EtcdProvider) { var _ []string = x.Endpoints }
func _(x *github_com_weirlb_weir_config.EtcdProvider) { var _ string = x.RootKey }
func _(x *github_com_weirlb_weir_config.EtcdProvider) { var _ string = x.Username }
func _(x *github_com_weirlb_weir_config.EtcdProvider) { var _ string = x.Password }
func _(x *github_com_weirlb_weir_config.EtcdProvider) {
	var _ *github_com_weirlb_weir_config.ProviderTLS = x.TLS
}

type _ = github_com_weirlb_weir_config.Experimental

func _(x *github_com_weirlb_weir_config.Experimental) {
	var _ map[string]*github_com_weirlb_weir_config.Plugin = x.Plugins
}
func _(x *github_com_weirlb_weir_config.Experimental) {
	var _ map[string]*github_com_weirlb_weir_config.Plugin = x.LocalPlugins
}
func _(x *github_com_weirlb_weir_config.Experimental) {
	var _ func(name string) (found *github_com_weirlb_weir_config.Plugin) = x.Plugin
}

type _ = github_com_weirlb_weir_config.Failover

func _(x *github_com_weirlb_weir_config.Failover) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_config.Failover) { var _ string = x.Fallback }
func _(x *github_com_weirlb_weir_config.Failover) {
	var _ *github_com_weirlb_weir_config.EmptyObject = x.HealthCheck
}

type _ = github_com_weirlb_weir_config.FailoverErrors

func _(x *github_com_weirlb_weir_config.FailoverErrors) {
	var _ []github_com_weirlb_weir_config.StatusRange = x.Status
}
func _(x *github_com_weirlb_weir_config.FailoverErrors) { var _ int = x.MaxRequestBodyBytes }
func _()                                                { var _ func(value string, instead string) string = github_com_weirlb_weir_config.FileName }

type _ = github_com_weirlb_weir_config.FileSource

func _(x *github_com_weirlb_weir_config.FileSource) { var _ string = x.Path }
func _() {
	var _ func(args []string, environ []string) *github_com_weirlb_weir_config.TraefikStart = github_com_weirlb_weir_config.FindTraefik
}

type _ = github_com_weirlb_weir_config.ForwardAuth

func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ bool = x.TrustForwardHeader }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ []string = x.AuthRequestHeaders }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ []string = x.AuthResponseHeaders }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ string = x.AuthResponseHeadersRegex }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ []string = x.AddAuthCookiesToResponse }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ bool = x.ForwardBody }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ int = x.MaxBodySize }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ string = x.HeaderField }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ int = x.MaxResponseBodySize }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ int = x.MaxResponseHeaderBytes }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ bool = x.PreserveLocationHeader }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ bool = x.PreserveRequestMethod }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ string = x.AuthSigninURL }
func _(x *github_com_weirlb_weir_config.ForwardAuth) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.ForwardAuth) {
	var _ *github_com_weirlb_weir_config.ForwardAuthTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ bool = x.Variables }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ map[string]string = x.SetRequestHeaders }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_config.ForwardAuth) { var _ string = x.ServerName }

type _ = github_com_weirlb_weir_config.ForwardAuthTLS

func _(x *github_com_weirlb_weir_config.ForwardAuthTLS) { var _ string = x.CA }
func _(x *github_com_weirlb_weir_config.ForwardAuthTLS) { var _ string = x.Cert }
func _(x *github_com_weirlb_weir_config.ForwardAuthTLS) { var _ string = x.Key }
func _(x *github_com_weirlb_weir_config.ForwardAuthTLS) { var _ bool = x.InsecureSkipVerify }

type _ = github_com_weirlb_weir_config.ForwardedHeaders

func _(x *github_com_weirlb_weir_config.ForwardedHeaders) { var _ []net_netip.Prefix = x.TrustedIPs }
func _(x *github_com_weirlb_weir_config.ForwardedHeaders) { var _ bool = x.Insecure }
func _(x *github_com_weirlb_weir_config.ForwardedHeaders) { var _ bool = x.NotAppendXForwardedFor }
func _(x *github_com_weirlb_weir_config.ForwardedHeaders) { var _ bool = x.AddNone }

type _ = github_com_weirlb_weir_config.ForwardingChoice

func _(x *github_com_weirlb_weir_config.ForwardingChoice) { var _ string = x.EntryPoint }
func _(x *github_com_weirlb_weir_config.ForwardingChoice) { var _ bool = x.Kernel }
func _(x *github_com_weirlb_weir_config.ForwardingChoice) { var _ string = x.Why }

type _ = github_com_weirlb_weir_config.ForwardingTimeouts

func _(x *github_com_weirlb_weir_config.ForwardingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.DialTimeout
}
func _(x *github_com_weirlb_weir_config.ForwardingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.ResponseHeaderTimeout
}
func _(x *github_com_weirlb_weir_config.ForwardingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.IdleConnTimeout
}
func _(x *github_com_weirlb_weir_config.ForwardingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.ReadIdleTimeout
}
func _(x *github_com_weirlb_weir_config.ForwardingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.PingTimeout
}
func _(x *github_com_weirlb_weir_config.ForwardingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.StreamIdleTimeout
}

type _ = github_com_weirlb_weir_config.Free

func _(x *github_com_weirlb_weir_config.Free) *github_com_weirlb_weir_config.RawOptions { return x }

type _ = github_com_weirlb_weir_config.GRPCWeb

func _(x *github_com_weirlb_weir_config.GRPCWeb) { var _ []string = x.AllowOrigins }

type _ = github_com_weirlb_weir_config.GeneratedCert

func _(x *github_com_weirlb_weir_config.GeneratedCert) { var _ string = x.Resolver }
func _(x *github_com_weirlb_weir_config.GeneratedCert) {
	var _ github_com_weirlb_weir_config.TLSDomain = x.Domain
}

type _ = github_com_weirlb_weir_config.GeoBlock

func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ string = x.DatabaseFile }
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ []string = x.AllowedCountries }
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ []string = x.DeniedCountries }
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ bool = x.AllowPrivate }
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ bool = x.AllowUnknown }
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ []net_netip.Prefix = x.AllowedIPs }
func _(x *github_com_weirlb_weir_config.GeoBlock) {
	var _ *github_com_weirlb_weir_config.CountryLookup = x.Lookup
}
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ string = x.SourceHeader }
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ string = x.CountryHeader }
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ []string = x.ExcludedPaths }
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ int = x.RejectStatusCode }
func _(x *github_com_weirlb_weir_config.GeoBlock) { var _ string = x.RedirectURL }

type _ = github_com_weirlb_weir_config.HAProxySocket

func _(x *github_com_weirlb_weir_config.HAProxySocket) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_config.HAProxySocket) { var _ string = x.Level }
func _(x *github_com_weirlb_weir_config.HAProxySocket) { var _ string = x.Mode }
func _(x *github_com_weirlb_weir_config.HAProxySocket) { var _ string = x.User }
func _(x *github_com_weirlb_weir_config.HAProxySocket) { var _ string = x.Group }

type _ = github_com_weirlb_weir_config.HTTP

func _(x *github_com_weirlb_weir_config.HTTP) {
	var _ map[string]*github_com_weirlb_weir_config.HTTPRouter = x.Routers
}
func _(x *github_com_weirlb_weir_config.HTTP) {
	var _ map[string]*github_com_weirlb_weir_config.HTTPMiddleware = x.Middlewares
}
func _(x *github_com_weirlb_weir_config.HTTP) {
	var _ map[string]*github_com_weirlb_weir_config.HTTPService = x.Services
}
func _(x *github_com_weirlb_weir_config.HTTP) {
	var _ map[string]*github_com_weirlb_weir_config.HTTPServersTransport = x.ServersTransports
}
func _(x *github_com_weirlb_weir_config.HTTP) {
	var _ func(lb *github_com_weirlb_weir_config.HTTPLoadBalancer) *github_com_weirlb_weir_config.HTTPServersTransport = x.Transport
}
func _(x *github_com_weirlb_weir_config.HTTP) { var _ func(names []string) []string = x.Unchained }

type _ = github_com_weirlb_weir_config.HTTPChallenge

func _(x *github_com_weirlb_weir_config.HTTPChallenge) { var _ string = x.EntryPoint }
func _(x *github_com_weirlb_weir_config.HTTPChallenge) {
	var _ github_com_weirlb_weir_config.Duration = x.Delay
}

type _ = github_com_weirlb_weir_config.HTTPFailover

func _(x *github_com_weirlb_weir_config.HTTPFailover) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_config.HTTPFailover) { var _ string = x.Fallback }
func _(x *github_com_weirlb_weir_config.HTTPFailover) {
	var _ *github_com_weirlb_weir_config.FailoverErrors = x.Errors
}
func _(x *github_com_weirlb_weir_config.HTTPFailover) {
	var _ *github_com_weirlb_weir_config.EmptyObject = x.HealthCheck
}

type _ = github_com_weirlb_weir_config.HTTPIPAllowList

func _(x *github_com_weirlb_weir_config.HTTPIPAllowList) { var _ []net_netip.Prefix = x.SourceRange }
func _(x *github_com_weirlb_weir_config.HTTPIPAllowList) {
	var _ *github_com_weirlb_weir_config.IPStrategy = x.IPStrategy
}
func _(x *github_com_weirlb_weir_config.HTTPIPAllowList) { var _ int = x.RejectStatusCode }

type _ = github_com_weirlb_weir_config.HTTPIPDenyList

func _(x *github_com_weirlb_weir_config.HTTPIPDenyList) { var _ []net_netip.Prefix = x.SourceRange }
func _(x *github_com_weirlb_weir_config.HTTPIPDenyList) {
	var _ *github_com_weirlb_weir_config.IPStrategy = x.IPStrategy
}
func _(x *github_com_weirlb_weir_config.HTTPIPDenyList) { var _ int = x.RejectStatusCode }

type _ = github_com_weirlb_weir_config.HTTPLoadBalancer

func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ string = x.Strategy }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ string = x.HashKey }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ []github_com_weirlb_weir_config.HTTPServer = x.Servers
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Discovery = x.Discovery
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ string = x.Scheme }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ *github_com_weirlb_weir_config.Sticky = x.Sticky
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ *github_com_weirlb_weir_config.HealthCheck = x.HealthCheck
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.PassiveHealthCheck = x.PassiveHealthCheck
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ bool = x.PassHostHeader }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.ResponseForwarding = x.ResponseForwarding
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ string = x.OnUnhealthy }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.SlowStart
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.Rebalance
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ int = x.PanicThreshold }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Connect = x.Connect
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Queue = x.Queue
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.HoldFor
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ *github_com_weirlb_weir_config.OnDemand = x.OnDemand
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.HTTPServersTransportRef = x.ServersTransport
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ string = x.StickTable }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ string = x.HashBy }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ bool = x.ActiveStandby }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.FailbackAfter
}
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) { var _ string = x.SourceAddress }
func _(x *github_com_weirlb_weir_config.HTTPLoadBalancer) {
	var _ *github_com_weirlb_weir_config.PreferZone = x.PreferZone
}

type _ = github_com_weirlb_weir_config.HTTPMiddleware

func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.AddPrefix = x.AddPrefix
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.BasicAuth = x.BasicAuth
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.ContentType = x.ContentType
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.DigestAuth = x.DigestAuth
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.PathCharacters = x.EncodedCharacters
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.ForwardAuth = x.ForwardAuth
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.GRPCWeb = x.GRPCWeb
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.Headers = x.Headers
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.InFlightReq = x.InFlightReq
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.HTTPIPDenyList = x.IPDenyList
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.JWT = x.JWT
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ map[string]github_com_weirlb_weir_config.RawOptions = x.Plugin
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.PassTLSClientCert = x.PassTLSClientCert
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.RequestID = x.RequestID
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.RequestTimeout = x.Timeout
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.StripPrefix = x.StripPrefix
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.RedirectScheme = x.RedirectScheme
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.HTTPIPAllowList = x.IPAllowList
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.HTTPRateLimit = x.RateLimit
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.Buffering = x.Buffering
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.CircuitBreaker = x.CircuitBreaker
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.Chain = x.Chain
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.Compress = x.Compress
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.ErrorPages = x.Errors
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.RedirectRegex = x.RedirectRegex
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.ReplacePath = x.ReplacePath
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.ReplacePathRegex = x.ReplacePathRegex
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.Retry = x.Retry
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.StripPrefixRegex = x.StripPrefixRegex
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.BlockPath = x.BlockPath
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.CrowdSec = x.CrowdSec
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.GeoBlock = x.GeoBlock
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.RealIP = x.RealIP
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.RewriteBody = x.RewriteBody
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.RewriteHeaders = x.RewriteHeaders
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.AnyOf = x.AnyOf
}
func _(x *github_com_weirlb_weir_config.HTTPMiddleware) {
	var _ *github_com_weirlb_weir_config.Rules = x.Rules
}

type _ = github_com_weirlb_weir_config.HTTPProvider

func _(x *github_com_weirlb_weir_config.HTTPProvider) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.HTTPProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.PollInterval
}
func _(x *github_com_weirlb_weir_config.HTTPProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.PollTimeout
}
func _(x *github_com_weirlb_weir_config.HTTPProvider) { var _ map[string]string = x.Headers }
func _(x *github_com_weirlb_weir_config.HTTPProvider) { var _ int = x.MaxResponseBodySize }
func _(x *github_com_weirlb_weir_config.HTTPProvider) {
	var _ *github_com_weirlb_weir_config.ProviderTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.HTTPProvider) { var _ func() int64 = x.MaxBytes }

type _ = github_com_weirlb_weir_config.HTTPRateLimit

func _(x *github_com_weirlb_weir_config.HTTPRateLimit) { var _ int = x.Average }
func _(x *github_com_weirlb_weir_config.HTTPRateLimit) { var _ int = x.Burst }
func _(x *github_com_weirlb_weir_config.HTTPRateLimit) {
	var _ github_com_weirlb_weir_config.Duration = x.Period
}
func _(x *github_com_weirlb_weir_config.HTTPRateLimit) { var _ string = x.Scope }
func _(x *github_com_weirlb_weir_config.HTTPRateLimit) {
	var _ *github_com_weirlb_weir_config.SourceCriterion = x.SourceCriterion
}

type _ = github_com_weirlb_weir_config.HTTPRouter

func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ []string = x.EntryPoints }
func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ string = x.Rule }
func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ string = x.RuleSyntax }
func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ []string = x.Middlewares }
func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ []string = x.ParentRefs }
func _(x *github_com_weirlb_weir_config.HTTPRouter) {
	var _ *github_com_weirlb_weir_config.HTTPRouterTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.HTTPRouter) {
	var _ *github_com_weirlb_weir_config.Observability = x.Observability
}
func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ []string = x.Below }
func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ string = x.DefaultOptions }
func _(x *github_com_weirlb_weir_config.HTTPRouter) { var _ func() bool = x.Blocks }

type _ = github_com_weirlb_weir_config.HTTPRouterTLS

func _(x *github_com_weirlb_weir_config.HTTPRouterTLS) { var _ string = x.Options }
func _(x *github_com_weirlb_weir_config.HTTPRouterTLS) { var _ string = x.CertResolver }
func _(x *github_com_weirlb_weir_config.HTTPRouterTLS) {
	var _ []github_com_weirlb_weir_config.TLSDomain = x.Domains
}

type _ = github_com_weirlb_weir_config.HTTPServer

func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ bool = x.PreservePath }
func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ int = x.MaxConnections }
func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ int = x.CheckPort }
func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ string = x.Zone }
func _(x *github_com_weirlb_weir_config.HTTPServer) {
	var _ func() (scheme string, addr net_netip.AddrPort) = x.AddrPort
}
func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ func() string = x.BasePath }
func _(x *github_com_weirlb_weir_config.HTTPServer) {
	var _ func() (name string, port uint16) = x.HostPort
}
func _(x *github_com_weirlb_weir_config.HTTPServer) { var _ func() string = x.Socket }

type _ = github_com_weirlb_weir_config.HTTPServersTransport

func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ string = x.ServerName }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ bool = x.InsecureSkipVerify }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ []string = x.RootCAs }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) {
	var _ []github_com_weirlb_weir_config.KeyPair = x.Certificates
}
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ string = x.PeerCertURI }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) {
	var _ []github_com_weirlb_weir_config.CertificateName = x.PeerCertSANs
}
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ []string = x.CipherSuites }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ string = x.MinVersion }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ string = x.MaxVersion }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ int = x.MaxIdleConnsPerHost }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ int = x.MaxRequestsPerConn }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ int = x.MaxResponseHeaderBytes }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ int = x.MaxResponseHeaders }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ int = x.MaxInterimResponses }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ int = x.MaxStreamWindow }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ int = x.MaxControlFrames }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) { var _ bool = x.DisableHTTP2 }
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) {
	var _ github_com_weirlb_weir_config.ForwardingTimeouts = x.ForwardingTimeouts
}
func _(x *github_com_weirlb_weir_config.HTTPServersTransport) {
	var _ *github_com_weirlb_weir_config.SendProxyProtocol = x.ProxyProtocol
}

type _ = github_com_weirlb_weir_config.HTTPServersTransportRef

func _(x *github_com_weirlb_weir_config.HTTPServersTransportRef) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.HTTPServersTransportRef) {
	var _ *github_com_weirlb_weir_config.HTTPServersTransport = x.Inline
}

type _ = github_com_weirlb_weir_config.HTTPService

func _(x *github_com_weirlb_weir_config.HTTPService) {
	var _ *github_com_weirlb_weir_config.HTTPLoadBalancer = x.LoadBalancer
}
func _(x *github_com_weirlb_weir_config.HTTPService) {
	var _ *github_com_weirlb_weir_config.HTTPWeighted = x.Weighted
}
func _(x *github_com_weirlb_weir_config.HTTPService) {
	var _ *github_com_weirlb_weir_config.HighestRandomWeight = x.HighestRandomWeight
}
func _(x *github_com_weirlb_weir_config.HTTPService) {
	var _ *github_com_weirlb_weir_config.HTTPFailover = x.Failover
}
func _(x *github_com_weirlb_weir_config.HTTPService) {
	var _ *github_com_weirlb_weir_config.Mirroring = x.Mirroring
}
func _(x *github_com_weirlb_weir_config.HTTPService) {
	var _ *github_com_weirlb_weir_config.Reply = x.Reply
}
func _(x *github_com_weirlb_weir_config.HTTPService) {
	var _ *github_com_weirlb_weir_config.AdminPages = x.Admin
}

type _ = github_com_weirlb_weir_config.HTTPSource

func _(x *github_com_weirlb_weir_config.HTTPSource) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_config.HTTPSource) {
	var _ github_com_weirlb_weir_config.Duration = x.Interval
}
func _(x *github_com_weirlb_weir_config.HTTPSource) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.HTTPSource) { var _ map[string]string = x.Headers }
func _(x *github_com_weirlb_weir_config.HTTPSource) {
	var _ *github_com_weirlb_weir_config.SourceTLS = x.TLS
}

type _ = github_com_weirlb_weir_config.HTTPWeighted

func _(x *github_com_weirlb_weir_config.HTTPWeighted) {
	var _ []github_com_weirlb_weir_config.WeightedService = x.Services
}
func _(x *github_com_weirlb_weir_config.HTTPWeighted) {
	var _ *github_com_weirlb_weir_config.Sticky = x.Sticky
}
func _(x *github_com_weirlb_weir_config.HTTPWeighted) { var _ bool = x.KeepShares }
func _(x *github_com_weirlb_weir_config.HTTPWeighted) {
	var _ *github_com_weirlb_weir_config.EmptyObject = x.HealthCheck
}

type _ = github_com_weirlb_weir_config.HeaderRewrite

func _(x *github_com_weirlb_weir_config.HeaderRewrite) { var _ string = x.Header }
func _(x *github_com_weirlb_weir_config.HeaderRewrite) { var _ string = x.Regex }
func _(x *github_com_weirlb_weir_config.HeaderRewrite) { var _ string = x.Replacement }

type _ = github_com_weirlb_weir_config.Headers

func _(x *github_com_weirlb_weir_config.Headers) { var _ map[string]string = x.CustomRequestHeaders }
func _(x *github_com_weirlb_weir_config.Headers) { var _ map[string]string = x.CustomResponseHeaders }
func _(x *github_com_weirlb_weir_config.Headers) { var _ map[string]string = x.AddRequestHeaders }
func _(x *github_com_weirlb_weir_config.Headers) { var _ map[string]string = x.AddResponseHeaders }
func _(x *github_com_weirlb_weir_config.Headers) { var _ bool = x.AccessControlAllowCredentials }
func _(x *github_com_weirlb_weir_config.Headers) { var _ []string = x.AccessControlAllowHeaders }
func _(x *github_com_weirlb_weir_config.Headers) { var _ []string = x.AccessControlAllowMethods }
func _(x *github_com_weirlb_weir_config.Headers) { var _ []string = x.AccessControlAllowOriginList }
func _(x *github_com_weirlb_weir_config.Headers) {
	var _ []string = x.AccessControlAllowOriginListRegex
}
func _(x *github_com_weirlb_weir_config.Headers) { var _ []string = x.AccessControlExposeHeaders }
func _(x *github_com_weirlb_weir_config.Headers) { var _ int = x.AccessControlMaxAge }
func _(x *github_com_weirlb_weir_config.Headers) { var _ bool = x.AddVaryHeader }
func _(x *github_com_weirlb_weir_config.Headers) { var _ []string = x.AllowedHosts }
func _(x *github_com_weirlb_weir_config.Headers) { var _ []string = x.HostsProxyHeaders }
func _(x *github_com_weirlb_weir_config.Headers) { var _ map[string]string = x.SSLProxyHeaders }
func _(x *github_com_weirlb_weir_config.Headers) { var _ int = x.STSSeconds }
func _(x *github_com_weirlb_weir_config.Headers) { var _ bool = x.STSIncludeSubdomains }
func _(x *github_com_weirlb_weir_config.Headers) { var _ bool = x.STSPreload }
func _(x *github_com_weirlb_weir_config.Headers) { var _ bool = x.ForceSTSHeader }
func _(x *github_com_weirlb_weir_config.Headers) { var _ bool = x.FrameDeny }
func _(x *github_com_weirlb_weir_config.Headers) { var _ string = x.CustomFrameOptionsValue }
func _(x *github_com_weirlb_weir_config.Headers) { var _ bool = x.ContentTypeNosniff }
func _(x *github_com_weirlb_weir_config.Headers) { var _ bool = x.BrowserXSSFilter }
func _(x *github_com_weirlb_weir_config.Headers) { var _ string = x.CustomBrowserXSSValue }
func _(x *github_com_weirlb_weir_config.Headers) { var _ string = x.ContentSecurityPolicy }
func _(x *github_com_weirlb_weir_config.Headers) { var _ string = x.ContentSecurityPolicyReportOnly }
func _(x *github_com_weirlb_weir_config.Headers) { var _ string = x.PublicKey }
func _(x *github_com_weirlb_weir_config.Headers) { var _ string = x.ReferrerPolicy }
func _(x *github_com_weirlb_weir_config.Headers) { var _ string = x.PermissionsPolicy }
func _(x *github_com_weirlb_weir_config.Headers) { var _ bool = x.IsDevelopment }

type _ = github_com_weirlb_weir_config.HealthCheck

func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Type }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Mode }
func _(x *github_com_weirlb_weir_config.HealthCheck) {
	var _ github_com_weirlb_weir_config.Duration = x.Interval
}
func _(x *github_com_weirlb_weir_config.HealthCheck) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ int = x.Fall }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ int = x.Rise }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ int = x.Jitter }
func _(x *github_com_weirlb_weir_config.HealthCheck) {
	var _ github_com_weirlb_weir_config.Duration = x.FastInterval
}
func _(x *github_com_weirlb_weir_config.HealthCheck) {
	var _ github_com_weirlb_weir_config.Duration = x.Unhealthy
}
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ int = x.Port }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Send }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Expect }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Scheme }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ int = x.MaxStatus }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Hostname }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ map[string]string = x.Headers }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ *bool = x.FollowRedirects }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Role }
func _(x *github_com_weirlb_weir_config.HealthCheck) {
	var _ github_com_weirlb_weir_config.Duration = x.MaxLag
}
func _(x *github_com_weirlb_weir_config.HealthCheck) {
	var _ *github_com_weirlb_weir_config.Sentinel = x.Sentinel
}
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.User }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.PasswordFile }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Database }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.RecordType }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ []string = x.Command }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.Query }
func _(x *github_com_weirlb_weir_config.HealthCheck) {
	var _ *github_com_weirlb_weir_config.AgentCheck = x.Agent
}
func _(x *github_com_weirlb_weir_config.HealthCheck) {
	var _ []github_com_weirlb_weir_config.CheckStep = x.Steps
}
func _(x *github_com_weirlb_weir_config.HealthCheck) {
	var _ *github_com_weirlb_weir_config.CheckTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.PasswordEnv }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.PgpassFile }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ int = x.ExpectWithin }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ bool = x.Strict }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ string = x.HTTPVersion }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ bool = x.NoDefaultHeaders }
func _(x *github_com_weirlb_weir_config.HealthCheck) { var _ bool = x.Conclusive }

type _ = github_com_weirlb_weir_config.HetznerDriver

func _(x *github_com_weirlb_weir_config.HetznerDriver) { var _ string = x.TokenFile }
func _(x *github_com_weirlb_weir_config.HetznerDriver) { var _ int = x.Server }

type _ = github_com_weirlb_weir_config.Hidden

func _(x *github_com_weirlb_weir_config.Hidden) {
	var _ func(protocol string, do func(name string, middlewares []string)) = x.EachRouter
}
func _(x *github_com_weirlb_weir_config.Hidden) {
	var _ func(protocol string, kind string) []string = x.Names
}
func _(x *github_com_weirlb_weir_config.Hidden) {
	var _ func(protocol string, kind string, name string) []byte = x.Object
}
func _(x *github_com_weirlb_weir_config.Hidden) { var _ func() []byte = x.Settings }
func _(x *github_com_weirlb_weir_config.Hidden) { var _ func(w io.Writer) error = x.WriteJSON }
func _()                                        { var _ func(message string) string = github_com_weirlb_weir_config.HideURLs }

type _ = github_com_weirlb_weir_config.HighestRandomWeight

func _(x *github_com_weirlb_weir_config.HighestRandomWeight) {
	var _ []github_com_weirlb_weir_config.WeightedService = x.Services
}
func _(x *github_com_weirlb_weir_config.HighestRandomWeight) {
	var _ *github_com_weirlb_weir_config.EmptyObject = x.HealthCheck
}

type _ = github_com_weirlb_weir_config.IPAllowList

func _(x *github_com_weirlb_weir_config.IPAllowList) { var _ []net_netip.Prefix = x.SourceRange }

type _ = github_com_weirlb_weir_config.IPStrategy

func _(x *github_com_weirlb_weir_config.IPStrategy) { var _ int = x.Depth }
func _(x *github_com_weirlb_weir_config.IPStrategy) { var _ []net_netip.Prefix = x.ExcludedIPs }
func _(x *github_com_weirlb_weir_config.IPStrategy) { var _ int = x.IPv6Subnet }
func _(x *github_com_weirlb_weir_config.IPStrategy) { var _ bool = x.TrustedProxies }
func _() {
	var _ func(file string, flags []string, environ []string) (text []byte, err error) = github_com_weirlb_weir_config.Import
}

type _ = github_com_weirlb_weir_config.InFlightConn

func _(x *github_com_weirlb_weir_config.InFlightConn) { var _ int = x.Amount }
func _(x *github_com_weirlb_weir_config.InFlightConn) { var _ string = x.Scope }

type _ = github_com_weirlb_weir_config.InFlightReq

func _(x *github_com_weirlb_weir_config.InFlightReq) { var _ int = x.Amount }
func _(x *github_com_weirlb_weir_config.InFlightReq) { var _ string = x.Scope }
func _(x *github_com_weirlb_weir_config.InFlightReq) {
	var _ *github_com_weirlb_weir_config.SourceCriterion = x.SourceCriterion
}

type _ = github_com_weirlb_weir_config.IngressEndpoint

func _(x *github_com_weirlb_weir_config.IngressEndpoint) { var _ string = x.IP }
func _(x *github_com_weirlb_weir_config.IngressEndpoint) { var _ string = x.Hostname }
func _(x *github_com_weirlb_weir_config.IngressEndpoint) { var _ string = x.PublishedService }

type _ = github_com_weirlb_weir_config.IngressEntryPoint

func _(x *github_com_weirlb_weir_config.IngressEntryPoint) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.IngressEntryPoint) { var _ bool = x.TLS }
func _(x *github_com_weirlb_weir_config.IngressEntryPoint) { var _ bool = x.Default }
func _()                                                   { var _ func(arg string) bool = github_com_weirlb_weir_config.IsTraefikFlag }

type _ = github_com_weirlb_weir_config.JWT

func _(x *github_com_weirlb_weir_config.JWT) { var _ []github_com_weirlb_weir_config.JWTKey = x.Keys }
func _(x *github_com_weirlb_weir_config.JWT) { var _ string = x.JWKSURL }
func _(x *github_com_weirlb_weir_config.JWT) {
	var _ github_com_weirlb_weir_config.Duration = x.JWKSRefresh
}
func _(x *github_com_weirlb_weir_config.JWT) { var _ []string = x.Algorithms }
func _(x *github_com_weirlb_weir_config.JWT) { var _ string = x.Issuer }
func _(x *github_com_weirlb_weir_config.JWT) { var _ []string = x.Audience }
func _(x *github_com_weirlb_weir_config.JWT) { var _ github_com_weirlb_weir_config.Duration = x.Leeway }
func _(x *github_com_weirlb_weir_config.JWT) { var _ bool = x.AllowNoExpiry }
func _(x *github_com_weirlb_weir_config.JWT) { var _ map[string]string = x.RequiredClaims }
func _(x *github_com_weirlb_weir_config.JWT) { var _ map[string]string = x.ForwardHeaders }
func _(x *github_com_weirlb_weir_config.JWT) { var _ string = x.Header }
func _(x *github_com_weirlb_weir_config.JWT) { var _ string = x.Cookie }
func _(x *github_com_weirlb_weir_config.JWT) { var _ string = x.Query }
func _(x *github_com_weirlb_weir_config.JWT) { var _ bool = x.RemoveToken }

type _ = github_com_weirlb_weir_config.JWTKey

func _(x *github_com_weirlb_weir_config.JWTKey) { var _ string = x.File }
func _(x *github_com_weirlb_weir_config.JWTKey) { var _ string = x.Secret }
func _(x *github_com_weirlb_weir_config.JWTKey) { var _ string = x.SecretFile }
func _(x *github_com_weirlb_weir_config.JWTKey) { var _ string = x.ID }

type _ = github_com_weirlb_weir_config.KeyPair

func _(x *github_com_weirlb_weir_config.KeyPair) { var _ string = x.CertFile }
func _(x *github_com_weirlb_weir_config.KeyPair) { var _ string = x.KeyFile }

type _ = github_com_weirlb_weir_config.KubernetesAPI

func _(x *github_com_weirlb_weir_config.KubernetesAPI) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.KubernetesAPI) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_config.KubernetesAPI) { var _ string = x.CertAuthFilePath }
func _(x *github_com_weirlb_weir_config.KubernetesAPI) { var _ []string = x.Namespaces }

type _ = github_com_weirlb_weir_config.KubernetesCRDProvider

func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ string = x.CertAuthFilePath }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ []string = x.Namespaces }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ string = x.LabelSelector }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ string = x.IngressClass }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ bool = x.AllowCrossNamespace }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) {
	var _ []string = x.CrossProviderNamespaces
}
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.ThrottleDuration
}
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ bool = x.AllowEmptyServices }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) {
	var _ bool = x.AllowExternalNameServices
}
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ bool = x.NativeLBByDefault }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ bool = x.SafeNaming }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) { var _ string = x.DefaultTLSNamespace }
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) {
	var _ bool = x.DisableClusterScopeResources
}
func _(x *github_com_weirlb_weir_config.KubernetesCRDProvider) {
	var _ func() github_com_weirlb_weir_config.KubernetesAPI = x.API
}

type _ = github_com_weirlb_weir_config.KubernetesGatewayProvider

func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) { var _ string = x.CertAuthFilePath }
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) { var _ []string = x.Namespaces }
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) { var _ string = x.LabelSelector }
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) {
	var _ *github_com_weirlb_weir_config.KubernetesStatusAddress = x.StatusAddress
}
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) {
	var _ []net_netip.Prefix = x.Addresses
}
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) {
	var _ []string = x.CrossProviderNamespaces
}
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.ThrottleDuration
}
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) {
	var _ bool = x.ExperimentalChannel
}
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) { var _ bool = x.NativeLBByDefault }
func _(x *github_com_weirlb_weir_config.KubernetesGatewayProvider) {
	var _ func() github_com_weirlb_weir_config.KubernetesAPI = x.API
}

type _ = github_com_weirlb_weir_config.KubernetesIngressNGINXProvider

func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.CertAuthFilePath
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.WatchNamespace
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.WatchNamespaceSelector
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.IngressClass
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.ControllerClass
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ bool = x.IngressClassByName
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ bool = x.WatchIngressWithoutClass
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.PublishService
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ []string = x.PublishStatusAddress
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.HTTPEntryPoint
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.HTTPSEntryPoint
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) { var _ string = x.ConfigMap }
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.TCPServicesConfigMap
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.UDPServicesConfigMap
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.DefaultSSLCertificate
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.DefaultBackendService
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ bool = x.AllowSnippetAnnotations
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ bool = x.AllowCrossNamespaceResources
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ []string = x.CrossProviderNamespaces
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ bool = x.DisableSvcExternalName
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ []string = x.GlobalAllowedResponseHeaders
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.GlobalAuthURL
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ *github_com_weirlb_weir_config.IPStrategy = x.IPAllowListStrategy
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ []string = x.CustomHTTPErrors
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) { var _ int = x.ProxyBodySize }
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ int = x.ProxyConnectTimeout
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ int = x.ProxyReadTimeout
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ string = x.ProxyNextUpstream
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ int = x.ProxyNextUpstreamTries
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ int = x.ProxyNextUpstreamTimeout
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ int = x.UpstreamKeepaliveTimeout
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.ThrottleDuration
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ int = x.ClientBodyBufferSize
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ bool = x.ProxyBuffering
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ int = x.ProxyBufferSize
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ int = x.ProxyBuffersNumber
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ bool = x.ProxyRequestBuffering
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ int = x.ProxySendTimeout
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ bool = x.StrictValidatePathType
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ []github_com_weirlb_weir_config.IngressEntryPoint = x.EntryPoints
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider) {
	var _ func() github_com_weirlb_weir_config.KubernetesAPI = x.API
}

type _ = github_com_weirlb_weir_config.KubernetesIngressProvider

func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) { var _ string = x.CertAuthFilePath }
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) { var _ []string = x.Namespaces }
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) { var _ string = x.LabelSelector }
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) { var _ string = x.IngressClass }
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) {
	var _ *github_com_weirlb_weir_config.IngressEndpoint = x.IngressEndpoint
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) {
	var _ []string = x.CrossProviderNamespaces
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.ThrottleDuration
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) { var _ bool = x.AllowEmptyServices }
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) {
	var _ bool = x.AllowExternalNameServices
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) {
	var _ bool = x.DisableClusterScopeResources
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) { var _ bool = x.NativeLBByDefault }
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) {
	var _ bool = x.DisableIngressClassLookup
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) {
	var _ bool = x.StrictPrefixMatching
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) {
	var _ []github_com_weirlb_weir_config.IngressEntryPoint = x.EntryPoints
}
func _(x *github_com_weirlb_weir_config.KubernetesIngressProvider) {
	var _ func() github_com_weirlb_weir_config.KubernetesAPI = x.API
}

type _ = github_com_weirlb_weir_config.KubernetesService

func _(x *github_com_weirlb_weir_config.KubernetesService) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.KubernetesService) { var _ string = x.Namespace }

type _ = github_com_weirlb_weir_config.KubernetesServiceProvider

func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) { var _ string = x.CertAuthFilePath }
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) {
	var _ map[string]*github_com_weirlb_weir_config.AddressPool = x.Pools
}
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) {
	var _ string = x.LoadBalancerClass
}
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) { var _ bool = x.DefaultClass }
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) { var _ bool = x.OnNode }
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) { var _ bool = x.IgnoreExcludeLabel }
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) { var _ string = x.Targets }
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) {
	var _ string = x.PasswordDirectory
}
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.GraceTimeOut
}
func _(x *github_com_weirlb_weir_config.KubernetesServiceProvider) {
	var _ func() github_com_weirlb_weir_config.KubernetesAPI = x.API
}

type _ = github_com_weirlb_weir_config.KubernetesStatusAddress

func _(x *github_com_weirlb_weir_config.KubernetesStatusAddress) { var _ string = x.IP }
func _(x *github_com_weirlb_weir_config.KubernetesStatusAddress) { var _ string = x.Hostname }
func _(x *github_com_weirlb_weir_config.KubernetesStatusAddress) {
	var _ *github_com_weirlb_weir_config.KubernetesService = x.Service
}

type _ = github_com_weirlb_weir_config.LifeCycle

func _(x *github_com_weirlb_weir_config.LifeCycle) {
	var _ github_com_weirlb_weir_config.Duration = x.RequestAcceptGraceTimeout
}
func _(x *github_com_weirlb_weir_config.LifeCycle) {
	var _ github_com_weirlb_weir_config.Duration = x.GraceTimeOut
}

type _ = github_com_weirlb_weir_config.Listen

func _(x *github_com_weirlb_weir_config.Listen) { var _ string = x.Network }
func _(x *github_com_weirlb_weir_config.Listen) { var _ net_netip.Addr = x.Addr }
func _(x *github_com_weirlb_weir_config.Listen) { var _ uint16 = x.First }
func _(x *github_com_weirlb_weir_config.Listen) { var _ uint16 = x.Last }
func _() {
	var _ func(paths ...string) (*github_com_weirlb_weir_config.Config, error) = github_com_weirlb_weir_config.Load
}

type _ = github_com_weirlb_weir_config.LoadBalancer

func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ string = x.Strategy }
func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ string = x.HashKey }
func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ *bool = x.HashServerPort }
func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ string = x.StickTable }
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ []github_com_weirlb_weir_config.Server = x.Servers
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ bool = x.KeepPort }
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ github_com_weirlb_weir_config.Discovery = x.Discovery
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ *github_com_weirlb_weir_config.HealthCheck = x.HealthCheck
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ github_com_weirlb_weir_config.PassiveHealthCheck = x.PassiveHealthCheck
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ string = x.OnUnhealthy }
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.SlowStart
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.Rebalance
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ int = x.PanicThreshold }
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ github_com_weirlb_weir_config.Connect = x.Connect
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ github_com_weirlb_weir_config.Queue = x.Queue
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.HoldFor
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ *github_com_weirlb_weir_config.OnDemand = x.OnDemand
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ github_com_weirlb_weir_config.ServersTransportRef = x.ServersTransport
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ *bool = x.ActiveStandby }
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.FailbackAfter
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ string = x.SourceAddress }
func _(x *github_com_weirlb_weir_config.LoadBalancer) {
	var _ *github_com_weirlb_weir_config.PreferZone = x.PreferZone
}
func _(x *github_com_weirlb_weir_config.LoadBalancer) { var _ func() bool = x.SpeaksMySQL }
func _() {
	var _ func(texts []github_com_weirlb_weir_config.Text) (*github_com_weirlb_weir_config.Config, error) = github_com_weirlb_weir_config.LoadTexts
}

type _ = github_com_weirlb_weir_config.Loader

func _(x *github_com_weirlb_weir_config.Loader) { var _ []string = x.Paths }
func _(x *github_com_weirlb_weir_config.Loader) { var _ *github_com_spf13_pflag.FlagSet = x.Flags }
func _(x *github_com_weirlb_weir_config.Loader) { var _ bool = x.Strict }
func _(x *github_com_weirlb_weir_config.Loader) { var _ bool = x.Starts }
func _(x *github_com_weirlb_weir_config.Loader) { var _ func(file string) []byte = x.Previous }
func _(x *github_com_weirlb_weir_config.Loader) {
	var _ *github_com_weirlb_weir_config.TraefikStart = x.Traefik
}
func _(x *github_com_weirlb_weir_config.Loader) {
	var _ func() (*github_com_weirlb_weir_config.Config, error) = x.Load
}
func _(x *github_com_weirlb_weir_config.Loader) {
	var _ func(base *github_com_weirlb_weir_config.Config, snapshot *github_com_weirlb_weir_config.Snapshot) *github_com_weirlb_weir_config.Config = x.LoadChanges
}
func _(x *github_com_weirlb_weir_config.Loader) { var _ func() bool = x.StartsInPart }

type _ = github_com_weirlb_weir_config.Log

func _(x *github_com_weirlb_weir_config.Log) { var _ string = x.Level }
func _(x *github_com_weirlb_weir_config.Log) { var _ string = x.Format }
func _(x *github_com_weirlb_weir_config.Log) { var _ bool = x.Failures }
func _(x *github_com_weirlb_weir_config.Log) { var _ string = x.Path }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_config.MaxClusterAddresses)-(24)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_config.MaxClusterKeys)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_config.MaxClusterName)-(128)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_config.MaxNodeName)-(255)]

type _ = github_com_weirlb_weir_config.MaxSessionsPerSource

func _(x *github_com_weirlb_weir_config.MaxSessionsPerSource) { var _ int = x.Amount }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_config.MaxVirtualIPs)-(512)]

type _ = github_com_weirlb_weir_config.Metrics

func _(x *github_com_weirlb_weir_config.Metrics) {
	var _ *github_com_weirlb_weir_config.PrometheusMetrics = x.Prometheus
}
func _(x *github_com_weirlb_weir_config.Metrics) { var _ bool = x.IdleSeries }
func _(x *github_com_weirlb_weir_config.Metrics) { var _ bool = x.AddInternals }
func _(x *github_com_weirlb_weir_config.Metrics) { var _ func() bool = x.HasTraefikNames }
func _(x *github_com_weirlb_weir_config.Metrics) {
	var _ func() github_com_weirlb_weir_config.PrometheusMetrics = x.Selected
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_config.MinClusterKey)-(16)]

type _ = github_com_weirlb_weir_config.Mirror

func _(x *github_com_weirlb_weir_config.Mirror) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.Mirror) { var _ int = x.Percent }

type _ = github_com_weirlb_weir_config.Mirroring

func _(x *github_com_weirlb_weir_config.Mirroring) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_config.Mirroring) {
	var _ []github_com_weirlb_weir_config.Mirror = x.Mirrors
}
func _(x *github_com_weirlb_weir_config.Mirroring) { var _ bool = x.MirrorBody }
func _(x *github_com_weirlb_weir_config.Mirroring) { var _ int = x.MaxBodySize }
func _(x *github_com_weirlb_weir_config.Mirroring) {
	var _ *github_com_weirlb_weir_config.EmptyObject = x.HealthCheck
}

type _ = github_com_weirlb_weir_config.Missing

func _(x *github_com_weirlb_weir_config.Missing) { var _ string = x.Provider }
func _(x *github_com_weirlb_weir_config.Missing) {
	var _ github_com_weirlb_weir_config.Problem = x.Problem
}
func _(x *github_com_weirlb_weir_config.Missing) { var _ func() string = x.Awaited }
func _(x *github_com_weirlb_weir_config.Missing) { var _ func() string = x.Error }
func _(x *github_com_weirlb_weir_config.Missing) { var _ func() string = x.Object }

type _ = github_com_weirlb_weir_config.NamedFile

func _(x *github_com_weirlb_weir_config.NamedFile) { var _ string = x.At }
func _(x *github_com_weirlb_weir_config.NamedFile) { var _ string = x.File }
func _() {
	var _ func() func(name string, data []byte) (map[string]any, error) = github_com_weirlb_weir_config.NewDocumentParser
}

type _ = github_com_weirlb_weir_config.NomadEndpoint

func _(x *github_com_weirlb_weir_config.NomadEndpoint) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.NomadEndpoint) { var _ string = x.Region }
func _(x *github_com_weirlb_weir_config.NomadEndpoint) { var _ string = x.Token }
func _(x *github_com_weirlb_weir_config.NomadEndpoint) {
	var _ github_com_weirlb_weir_config.Duration = x.WaitTime
}
func _(x *github_com_weirlb_weir_config.NomadEndpoint) {
	var _ *github_com_weirlb_weir_config.ProviderTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.NomadEndpoint) { var _ func() string = x.URL }

type _ = github_com_weirlb_weir_config.NomadProvider

func _(x *github_com_weirlb_weir_config.NomadProvider) {
	var _ github_com_weirlb_weir_config.NomadEndpoint = x.Endpoint
}
func _(x *github_com_weirlb_weir_config.NomadProvider) { var _ string = x.Prefix }
func _(x *github_com_weirlb_weir_config.NomadProvider) { var _ bool = x.Watch }
func _(x *github_com_weirlb_weir_config.NomadProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.RefreshInterval
}
func _(x *github_com_weirlb_weir_config.NomadProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.ThrottleDuration
}
func _(x *github_com_weirlb_weir_config.NomadProvider) { var _ bool = x.ExposedByDefault }
func _(x *github_com_weirlb_weir_config.NomadProvider) { var _ string = x.Constraints }
func _(x *github_com_weirlb_weir_config.NomadProvider) { var _ string = x.DefaultRule }
func _(x *github_com_weirlb_weir_config.NomadProvider) { var _ []string = x.Namespaces }
func _(x *github_com_weirlb_weir_config.NomadProvider) { var _ bool = x.Stale }
func _(x *github_com_weirlb_weir_config.NomadProvider) { var _ bool = x.AllowEmptyServices }
func _(x *github_com_weirlb_weir_config.NomadProvider) {
	var _ func(name string, instance string, labels map[string]string) (string, error) = x.RuleOf
}

type _ = github_com_weirlb_weir_config.OTLP

func _(x *github_com_weirlb_weir_config.OTLP) { var _ *github_com_weirlb_weir_config.OTLPHTTP = x.HTTP }
func _(x *github_com_weirlb_weir_config.OTLP) { var _ *github_com_weirlb_weir_config.OTLPGRPC = x.GRPC }
func _(x *github_com_weirlb_weir_config.OTLP) {
	var _ func() (at string, t *github_com_weirlb_weir_config.OTLPTLS) = x.TLSOf
}

type _ = github_com_weirlb_weir_config.OTLPGRPC

func _(x *github_com_weirlb_weir_config.OTLPGRPC) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.OTLPGRPC) { var _ bool = x.Insecure }
func _(x *github_com_weirlb_weir_config.OTLPGRPC) { var _ map[string]string = x.Headers }
func _(x *github_com_weirlb_weir_config.OTLPGRPC) {
	var _ *github_com_weirlb_weir_config.OTLPTLS = x.TLS
}

type _ = github_com_weirlb_weir_config.OTLPHTTP

func _(x *github_com_weirlb_weir_config.OTLPHTTP) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.OTLPHTTP) { var _ map[string]string = x.Headers }
func _(x *github_com_weirlb_weir_config.OTLPHTTP) {
	var _ *github_com_weirlb_weir_config.OTLPTLS = x.TLS
}

type _ = github_com_weirlb_weir_config.OTLPTLS

func _(x *github_com_weirlb_weir_config.OTLPTLS) { var _ string = x.CA }
func _(x *github_com_weirlb_weir_config.OTLPTLS) { var _ string = x.Cert }
func _(x *github_com_weirlb_weir_config.OTLPTLS) { var _ string = x.Key }
func _(x *github_com_weirlb_weir_config.OTLPTLS) { var _ bool = x.InsecureSkipVerify }

type _ = github_com_weirlb_weir_config.Observability

func _(x *github_com_weirlb_weir_config.Observability) { var _ *bool = x.AccessLogs }
func _(x *github_com_weirlb_weir_config.Observability) { var _ *bool = x.Metrics }
func _(x *github_com_weirlb_weir_config.Observability) { var _ *bool = x.Tracing }
func _(x *github_com_weirlb_weir_config.Observability) { var _ string = x.TraceVerbosity }

type _ = github_com_weirlb_weir_config.OnDemand

func _(x *github_com_weirlb_weir_config.OnDemand) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_config.OnDemand) { var _ []string = x.Command }
func _(x *github_com_weirlb_weir_config.OnDemand) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.OnDemand) {
	var _ github_com_weirlb_weir_config.Duration = x.Interval
}
func _() { var _ func(text string) (blocks []byte, ok bool) = github_com_weirlb_weir_config.PEM }
func _() {
	var _ func(name string, data []byte) (*github_com_weirlb_weir_config.Config, error) = github_com_weirlb_weir_config.Parse
}
func _() { var _ func(content []byte) (string, error) = github_com_weirlb_weir_config.ParseAdminToken }
func _() {
	var _ func(file string, text []byte) ([][]byte, error) = github_com_weirlb_weir_config.ParseClusterKeys
}
func _() { var _ func(s string) (uint32, bool) = github_com_weirlb_weir_config.ParseCommunity }
func _() {
	var _ func(chain []byte, key []byte) (*crypto_tls.Certificate, error) = github_com_weirlb_weir_config.ParseKeyPair
}
func _() {
	var _ func(address string) (github_com_weirlb_weir_config.Listen, error) = github_com_weirlb_weir_config.ParseListen
}
func _() {
	var _ func(s string) (github_com_weirlb_weir_config.Peer, error) = github_com_weirlb_weir_config.ParsePeer
}
func _() {
	var _ func(written string) (github_com_weirlb_weir_config.StatusRange, error) = github_com_weirlb_weir_config.ParseStatusRange
}

type _ = github_com_weirlb_weir_config.PassTLSClientCert

func _(x *github_com_weirlb_weir_config.PassTLSClientCert) { var _ bool = x.PEM }
func _(x *github_com_weirlb_weir_config.PassTLSClientCert) {
	var _ *github_com_weirlb_weir_config.TLSClientCertInfo = x.Info
}

type _ = github_com_weirlb_weir_config.PassiveHealthCheck

func _(x *github_com_weirlb_weir_config.PassiveHealthCheck) { var _ int = x.MaxFailedAttempts }
func _(x *github_com_weirlb_weir_config.PassiveHealthCheck) {
	var _ github_com_weirlb_weir_config.Duration = x.FailureWindow
}
func _(x *github_com_weirlb_weir_config.PassiveHealthCheck) {
	var _ github_com_weirlb_weir_config.Duration = x.EjectionTime
}
func _(x *github_com_weirlb_weir_config.PassiveHealthCheck) { var _ int = x.MaxEjectionPercent }
func _(x *github_com_weirlb_weir_config.PassiveHealthCheck) { var _ bool = x.EjectLast }

type _ = github_com_weirlb_weir_config.PathCharacters

func _(x *github_com_weirlb_weir_config.PathCharacters) { var _ bool = x.AllowEncodedSlash }
func _(x *github_com_weirlb_weir_config.PathCharacters) { var _ bool = x.AllowEncodedBackSlash }
func _(x *github_com_weirlb_weir_config.PathCharacters) { var _ bool = x.AllowEncodedNullCharacter }
func _(x *github_com_weirlb_weir_config.PathCharacters) { var _ bool = x.AllowEncodedSemicolon }
func _(x *github_com_weirlb_weir_config.PathCharacters) { var _ bool = x.AllowEncodedPercent }
func _(x *github_com_weirlb_weir_config.PathCharacters) { var _ bool = x.AllowEncodedQuestionMark }
func _(x *github_com_weirlb_weir_config.PathCharacters) { var _ bool = x.AllowEncodedHash }

type _ = github_com_weirlb_weir_config.PayloadRange

func _(x *github_com_weirlb_weir_config.PayloadRange) { var _ int = x.Offset }
func _(x *github_com_weirlb_weir_config.PayloadRange) { var _ int = x.Length }

type _ = github_com_weirlb_weir_config.Peer

func _(x *github_com_weirlb_weir_config.Peer) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_config.Peer) { var _ uint16 = x.Port }
func _(x *github_com_weirlb_weir_config.Peer) { var _ bool = x.SRV }

type _ = github_com_weirlb_weir_config.PlainCookie

func _(x *github_com_weirlb_weir_config.PlainCookie) { var _ map[string]string = x.Values }
func _(x *github_com_weirlb_weir_config.PlainCookie) { var _ string = x.Mode }
func _(x *github_com_weirlb_weir_config.PlainCookie) { var _ bool = x.Private }

type _ = github_com_weirlb_weir_config.Plugin

func _(x *github_com_weirlb_weir_config.Plugin) { var _ string = x.ModuleName }
func _(x *github_com_weirlb_weir_config.Plugin) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_config.Plugin) { var _ bool = x.BuiltIn }
func _(x *github_com_weirlb_weir_config.Plugin) { var _ string = x.WasmFile }
func _(x *github_com_weirlb_weir_config.Plugin) {
	var _ github_com_weirlb_weir_config.PluginSettings = x.Settings
}

type _ = github_com_weirlb_weir_config.PluginSettings

func _(x *github_com_weirlb_weir_config.PluginSettings) { var _ []string = x.Envs }
func _(x *github_com_weirlb_weir_config.PluginSettings) { var _ []string = x.Mounts }
func _(x *github_com_weirlb_weir_config.PluginSettings) { var _ int = x.MaxMemoryBytes }
func _(x *github_com_weirlb_weir_config.PluginSettings) { var _ int = x.MaxInstances }
func _(x *github_com_weirlb_weir_config.PluginSettings) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}

type _ = github_com_weirlb_weir_config.PreferZone

func _(x *github_com_weirlb_weir_config.PreferZone) { var _ int = x.MinHealthyPercent }

type _ = github_com_weirlb_weir_config.Problem

func _(x *github_com_weirlb_weir_config.Problem)                                        { var _ string = x.File }
func _(x *github_com_weirlb_weir_config.Problem)                                        { var _ int = x.Line }
func _(x *github_com_weirlb_weir_config.Problem)                                        { var _ int = x.Col }
func _(x *github_com_weirlb_weir_config.Problem)                                        { var _ string = x.Path }
func _(x *github_com_weirlb_weir_config.Problem)                                        { var _ string = x.Message }
func _(x *github_com_weirlb_weir_config.Problem)                                        { var _ string = x.Hint }
func _(x *github_com_weirlb_weir_config.Problem)                                        { var _ func() string = x.Error }
func _(x *github_com_weirlb_weir_config.Problem) *github_com_weirlb_weir_config.Problem { return x }

type _ = github_com_weirlb_weir_config.Problems

func _(x *github_com_weirlb_weir_config.Problems)                                         { var _ func() string = x.Error }
func _(x *github_com_weirlb_weir_config.Problems) *github_com_weirlb_weir_config.Problems { return x }

type _ = github_com_weirlb_weir_config.PrometheusMetrics

func _(x *github_com_weirlb_weir_config.PrometheusMetrics) { var _ bool = x.AddEntryPointsLabels }
func _(x *github_com_weirlb_weir_config.PrometheusMetrics) { var _ bool = x.AddRoutersLabels }
func _(x *github_com_weirlb_weir_config.PrometheusMetrics) { var _ bool = x.AddServicesLabels }
func _(x *github_com_weirlb_weir_config.PrometheusMetrics) { var _ bool = x.AddServersLabels }
func _(x *github_com_weirlb_weir_config.PrometheusMetrics) { var _ *bool = x.TraefikNames }
func _(x *github_com_weirlb_weir_config.PrometheusMetrics) {
	var _ *[]github_com_weirlb_weir_config.Duration = x.Buckets
}

type _ = github_com_weirlb_weir_config.Propagation

func _(x *github_com_weirlb_weir_config.Propagation) *github_com_weirlb_weir_config.EmptyObject {
	return x
}

type _ = github_com_weirlb_weir_config.Provided

func _(x *github_com_weirlb_weir_config.Provided) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_config.Provided) { var _ string = x.From }
func _(x *github_com_weirlb_weir_config.Provided) { var _ any = x.Value }
func _(x *github_com_weirlb_weir_config.Provided) {
	var _ *github_com_weirlb_weir_config.Provided = x.Else
}
func _(x *github_com_weirlb_weir_config.Provided) { var _ func() iter.Seq[string] = x.Names }

type _ = github_com_weirlb_weir_config.ProviderAuth

func _(x *github_com_weirlb_weir_config.ProviderAuth) { var _ string = x.Username }
func _(x *github_com_weirlb_weir_config.ProviderAuth) { var _ string = x.Password }

type _ = github_com_weirlb_weir_config.ProviderTLS

func _(x *github_com_weirlb_weir_config.ProviderTLS) { var _ string = x.CA }
func _(x *github_com_weirlb_weir_config.ProviderTLS) { var _ string = x.Cert }
func _(x *github_com_weirlb_weir_config.ProviderTLS) { var _ string = x.Key }
func _(x *github_com_weirlb_weir_config.ProviderTLS) { var _ bool = x.InsecureSkipVerify }
func _(x *github_com_weirlb_weir_config.ProviderTLS) {
	var _ func() (*crypto_tls.Config, error) = x.Client
}

type _ = github_com_weirlb_weir_config.Providers

func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.DockerProvider = x.Docker
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.SwarmProvider = x.Swarm
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.HTTPProvider = x.HTTP
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.EtcdProvider = x.Etcd
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.RedisProvider = x.Redis
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.ZooKeeperProvider = x.ZooKeeper
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.ConsulProvider = x.Consul
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.ConsulCatalogProvider = x.ConsulCatalog
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.NomadProvider = x.Nomad
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.ECSProvider = x.ECS
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.KubernetesGatewayProvider = x.KubernetesGateway
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.KubernetesIngressProvider = x.KubernetesIngress
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.KubernetesCRDProvider = x.KubernetesCRD
}
func _(x *github_com_weirlb_weir_config.Providers) { var _ []string = x.Precedence }
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ map[string]*github_com_weirlb_weir_config.Confinement = x.Confinement
}
func _(x *github_com_weirlb_weir_config.Providers) { var _ []string = x.UsersFileDirectories }
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ github_com_weirlb_weir_config.Duration = x.SnapshotMaxAge
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ github_com_weirlb_weir_config.Duration = x.ThrottleDuration
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.KubernetesIngressNGINXProvider = x.KubernetesIngressNGINX
}
func _(x *github_com_weirlb_weir_config.Providers) {
	var _ *github_com_weirlb_weir_config.KubernetesServiceProvider = x.KubernetesService
}
func _(x *github_com_weirlb_weir_config.Providers) { var _ func(router string) int = x.Rank }

type _ = github_com_weirlb_weir_config.ProxyProtocol

func _(x *github_com_weirlb_weir_config.ProxyProtocol) { var _ []net_netip.Prefix = x.TrustedIPs }
func _(x *github_com_weirlb_weir_config.ProxyProtocol) { var _ bool = x.Insecure }
func _(x *github_com_weirlb_weir_config.ProxyProtocol) { var _ bool = x.Require }

type _ = github_com_weirlb_weir_config.QUICLB

func _(x *github_com_weirlb_weir_config.QUICLB) { var _ int = x.ConfigID }
func _(x *github_com_weirlb_weir_config.QUICLB) { var _ int = x.NonceLength }
func _(x *github_com_weirlb_weir_config.QUICLB) { var _ string = x.Key }
func _(x *github_com_weirlb_weir_config.QUICLB) { var _ map[string]string = x.ServerIDs }

type _ = github_com_weirlb_weir_config.Queue

func _(x *github_com_weirlb_weir_config.Queue) { var _ int = x.Limit }
func _(x *github_com_weirlb_weir_config.Queue) { var _ int = x.MaxBytes }
func _(x *github_com_weirlb_weir_config.Queue) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}

type _ = github_com_weirlb_weir_config.RateLimit

func _(x *github_com_weirlb_weir_config.RateLimit) { var _ int = x.Average }
func _(x *github_com_weirlb_weir_config.RateLimit) { var _ int = x.Burst }
func _(x *github_com_weirlb_weir_config.RateLimit) {
	var _ github_com_weirlb_weir_config.Duration = x.Period
}
func _(x *github_com_weirlb_weir_config.RateLimit) { var _ string = x.Scope }

type _ = github_com_weirlb_weir_config.RawOptions
type _ = github_com_weirlb_weir_config.RealIP

func _(x *github_com_weirlb_weir_config.RealIP) { var _ string = x.Header }
func _(x *github_com_weirlb_weir_config.RealIP) { var _ []net_netip.Prefix = x.TrustedIPs }
func _(x *github_com_weirlb_weir_config.RealIP) { var _ bool = x.TrustCloudflare }
func _(x *github_com_weirlb_weir_config.RealIP) { var _ bool = x.CloudflareScheme }

type _ = github_com_weirlb_weir_config.RedirectRegex

func _(x *github_com_weirlb_weir_config.RedirectRegex) { var _ string = x.Regex }
func _(x *github_com_weirlb_weir_config.RedirectRegex) { var _ string = x.Replacement }
func _(x *github_com_weirlb_weir_config.RedirectRegex) { var _ bool = x.Permanent }
func _(x *github_com_weirlb_weir_config.RedirectRegex) { var _ int = x.StatusCode }
func _(x *github_com_weirlb_weir_config.RedirectRegex) { var _ bool = x.SameURL }

type _ = github_com_weirlb_weir_config.RedirectScheme

func _(x *github_com_weirlb_weir_config.RedirectScheme) { var _ string = x.Scheme }
func _(x *github_com_weirlb_weir_config.RedirectScheme) { var _ int = x.Port }
func _(x *github_com_weirlb_weir_config.RedirectScheme) { var _ bool = x.Permanent }
func _(x *github_com_weirlb_weir_config.RedirectScheme) { var _ int = x.StatusCode }

type _ = github_com_weirlb_weir_config.Redirections

func _(x *github_com_weirlb_weir_config.Redirections) {
	var _ *github_com_weirlb_weir_config.EntryPointRedirection = x.EntryPoint
}

type _ = github_com_weirlb_weir_config.RedisProvider

func _(x *github_com_weirlb_weir_config.RedisProvider) { var _ []string = x.Endpoints }
func _(x *github_com_weirlb_weir_config.RedisProvider) { var _ string = x.RootKey }
func _(x *github_com_weirlb_weir_config.RedisProvider) { var _ string = x.Username }
func _(x *github_com_weirlb_weir_config.RedisProvider) { var _ string = x.Password }
func _(x *github_com_weirlb_weir_config.RedisProvider) { var _ int = x.DB }
func _(x *github_com_weirlb_weir_config.RedisProvider) {
	var _ *github_com_weirlb_weir_config.ProviderTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.RedisProvider) {
	var _ *github_com_weirlb_weir_config.RedisSentinel = x.Sentinel
}

type _ = github_com_weirlb_weir_config.RedisSentinel

func _(x *github_com_weirlb_weir_config.RedisSentinel) { var _ string = x.MasterName }
func _(x *github_com_weirlb_weir_config.RedisSentinel) { var _ string = x.Username }
func _(x *github_com_weirlb_weir_config.RedisSentinel) { var _ string = x.Password }
func _(x *github_com_weirlb_weir_config.RedisSentinel) { var _ bool = x.LatencyStrategy }
func _(x *github_com_weirlb_weir_config.RedisSentinel) { var _ bool = x.RandomStrategy }
func _(x *github_com_weirlb_weir_config.RedisSentinel) { var _ bool = x.ReplicaStrategy }
func _(x *github_com_weirlb_weir_config.RedisSentinel) { var _ bool = x.UseDisconnectedReplicas }

type _ = github_com_weirlb_weir_config.ReplacePath

func _(x *github_com_weirlb_weir_config.ReplacePath) { var _ string = x.Path }

type _ = github_com_weirlb_weir_config.ReplacePathRegex

func _(x *github_com_weirlb_weir_config.ReplacePathRegex) { var _ string = x.Regex }
func _(x *github_com_weirlb_weir_config.ReplacePathRegex) { var _ string = x.Replacement }

type _ = github_com_weirlb_weir_config.Replacement

func _(x *github_com_weirlb_weir_config.Replacement) { var _ string = x.From }
func _(x *github_com_weirlb_weir_config.Replacement) { var _ string = x.Regex }
func _(x *github_com_weirlb_weir_config.Replacement) { var _ string = x.To }

type _ = github_com_weirlb_weir_config.Reply

func _(x *github_com_weirlb_weir_config.Reply) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_config.Reply) { var _ string = x.ContentType }
func _(x *github_com_weirlb_weir_config.Reply) { var _ string = x.Body }
func _(x *github_com_weirlb_weir_config.Reply) { var _ int = x.TerminatingStatus }

type _ = github_com_weirlb_weir_config.RequestID

func _(x *github_com_weirlb_weir_config.RequestID) { var _ string = x.HeaderName }
func _(x *github_com_weirlb_weir_config.RequestID) { var _ bool = x.TrustClient }

type _ = github_com_weirlb_weir_config.RequestRule

func _(x *github_com_weirlb_weir_config.RequestRule) {
	var _ []github_com_weirlb_weir_config.RuleCondition = x.When
}
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ map[string]string = x.Set }
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ map[string]string = x.Headers }
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ map[string]string = x.AddHeaders }
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ string = x.Rewrite }
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ string = x.Redirect }
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ string = x.Body }
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ string = x.ContentType }
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ bool = x.Reroute }
func _(x *github_com_weirlb_weir_config.RequestRule) { var _ bool = x.Last }

type _ = github_com_weirlb_weir_config.RequestTimeout

func _(x *github_com_weirlb_weir_config.RequestTimeout) {
	var _ github_com_weirlb_weir_config.Duration = x.Total
}

type _ = github_com_weirlb_weir_config.Resolver

func _(x *github_com_weirlb_weir_config.Resolver) { var _ []string = x.Nameservers }
func _(x *github_com_weirlb_weir_config.Resolver) { var _ string = x.Transport }
func _(x *github_com_weirlb_weir_config.Resolver) { var _ string = x.ServerName }
func _(x *github_com_weirlb_weir_config.Resolver) { var _ bool = x.Search }
func _(x *github_com_weirlb_weir_config.Resolver) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.Resolver) { var _ int = x.Attempts }
func _(x *github_com_weirlb_weir_config.Resolver) {
	var _ github_com_weirlb_weir_config.Duration = x.MinTTL
}
func _(x *github_com_weirlb_weir_config.Resolver) {
	var _ github_com_weirlb_weir_config.Duration = x.MaxTTL
}
func _(x *github_com_weirlb_weir_config.Resolver) {
	var _ github_com_weirlb_weir_config.Duration = x.HoldObsolete
}
func _(x *github_com_weirlb_weir_config.Resolver) {
	var _ github_com_weirlb_weir_config.Duration = x.MaxStale
}

type _ = github_com_weirlb_weir_config.RespondingTimeouts

func _(x *github_com_weirlb_weir_config.RespondingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.ReadTimeout
}
func _(x *github_com_weirlb_weir_config.RespondingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.SendTimeout
}
func _(x *github_com_weirlb_weir_config.RespondingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.WriteTimeout
}
func _(x *github_com_weirlb_weir_config.RespondingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.IdleTimeout
}
func _(x *github_com_weirlb_weir_config.RespondingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.StreamIdleTimeout
}
func _(x *github_com_weirlb_weir_config.RespondingTimeouts) {
	var _ github_com_weirlb_weir_config.Duration = x.ReadHeaderTimeout
}

type _ = github_com_weirlb_weir_config.ResponseForwarding

func _(x *github_com_weirlb_weir_config.ResponseForwarding) {
	var _ github_com_weirlb_weir_config.Duration = x.FlushInterval
}

type _ = github_com_weirlb_weir_config.ResponseRule

func _(x *github_com_weirlb_weir_config.ResponseRule) {
	var _ []github_com_weirlb_weir_config.RuleCondition = x.When
}
func _(x *github_com_weirlb_weir_config.ResponseRule) {
	var _ []github_com_weirlb_weir_config.Replacement = x.Location
}
func _(x *github_com_weirlb_weir_config.ResponseRule) {
	var _ []github_com_weirlb_weir_config.Replacement = x.CookieDomain
}
func _(x *github_com_weirlb_weir_config.ResponseRule) {
	var _ []github_com_weirlb_weir_config.Replacement = x.CookiePath
}
func _(x *github_com_weirlb_weir_config.ResponseRule) {
	var _ []github_com_weirlb_weir_config.Replacement = x.CookieAttributes
}
func _(x *github_com_weirlb_weir_config.ResponseRule) { var _ map[string]string = x.Headers }
func _(x *github_com_weirlb_weir_config.ResponseRule) { var _ map[string]string = x.AddHeaders }

type _ = github_com_weirlb_weir_config.Retry

func _(x *github_com_weirlb_weir_config.Retry) { var _ int = x.Attempts }
func _(x *github_com_weirlb_weir_config.Retry) {
	var _ github_com_weirlb_weir_config.Duration = x.InitialInterval
}
func _(x *github_com_weirlb_weir_config.Retry) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.Retry) {
	var _ github_com_weirlb_weir_config.Duration = x.AttemptTimeout
}
func _(x *github_com_weirlb_weir_config.Retry) { var _ int = x.MaxRequestBodyBytes }
func _(x *github_com_weirlb_weir_config.Retry) {
	var _ []github_com_weirlb_weir_config.StatusRange = x.Status
}
func _(x *github_com_weirlb_weir_config.Retry) { var _ bool = x.DisableRetryOnNetworkError }
func _(x *github_com_weirlb_weir_config.Retry) { var _ bool = x.RetryNonIdempotentMethod }

type _ = github_com_weirlb_weir_config.RewriteBody

func _(x *github_com_weirlb_weir_config.RewriteBody) {
	var _ []github_com_weirlb_weir_config.BodyRewrite = x.Rewrites
}
func _(x *github_com_weirlb_weir_config.RewriteBody) { var _ []string = x.ContentTypes }
func _(x *github_com_weirlb_weir_config.RewriteBody) { var _ []string = x.Methods }
func _(x *github_com_weirlb_weir_config.RewriteBody) { var _ int = x.MaxBodyBytes }
func _(x *github_com_weirlb_weir_config.RewriteBody) { var _ bool = x.KeepLastModified }

type _ = github_com_weirlb_weir_config.RewriteHeaders

func _(x *github_com_weirlb_weir_config.RewriteHeaders) {
	var _ []github_com_weirlb_weir_config.HeaderRewrite = x.Request
}
func _(x *github_com_weirlb_weir_config.RewriteHeaders) {
	var _ []github_com_weirlb_weir_config.HeaderRewrite = x.Response
}

type _ = github_com_weirlb_weir_config.Rollout

func _(x *github_com_weirlb_weir_config.Rollout) {
	var _ github_com_weirlb_weir_config.Duration = x.Trial
}
func _(x *github_com_weirlb_weir_config.Rollout) { var _ bool = x.AllowRemoval }

type _ = github_com_weirlb_weir_config.RouterTLS

func _(x *github_com_weirlb_weir_config.RouterTLS) { var _ bool = x.Passthrough }
func _(x *github_com_weirlb_weir_config.RouterTLS) { var _ string = x.Options }
func _(x *github_com_weirlb_weir_config.RouterTLS) { var _ string = x.CertResolver }
func _(x *github_com_weirlb_weir_config.RouterTLS) {
	var _ []github_com_weirlb_weir_config.TLSDomain = x.Domains
}

type _ = github_com_weirlb_weir_config.RuleCondition

func _(x *github_com_weirlb_weir_config.RuleCondition) { var _ string = x.Value }
func _(x *github_com_weirlb_weir_config.RuleCondition) { var _ []string = x.Equals }
func _(x *github_com_weirlb_weir_config.RuleCondition) { var _ string = x.Prefix }
func _(x *github_com_weirlb_weir_config.RuleCondition) { var _ string = x.Regex }
func _(x *github_com_weirlb_weir_config.RuleCondition) { var _ []net_netip.Prefix = x.SourceRange }
func _(x *github_com_weirlb_weir_config.RuleCondition) { var _ bool = x.Not }
func _(x *github_com_weirlb_weir_config.RuleCondition) { var _ string = x.Any }

type _ = github_com_weirlb_weir_config.Rules

func _(x *github_com_weirlb_weir_config.Rules) {
	var _ []github_com_weirlb_weir_config.RequestRule = x.Request
}
func _(x *github_com_weirlb_weir_config.Rules) {
	var _ []github_com_weirlb_weir_config.ResponseRule = x.Response
}
func _(x *github_com_weirlb_weir_config.Rules) { var _ bool = x.ReroutePoint }
func _()                                       { var _ func() ([]byte, error) = github_com_weirlb_weir_config.Schema }

const _ = github_com_weirlb_weir_config.ScopeCluster
const _ = github_com_weirlb_weir_config.ScopeNode

type _ = github_com_weirlb_weir_config.SendProxyProtocol

func _(x *github_com_weirlb_weir_config.SendProxyProtocol) { var _ int = x.Version }
func _(x *github_com_weirlb_weir_config.SendProxyProtocol) { var _ *[]string = x.TLVs }

type _ = github_com_weirlb_weir_config.Sentinel

func _(x *github_com_weirlb_weir_config.Sentinel) { var _ string = x.Master }
func _(x *github_com_weirlb_weir_config.Sentinel) { var _ []string = x.Servers }
func _(x *github_com_weirlb_weir_config.Sentinel) { var _ string = x.User }
func _(x *github_com_weirlb_weir_config.Sentinel) { var _ string = x.PasswordFile }
func _(x *github_com_weirlb_weir_config.Sentinel) { var _ *bool = x.TLS }

type _ = github_com_weirlb_weir_config.Server

func _(x *github_com_weirlb_weir_config.Server) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.Server) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_config.Server) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_config.Server) { var _ int = x.MaxConnections }
func _(x *github_com_weirlb_weir_config.Server) { var _ int = x.CheckPort }
func _(x *github_com_weirlb_weir_config.Server) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.Server) { var _ string = x.Zone }
func _(x *github_com_weirlb_weir_config.Server) { var _ func() net_netip.AddrPort = x.AddrPort }
func _(x *github_com_weirlb_weir_config.Server) { var _ func() (name string, port uint16) = x.HostPort }
func _(x *github_com_weirlb_weir_config.Server) { var _ func() string = x.Socket }

type _ = github_com_weirlb_weir_config.ServerReader

func _(x *github_com_weirlb_weir_config.ServerReader) {
	var _ func(value any) (s github_com_weirlb_weir_config.HTTPServer, ok bool) = x.HTTP
}
func _(x *github_com_weirlb_weir_config.ServerReader) {
	var _ func(value any) (s github_com_weirlb_weir_config.Server, ok bool) = x.Stream
}

type _ = github_com_weirlb_weir_config.ServerTLS

func _(x *github_com_weirlb_weir_config.ServerTLS) { var _ string = x.ServerName }
func _(x *github_com_weirlb_weir_config.ServerTLS) { var _ bool = x.InsecureSkipVerify }
func _(x *github_com_weirlb_weir_config.ServerTLS) { var _ []string = x.RootCAs }
func _(x *github_com_weirlb_weir_config.ServerTLS) {
	var _ []github_com_weirlb_weir_config.KeyPair = x.Certificates
}
func _(x *github_com_weirlb_weir_config.ServerTLS) { var _ string = x.PeerCertURI }
func _(x *github_com_weirlb_weir_config.ServerTLS) {
	var _ []github_com_weirlb_weir_config.CertificateName = x.PeerCertSANs
}

type _ = github_com_weirlb_weir_config.ServersTransportRef

func _(x *github_com_weirlb_weir_config.ServersTransportRef) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.ServersTransportRef) {
	var _ *github_com_weirlb_weir_config.TCPServersTransport = x.Inline
}

type _ = github_com_weirlb_weir_config.Setting

func _(x *github_com_weirlb_weir_config.Setting) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_config.Setting) { var _ string = x.Env }
func _(x *github_com_weirlb_weir_config.Setting) { var _ string = x.Doc }
func _() {
	var _ func() []github_com_weirlb_weir_config.Setting = github_com_weirlb_weir_config.Settings
}

type _ = github_com_weirlb_weir_config.Share

func _(x *github_com_weirlb_weir_config.Share) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_config.Snapshot
type _ = github_com_weirlb_weir_config.Source

func _(x *github_com_weirlb_weir_config.Source) {
	var _ *github_com_weirlb_weir_config.DNSSRV = x.DNSSRV
}
func _(x *github_com_weirlb_weir_config.Source) { var _ *github_com_weirlb_weir_config.DNSHost = x.DNS }
func _(x *github_com_weirlb_weir_config.Source) {
	var _ *github_com_weirlb_weir_config.FileSource = x.File
}
func _(x *github_com_weirlb_weir_config.Source) {
	var _ *github_com_weirlb_weir_config.HTTPSource = x.HTTP
}
func _(x *github_com_weirlb_weir_config.Source) {
	var _ *github_com_weirlb_weir_config.EC2Source = x.EC2
}

type _ = github_com_weirlb_weir_config.SourceCriterion

func _(x *github_com_weirlb_weir_config.SourceCriterion) {
	var _ *github_com_weirlb_weir_config.IPStrategy = x.IPStrategy
}
func _(x *github_com_weirlb_weir_config.SourceCriterion) { var _ string = x.RequestHeaderName }
func _(x *github_com_weirlb_weir_config.SourceCriterion) { var _ bool = x.RequestHost }

type _ = github_com_weirlb_weir_config.SourceTLS

func _(x *github_com_weirlb_weir_config.SourceTLS) { var _ []string = x.RootCAs }
func _(x *github_com_weirlb_weir_config.SourceTLS) { var _ bool = x.InsecureSkipVerify }
func _(x *github_com_weirlb_weir_config.SourceTLS) { var _ string = x.ServerName }

type _ = github_com_weirlb_weir_config.StatusRange

func _(x *github_com_weirlb_weir_config.StatusRange) { var _ int = x.First }
func _(x *github_com_weirlb_weir_config.StatusRange) { var _ int = x.Last }
func _(x *github_com_weirlb_weir_config.StatusRange) { var _ func(status int) bool = x.Contains }
func _(x *github_com_weirlb_weir_config.StatusRange) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_config.StatusRewrite

func _(x *github_com_weirlb_weir_config.StatusRewrite) {
	var _ github_com_weirlb_weir_config.StatusRange = x.From
}
func _(x *github_com_weirlb_weir_config.StatusRewrite) { var _ int = x.To }

type _ = github_com_weirlb_weir_config.StickTable

func _(x *github_com_weirlb_weir_config.StickTable) { var _ int = x.Size }
func _(x *github_com_weirlb_weir_config.StickTable) {
	var _ github_com_weirlb_weir_config.Duration = x.Expire
}

type _ = github_com_weirlb_weir_config.Sticky

func _(x *github_com_weirlb_weir_config.Sticky) {
	var _ *github_com_weirlb_weir_config.Cookie = x.Cookie
}

type _ = github_com_weirlb_weir_config.StripPrefix

func _(x *github_com_weirlb_weir_config.StripPrefix) { var _ []string = x.Prefixes }
func _(x *github_com_weirlb_weir_config.StripPrefix) { var _ bool = x.ForceSlash }

type _ = github_com_weirlb_weir_config.StripPrefixRegex

func _(x *github_com_weirlb_weir_config.StripPrefixRegex) { var _ []string = x.Regex }

type _ = github_com_weirlb_weir_config.SwarmProvider

func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ string = x.Endpoint }
func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ string = x.Username }
func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ string = x.Password }
func _(x *github_com_weirlb_weir_config.SwarmProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.HTTPClientTimeout
}
func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ bool = x.Watch }
func _(x *github_com_weirlb_weir_config.SwarmProvider) {
	var _ github_com_weirlb_weir_config.Duration = x.RefreshSeconds
}
func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ bool = x.ExposedByDefault }
func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ string = x.Constraints }
func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ string = x.DefaultRule }
func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ string = x.Network }
func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ bool = x.UseBindPortIP }
func _(x *github_com_weirlb_weir_config.SwarmProvider) { var _ bool = x.AllowEmptyServices }
func _(x *github_com_weirlb_weir_config.SwarmProvider) {
	var _ *github_com_weirlb_weir_config.ProviderTLS = x.TLS
}
func _(x *github_com_weirlb_weir_config.SwarmProvider) {
	var _ func(name string, labels map[string]string) (string, error) = x.RuleOf
}

type _ = github_com_weirlb_weir_config.Syslog

func _(x *github_com_weirlb_weir_config.Syslog) { var _ string = x.Address }
func _(x *github_com_weirlb_weir_config.Syslog) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_config.Syslog) { var _ string = x.Facility }
func _(x *github_com_weirlb_weir_config.Syslog) { var _ string = x.Tag }

type _ = github_com_weirlb_weir_config.TCP

func _(x *github_com_weirlb_weir_config.TCP) {
	var _ map[string]*github_com_weirlb_weir_config.TCPRouter = x.Routers
}
func _(x *github_com_weirlb_weir_config.TCP) {
	var _ map[string]*github_com_weirlb_weir_config.TCPMiddleware = x.Middlewares
}
func _(x *github_com_weirlb_weir_config.TCP) {
	var _ map[string]*github_com_weirlb_weir_config.TCPService = x.Services
}
func _(x *github_com_weirlb_weir_config.TCP) {
	var _ map[string]*github_com_weirlb_weir_config.TCPServersTransport = x.ServersTransports
}
func _(x *github_com_weirlb_weir_config.TCP) { var _ func(service string) bool = x.HasPostgres }
func _(x *github_com_weirlb_weir_config.TCP) {
	var _ func(lb *github_com_weirlb_weir_config.LoadBalancer) *github_com_weirlb_weir_config.TCPServersTransport = x.Transport
}

type _ = github_com_weirlb_weir_config.TCPMiddleware

func _(x *github_com_weirlb_weir_config.TCPMiddleware) {
	var _ *github_com_weirlb_weir_config.IPAllowList = x.IPAllowList
}
func _(x *github_com_weirlb_weir_config.TCPMiddleware) {
	var _ *github_com_weirlb_weir_config.InFlightConn = x.InFlightConn
}
func _(x *github_com_weirlb_weir_config.TCPMiddleware) {
	var _ *github_com_weirlb_weir_config.RateLimit = x.RateLimit
}
func _(x *github_com_weirlb_weir_config.TCPMiddleware) {
	var _ *github_com_weirlb_weir_config.ConnCrowdSec = x.CrowdSec
}
func _(x *github_com_weirlb_weir_config.TCPMiddleware) {
	var _ *github_com_weirlb_weir_config.ConnGeoBlock = x.GeoBlock
}

type _ = github_com_weirlb_weir_config.TCPRouter

func _(x *github_com_weirlb_weir_config.TCPRouter) { var _ []string = x.EntryPoints }
func _(x *github_com_weirlb_weir_config.TCPRouter) { var _ string = x.Rule }
func _(x *github_com_weirlb_weir_config.TCPRouter) { var _ string = x.RuleSyntax }
func _(x *github_com_weirlb_weir_config.TCPRouter) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_config.TCPRouter) { var _ []string = x.Middlewares }
func _(x *github_com_weirlb_weir_config.TCPRouter) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_config.TCPRouter) {
	var _ *github_com_weirlb_weir_config.RouterTLS = x.TLS
}

type _ = github_com_weirlb_weir_config.TCPServersTransport

func _(x *github_com_weirlb_weir_config.TCPServersTransport) {
	var _ *github_com_weirlb_weir_config.SendProxyProtocol = x.ProxyProtocol
}
func _(x *github_com_weirlb_weir_config.TCPServersTransport) {
	var _ *github_com_weirlb_weir_config.ServerTLS = x.TLS
}

type _ = github_com_weirlb_weir_config.TCPService

func _(x *github_com_weirlb_weir_config.TCPService) {
	var _ *github_com_weirlb_weir_config.LoadBalancer = x.LoadBalancer
}
func _(x *github_com_weirlb_weir_config.TCPService) {
	var _ *github_com_weirlb_weir_config.Weighted = x.Weighted
}
func _(x *github_com_weirlb_weir_config.TCPService) {
	var _ *github_com_weirlb_weir_config.Failover = x.Failover
}

type _ = github_com_weirlb_weir_config.TLS

func _(x *github_com_weirlb_weir_config.TLS) {
	var _ []github_com_weirlb_weir_config.Certificate = x.Certificates
}
func _(x *github_com_weirlb_weir_config.TLS) {
	var _ map[string]*github_com_weirlb_weir_config.TLSStore = x.Stores
}
func _(x *github_com_weirlb_weir_config.TLS) {
	var _ map[string]*github_com_weirlb_weir_config.TLSOptions = x.Options
}
func _(x *github_com_weirlb_weir_config.TLS) {
	var _ map[string]*github_com_weirlb_weir_config.TLSClaim = x.Claims
}
func _(x *github_com_weirlb_weir_config.TLS) {
	var _ func() *github_com_weirlb_weir_config.KeyPair = x.DefaultCertificate
}
func _(x *github_com_weirlb_weir_config.TLS) {
	var _ func() (at string, g *github_com_weirlb_weir_config.GeneratedCert) = x.DefaultGenerated
}
func _(x *github_com_weirlb_weir_config.TLS) {
	var _ func() (name string, certificate *github_com_weirlb_weir_config.KeyPair) = x.DefaultStore
}
func _(x *github_com_weirlb_weir_config.TLS) { var _ func() bool = x.SelfSigned }

type _ = github_com_weirlb_weir_config.TLSChallenge

func _(x *github_com_weirlb_weir_config.TLSChallenge) {
	var _ github_com_weirlb_weir_config.Duration = x.Delay
}

type _ = github_com_weirlb_weir_config.TLSClaim

func _(x *github_com_weirlb_weir_config.TLSClaim) { var _ string = x.Namespace }
func _(x *github_com_weirlb_weir_config.TLSClaim) { var _ []string = x.Hosts }
func _(x *github_com_weirlb_weir_config.TLSClaim) { var _ int = x.Created }
func _(x *github_com_weirlb_weir_config.TLSClaim) { var _ []string = x.Certificates }
func _(x *github_com_weirlb_weir_config.TLSClaim) { var _ bool = x.Shared }

type _ = github_com_weirlb_weir_config.TLSClientCertInfo

func _(x *github_com_weirlb_weir_config.TLSClientCertInfo) { var _ bool = x.NotAfter }
func _(x *github_com_weirlb_weir_config.TLSClientCertInfo) { var _ bool = x.NotBefore }
func _(x *github_com_weirlb_weir_config.TLSClientCertInfo) { var _ bool = x.Sans }
func _(x *github_com_weirlb_weir_config.TLSClientCertInfo) { var _ bool = x.SerialNumber }
func _(x *github_com_weirlb_weir_config.TLSClientCertInfo) {
	var _ *github_com_weirlb_weir_config.TLSClientCertSubject = x.Subject
}
func _(x *github_com_weirlb_weir_config.TLSClientCertInfo) {
	var _ *github_com_weirlb_weir_config.TLSClientCertIssuer = x.Issuer
}

type _ = github_com_weirlb_weir_config.TLSClientCertIssuer

func _(x *github_com_weirlb_weir_config.TLSClientCertIssuer) { var _ bool = x.CommonName }
func _(x *github_com_weirlb_weir_config.TLSClientCertIssuer) { var _ bool = x.Country }
func _(x *github_com_weirlb_weir_config.TLSClientCertIssuer) { var _ bool = x.DomainComponent }
func _(x *github_com_weirlb_weir_config.TLSClientCertIssuer) { var _ bool = x.Locality }
func _(x *github_com_weirlb_weir_config.TLSClientCertIssuer) { var _ bool = x.Organization }
func _(x *github_com_weirlb_weir_config.TLSClientCertIssuer) { var _ bool = x.Province }
func _(x *github_com_weirlb_weir_config.TLSClientCertIssuer) { var _ bool = x.SerialNumber }

type _ = github_com_weirlb_weir_config.TLSClientCertSubject

func _(x *github_com_weirlb_weir_config.TLSClientCertSubject) { var _ bool = x.CommonName }
func _(x *github_com_weirlb_weir_config.TLSClientCertSubject) { var _ bool = x.Country }
func _(x *github_com_weirlb_weir_config.TLSClientCertSubject) { var _ bool = x.DomainComponent }
func _(x *github_com_weirlb_weir_config.TLSClientCertSubject) { var _ bool = x.Locality }
func _(x *github_com_weirlb_weir_config.TLSClientCertSubject) { var _ bool = x.Organization }
func _(x *github_com_weirlb_weir_config.TLSClientCertSubject) { var _ bool = x.OrganizationalUnit }
func _(x *github_com_weirlb_weir_config.TLSClientCertSubject) { var _ bool = x.Province }
func _(x *github_com_weirlb_weir_config.TLSClientCertSubject) { var _ bool = x.SerialNumber }

type _ = github_com_weirlb_weir_config.TLSDomain

func _(x *github_com_weirlb_weir_config.TLSDomain) { var _ string = x.Main }
func _(x *github_com_weirlb_weir_config.TLSDomain) { var _ []string = x.SANs }
func _(x *github_com_weirlb_weir_config.TLSDomain) { var _ func() []string = x.Names }

type _ = github_com_weirlb_weir_config.TLSOptions

func _(x *github_com_weirlb_weir_config.TLSOptions) { var _ string = x.MinVersion }
func _(x *github_com_weirlb_weir_config.TLSOptions) { var _ string = x.MaxVersion }
func _(x *github_com_weirlb_weir_config.TLSOptions) { var _ []string = x.CipherSuites }
func _(x *github_com_weirlb_weir_config.TLSOptions) { var _ []string = x.CurvePreferences }
func _(x *github_com_weirlb_weir_config.TLSOptions) {
	var _ *github_com_weirlb_weir_config.ClientAuth = x.ClientAuth
}
func _(x *github_com_weirlb_weir_config.TLSOptions) { var _ bool = x.SniStrict }
func _(x *github_com_weirlb_weir_config.TLSOptions) { var _ []string = x.ALPNProtocols }
func _(x *github_com_weirlb_weir_config.TLSOptions) { var _ bool = x.DisableSessionTickets }
func _(x *github_com_weirlb_weir_config.TLSOptions) { var _ bool = x.PreferServerCipherSuites }

type _ = github_com_weirlb_weir_config.TLSStore

func _(x *github_com_weirlb_weir_config.TLSStore) {
	var _ *github_com_weirlb_weir_config.KeyPair = x.DefaultCertificate
}
func _(x *github_com_weirlb_weir_config.TLSStore) { var _ bool = x.SelfSigned }
func _(x *github_com_weirlb_weir_config.TLSStore) {
	var _ *github_com_weirlb_weir_config.GeneratedCert = x.DefaultGeneratedCert
}

type _ = github_com_weirlb_weir_config.Text

func _(x *github_com_weirlb_weir_config.Text) { var _ string = x.File }
func _(x *github_com_weirlb_weir_config.Text) { var _ []byte = x.Data }

type _ = github_com_weirlb_weir_config.Tracing

func _(x *github_com_weirlb_weir_config.Tracing) { var _ string = x.ServiceName }
func _(x *github_com_weirlb_weir_config.Tracing) {
	var _ github_com_weirlb_weir_config.Share = x.SampleRate
}
func _(x *github_com_weirlb_weir_config.Tracing) { var _ map[string]string = x.ResourceAttributes }
func _(x *github_com_weirlb_weir_config.Tracing) { var _ []string = x.CapturedRequestHeaders }
func _(x *github_com_weirlb_weir_config.Tracing) { var _ []string = x.CapturedResponseHeaders }
func _(x *github_com_weirlb_weir_config.Tracing) { var _ []string = x.SafeQueryParams }
func _(x *github_com_weirlb_weir_config.Tracing) { var _ *github_com_weirlb_weir_config.OTLP = x.OTLP }

type _ = github_com_weirlb_weir_config.TraefikStart

func _(x *github_com_weirlb_weir_config.TraefikStart) { var _ string = x.File }
func _(x *github_com_weirlb_weir_config.TraefikStart) { var _ []string = x.Warnings }
func _(x *github_com_weirlb_weir_config.TraefikStart) { var _ func() bool = x.IsEmpty }
func _(x *github_com_weirlb_weir_config.TraefikStart) { var _ func() (string, error) = x.PingURL }

type _ = github_com_weirlb_weir_config.Transport

func _(x *github_com_weirlb_weir_config.Transport) {
	var _ github_com_weirlb_weir_config.Duration = x.SniffTimeout
}
func _(x *github_com_weirlb_weir_config.Transport) {
	var _ github_com_weirlb_weir_config.Duration = x.IdleTimeout
}
func _(x *github_com_weirlb_weir_config.Transport) {
	var _ github_com_weirlb_weir_config.RespondingTimeouts = x.RespondingTimeouts
}
func _(x *github_com_weirlb_weir_config.Transport) { var _ int = x.KeepAliveMaxRequests }
func _(x *github_com_weirlb_weir_config.Transport) {
	var _ github_com_weirlb_weir_config.Duration = x.KeepAliveMaxTime
}
func _(x *github_com_weirlb_weir_config.Transport) {
	var _ github_com_weirlb_weir_config.Duration = x.MaxConnectionAge
}
func _(x *github_com_weirlb_weir_config.Transport) {
	var _ github_com_weirlb_weir_config.LifeCycle = x.LifeCycle
}
func _(x *github_com_weirlb_weir_config.Transport) { var _ bool = x.RequireData }
func _(x *github_com_weirlb_weir_config.Transport) {
	var _ github_com_weirlb_weir_config.Duration = x.OfflineTimeout
}

type _ = github_com_weirlb_weir_config.UDP

func _(x *github_com_weirlb_weir_config.UDP) {
	var _ map[string]*github_com_weirlb_weir_config.UDPRouter = x.Routers
}
func _(x *github_com_weirlb_weir_config.UDP) {
	var _ map[string]*github_com_weirlb_weir_config.UDPMiddleware = x.Middlewares
}
func _(x *github_com_weirlb_weir_config.UDP) {
	var _ map[string]*github_com_weirlb_weir_config.UDPService = x.Services
}
func _(x *github_com_weirlb_weir_config.UDP) {
	var _ map[string]*github_com_weirlb_weir_config.UDPServersTransport = x.ServersTransports
}
func _(x *github_com_weirlb_weir_config.UDP) {
	var _ func(lb *github_com_weirlb_weir_config.UDPLoadBalancer) *github_com_weirlb_weir_config.UDPServersTransport = x.Transport
}

type _ = github_com_weirlb_weir_config.UDPLoadBalancer

func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ string = x.Strategy }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ string = x.HashKey }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ *github_com_weirlb_weir_config.PayloadRange = x.HashPayload
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ *bool = x.HashServerPort }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ string = x.StickTable }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ string = x.Affinity }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.QueryTimeout
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ []github_com_weirlb_weir_config.Server = x.Servers
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ bool = x.KeepPort }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Discovery = x.Discovery
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ []*github_com_weirlb_weir_config.QUICLB = x.QUICLB
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ *github_com_weirlb_weir_config.HealthCheck = x.HealthCheck
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ github_com_weirlb_weir_config.PassiveHealthCheck = x.PassiveHealthCheck
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.SlowStart
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ int = x.PanicThreshold }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ int = x.Responses }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ int = x.Retries }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ github_com_weirlb_weir_config.UDPServersTransportRef = x.ServersTransport
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.ResponseTimeout
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ bool = x.ActiveStandby }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ github_com_weirlb_weir_config.Duration = x.FailbackAfter
}
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) { var _ string = x.SourceAddress }
func _(x *github_com_weirlb_weir_config.UDPLoadBalancer) {
	var _ *github_com_weirlb_weir_config.PreferZone = x.PreferZone
}

type _ = github_com_weirlb_weir_config.UDPMiddleware

func _(x *github_com_weirlb_weir_config.UDPMiddleware) {
	var _ *github_com_weirlb_weir_config.IPAllowList = x.IPAllowList
}
func _(x *github_com_weirlb_weir_config.UDPMiddleware) {
	var _ *github_com_weirlb_weir_config.RateLimit = x.RateLimit
}
func _(x *github_com_weirlb_weir_config.UDPMiddleware) {
	var _ *github_com_weirlb_weir_config.MaxSessionsPerSource = x.MaxSessionsPerSource
}
func _(x *github_com_weirlb_weir_config.UDPMiddleware) {
	var _ *github_com_weirlb_weir_config.ConnCrowdSec = x.CrowdSec
}
func _(x *github_com_weirlb_weir_config.UDPMiddleware) {
	var _ *github_com_weirlb_weir_config.ConnGeoBlock = x.GeoBlock
}

type _ = github_com_weirlb_weir_config.UDPRouter

func _(x *github_com_weirlb_weir_config.UDPRouter) { var _ []string = x.EntryPoints }
func _(x *github_com_weirlb_weir_config.UDPRouter) { var _ string = x.Rule }
func _(x *github_com_weirlb_weir_config.UDPRouter) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_config.UDPRouter) { var _ []string = x.Middlewares }
func _(x *github_com_weirlb_weir_config.UDPRouter) { var _ string = x.Service }

type _ = github_com_weirlb_weir_config.UDPServersTransport

func _(x *github_com_weirlb_weir_config.UDPServersTransport) {
	var _ *github_com_weirlb_weir_config.SendProxyProtocol = x.ProxyProtocol
}

type _ = github_com_weirlb_weir_config.UDPServersTransportRef

func _(x *github_com_weirlb_weir_config.UDPServersTransportRef) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.UDPServersTransportRef) {
	var _ *github_com_weirlb_weir_config.UDPServersTransport = x.Inline
}

type _ = github_com_weirlb_weir_config.UDPService

func _(x *github_com_weirlb_weir_config.UDPService) {
	var _ *github_com_weirlb_weir_config.UDPLoadBalancer = x.LoadBalancer
}
func _(x *github_com_weirlb_weir_config.UDPService) {
	var _ *github_com_weirlb_weir_config.Weighted = x.Weighted
}
func _(x *github_com_weirlb_weir_config.UDPService) {
	var _ *github_com_weirlb_weir_config.Failover = x.Failover
}

type _ = github_com_weirlb_weir_config.UDPSessions

func _(x *github_com_weirlb_weir_config.UDPSessions) {
	var _ github_com_weirlb_weir_config.Duration = x.Timeout
}
func _(x *github_com_weirlb_weir_config.UDPSessions) { var _ int = x.MaxSessions }
func _(x *github_com_weirlb_weir_config.UDPSessions) { var _ int = x.MaxSessionsPerSource }
func _(x *github_com_weirlb_weir_config.UDPSessions) { var _ int = x.MaxAmplification }
func _() {
	var _ func(ctx context.Context, current *github_com_weirlb_weir_config.Config, load func() (*github_com_weirlb_weir_config.Config, error), out func(*github_com_weirlb_weir_config.Config, error)) error = github_com_weirlb_weir_config.Watch
}
func _() {
	var _ func(ctx context.Context, current *github_com_weirlb_weir_config.Config, load func(*github_com_weirlb_weir_config.Snapshot) (*github_com_weirlb_weir_config.Config, error), out func(*github_com_weirlb_weir_config.Config, error), polled func(error)) error = github_com_weirlb_weir_config.WatchChanges
}
func _() {
	var _ func(ctx context.Context, current *github_com_weirlb_weir_config.Config, load func() (*github_com_weirlb_weir_config.Config, error), out func(*github_com_weirlb_weir_config.Config, error), polled func(error)) error = github_com_weirlb_weir_config.WatchOrPoll
}

type _ = github_com_weirlb_weir_config.WebhookDriver

func _(x *github_com_weirlb_weir_config.WebhookDriver) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_config.WebhookDriver) { var _ map[string]string = x.Headers }

type _ = github_com_weirlb_weir_config.Weighted

func _(x *github_com_weirlb_weir_config.Weighted) {
	var _ []github_com_weirlb_weir_config.WeightedService = x.Services
}
func _(x *github_com_weirlb_weir_config.Weighted) {
	var _ *github_com_weirlb_weir_config.EmptyObject = x.HealthCheck
}

type _ = github_com_weirlb_weir_config.WeightedService

func _(x *github_com_weirlb_weir_config.WeightedService) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_config.WeightedService) { var _ int = x.Weight }

type _ = github_com_weirlb_weir_config.Zone

func _(x *github_com_weirlb_weir_config.Zone) { var _ []string = x.Nodes }
func _(x *github_com_weirlb_weir_config.Zone) { var _ []net_netip.Prefix = x.Networks }

type _ = github_com_weirlb_weir_config.ZooKeeperProvider

func _(x *github_com_weirlb_weir_config.ZooKeeperProvider) { var _ []string = x.Endpoints }
func _(x *github_com_weirlb_weir_config.ZooKeeperProvider) { var _ string = x.RootKey }
func _(x *github_com_weirlb_weir_config.ZooKeeperProvider) { var _ string = x.Username }
func _(x *github_com_weirlb_weir_config.ZooKeeperProvider) { var _ string = x.Password }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.Both)-(0)]

func _() {
	var _ func(a github_com_weirlb_weir_upstream.Endpoint, b github_com_weirlb_weir_upstream.Endpoint) int = github_com_weirlb_weir_discovery.Compare
}

type _ = github_com_weirlb_weir_discovery.Counters

func _(x *github_com_weirlb_weir_discovery.Counters) { var _ uint64 = x.OK }
func _(x *github_com_weirlb_weir_discovery.Counters) { var _ uint64 = x.Empty }
func _(x *github_com_weirlb_weir_discovery.Counters) { var _ uint64 = x.Failed }
func _(x *github_com_weirlb_weir_discovery.Counters) {
	var _ func(o github_com_weirlb_weir_discovery.Outcome) = x.Count
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.DefaultAttempts)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.DefaultHedge)-(200000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.DefaultHold)-(30000000000)]

const _ = github_com_weirlb_weir_discovery.DefaultHostsFile

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.DefaultMaxTTL)-(60000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.DefaultMinTTL)-(1000000000)]

const _ = github_com_weirlb_weir_discovery.DefaultResolvConf

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.DefaultTimeout)-(2000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.Empty)-(2)]
var _ = &github_com_weirlb_weir_discovery.ErrNotFound
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.Failed)-(3)]

type _ = github_com_weirlb_weir_discovery.Family
type _ = github_com_weirlb_weir_discovery.FileOptions

func _(x *github_com_weirlb_weir_discovery.FileOptions) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_discovery.FileOptions) { var _ time.Duration = x.Debounce }
func _(x *github_com_weirlb_weir_discovery.FileOptions) { var _ time.Duration = x.Poll }
func _(x *github_com_weirlb_weir_discovery.FileOptions) {
	var _ *github_com_weirlb_weir_discovery.Watcher = x.Watcher
}

type _ = github_com_weirlb_weir_discovery.HTTPOptions

func _(x *github_com_weirlb_weir_discovery.HTTPOptions) { var _ string = x.URL }
func _(x *github_com_weirlb_weir_discovery.HTTPOptions) { var _ time.Duration = x.Interval }
func _(x *github_com_weirlb_weir_discovery.HTTPOptions) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_discovery.HTTPOptions) { var _ net_http.Header = x.Headers }
func _(x *github_com_weirlb_weir_discovery.HTTPOptions) { var _ *crypto_tls.Config = x.TLS }

type _ = github_com_weirlb_weir_discovery.HostOptions

func _(x *github_com_weirlb_weir_discovery.HostOptions) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_discovery.HostOptions) { var _ uint16 = x.Port }
func _(x *github_com_weirlb_weir_discovery.HostOptions) {
	var _ github_com_weirlb_weir_discovery.Family = x.Family
}
func _(x *github_com_weirlb_weir_discovery.HostOptions) { var _ time.Duration = x.HoldObsolete }
func _(x *github_com_weirlb_weir_discovery.HostOptions) { var _ time.Duration = x.HoldEmpty }
func _(x *github_com_weirlb_weir_discovery.HostOptions) { var _ time.Duration = x.MaxStale }
func _(x *github_com_weirlb_weir_discovery.HostOptions) { var _ bool = x.AllowLoopback }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.IPv4Only)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.IPv6Only)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.MaxEndpoints)-(4096)]

func _() {
	var _ func(o github_com_weirlb_weir_discovery.FileOptions) github_com_weirlb_weir_discovery.Provider = github_com_weirlb_weir_discovery.NewFile
}
func _() {
	var _ func(o github_com_weirlb_weir_discovery.HTTPOptions) github_com_weirlb_weir_discovery.Provider = github_com_weirlb_weir_discovery.NewHTTP
}
func _() {
	var _ func(r *github_com_weirlb_weir_discovery.Resolver, o github_com_weirlb_weir_discovery.HostOptions) (github_com_weirlb_weir_discovery.Provider, error) = github_com_weirlb_weir_discovery.NewHost
}
func _() {
	var _ func(source string, interval time.Duration, list func(context.Context) ([]github_com_weirlb_weir_upstream.Endpoint, error)) github_com_weirlb_weir_discovery.Provider = github_com_weirlb_weir_discovery.NewPoller
}
func _() {
	var _ func(o github_com_weirlb_weir_discovery.ResolverOptions) (*github_com_weirlb_weir_discovery.Resolver, error) = github_com_weirlb_weir_discovery.NewResolver
}
func _() {
	var _ func(r *github_com_weirlb_weir_discovery.Resolver, o github_com_weirlb_weir_discovery.SRVOptions) (github_com_weirlb_weir_discovery.Provider, error) = github_com_weirlb_weir_discovery.NewSRV
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.NotAttempted)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.OK)-(1)]

type _ = github_com_weirlb_weir_discovery.Outcome

func _(x *github_com_weirlb_weir_discovery.Outcome) { var _ func() string = x.String }
func _() {
	var _ func(name string, data []byte) ([]github_com_weirlb_weir_upstream.Endpoint, error) = github_com_weirlb_weir_discovery.ParseEndpoints
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.PreferIPv4)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.PreferIPv6)-(4)]

type _ = github_com_weirlb_weir_discovery.Provider

func _(x github_com_weirlb_weir_discovery.Provider) {
	var _ func(ctx context.Context, out func(github_com_weirlb_weir_discovery.Update)) = x.Run
}
func _(x interface {
	Run(ctx context.Context, out func(github_com_weirlb_weir_discovery.Update))
}) {
	var _ github_com_weirlb_weir_discovery.Provider = x
}

type _ = github_com_weirlb_weir_discovery.Refresher

func _(x github_com_weirlb_weir_discovery.Refresher) { var _ func() = x.Refresh }
func _(x github_com_weirlb_weir_discovery.Refresher) {
	var _ func(ctx context.Context, out func(github_com_weirlb_weir_discovery.Update)) = x.Run
}
func _(x interface {
	Refresh()
	github_com_weirlb_weir_discovery.Provider
}) {
	var _ github_com_weirlb_weir_discovery.Refresher = x
}

type _ = github_com_weirlb_weir_discovery.Resolver

func _(x *github_com_weirlb_weir_discovery.Resolver) {
	var _ func(ctx context.Context, name string) ([]net_netip.Addr, error) = x.LookupHost
}
func _(x *github_com_weirlb_weir_discovery.Resolver) {
	var _ func(ctx context.Context, name string) ([]github_com_weirlb_weir_discovery.SRVRecord, error) = x.LookupSRV
}
func _(x *github_com_weirlb_weir_discovery.Resolver) {
	var _ func(o github_com_weirlb_weir_discovery.HostOptions) []github_com_weirlb_weir_upstream.Endpoint = x.OwnHost
}
func _(x *github_com_weirlb_weir_discovery.Resolver) {
	var _ func() []github_com_weirlb_weir_discovery.ServerStatus = x.Servers
}

type _ = github_com_weirlb_weir_discovery.ResolverOptions

func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ []string = x.Nameservers }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ string = x.ResolvConf }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) {
	var _ github_com_weirlb_weir_discovery.Transport = x.Transport
}
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ string = x.ServerName }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ *crypto_tls.Config = x.TLS }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ time.Duration = x.Hedge }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ int = x.Attempts }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ time.Duration = x.MinTTL }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ time.Duration = x.MaxTTL }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ bool = x.Search }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ bool = x.System }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) { var _ string = x.HostsFile }
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) {
	var _ func(net_netip.AddrPort) bool = x.IsOwn
}
func _(x *github_com_weirlb_weir_discovery.ResolverOptions) {
	var _ func(net_netip.AddrPort) []net_netip.AddrPort = x.ForwardsTo
}

type _ = github_com_weirlb_weir_discovery.SRVOptions

func _(x *github_com_weirlb_weir_discovery.SRVOptions) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_discovery.SRVOptions) {
	var _ github_com_weirlb_weir_discovery.Family = x.Family
}
func _(x *github_com_weirlb_weir_discovery.SRVOptions) { var _ time.Duration = x.HoldObsolete }
func _(x *github_com_weirlb_weir_discovery.SRVOptions) { var _ time.Duration = x.HoldEmpty }
func _(x *github_com_weirlb_weir_discovery.SRVOptions) { var _ time.Duration = x.MaxStale }
func _(x *github_com_weirlb_weir_discovery.SRVOptions) { var _ bool = x.AllowLoopback }
func _(x *github_com_weirlb_weir_discovery.SRVOptions) { var _ bool = x.UseHosts }
func _(x *github_com_weirlb_weir_discovery.SRVOptions) { var _ bool = x.TrySearch }

type _ = github_com_weirlb_weir_discovery.SRVRecord

func _(x *github_com_weirlb_weir_discovery.SRVRecord) { var _ string = x.Target }
func _(x *github_com_weirlb_weir_discovery.SRVRecord) { var _ uint16 = x.Port }
func _(x *github_com_weirlb_weir_discovery.SRVRecord) { var _ uint16 = x.Priority }
func _(x *github_com_weirlb_weir_discovery.SRVRecord) { var _ uint16 = x.Weight }
func _(x *github_com_weirlb_weir_discovery.SRVRecord) { var _ []net_netip.Addr = x.Addrs }

type _ = github_com_weirlb_weir_discovery.ServerStatus

func _(x *github_com_weirlb_weir_discovery.ServerStatus) { var _ net_netip.AddrPort = x.Addr }
func _(x *github_com_weirlb_weir_discovery.ServerStatus) { var _ uint64 = x.Queries }
func _(x *github_com_weirlb_weir_discovery.ServerStatus) { var _ uint64 = x.Failures }
func _(x *github_com_weirlb_weir_discovery.ServerStatus) { var _ uint64 = x.Unhelpful }
func _(x *github_com_weirlb_weir_discovery.ServerStatus) { var _ uint64 = x.Overtaken }
func _(x *github_com_weirlb_weir_discovery.ServerStatus) { var _ time.Duration = x.RTT }
func _(x *github_com_weirlb_weir_discovery.ServerStatus) { var _ bool = x.CoolingDown }
func _(x *github_com_weirlb_weir_discovery.ServerStatus) { var _ string = x.Error }

type _ = github_com_weirlb_weir_discovery.Service

func _(x *github_com_weirlb_weir_discovery.Service) { var _ string = x.Target }
func _(x *github_com_weirlb_weir_discovery.Service) { var _ uint16 = x.Port }
func _(x *github_com_weirlb_weir_discovery.Service) { var _ uint16 = x.Priority }
func _(x *github_com_weirlb_weir_discovery.Service) { var _ uint16 = x.Weight }
func _(x *github_com_weirlb_weir_discovery.Service) { var _ []net_netip.Addr = x.Addrs }
func _(x *github_com_weirlb_weir_discovery.Service) *github_com_weirlb_weir_discovery.SRVRecord {
	return x
}
func _() {
	var _ func(set []github_com_weirlb_weir_upstream.Endpoint) = github_com_weirlb_weir_discovery.Sort
}

type _ = github_com_weirlb_weir_discovery.Status

func _(x *github_com_weirlb_weir_discovery.Status) { var _ string = x.Source }
func _(x *github_com_weirlb_weir_discovery.Status) {
	var _ github_com_weirlb_weir_discovery.Outcome = x.Outcome
}
func _(x *github_com_weirlb_weir_discovery.Status) { var _ string = x.Error }
func _(x *github_com_weirlb_weir_discovery.Status) { var _ time.Time = x.Asked }
func _(x *github_com_weirlb_weir_discovery.Status) { var _ time.Time = x.Answered }
func _(x *github_com_weirlb_weir_discovery.Status) { var _ time.Duration = x.TTL }
func _(x *github_com_weirlb_weir_discovery.Status) { var _ time.Time = x.Next }
func _(x *github_com_weirlb_weir_discovery.Status) {
	var _ github_com_weirlb_weir_discovery.Counters = x.Counters
}
func _(x *github_com_weirlb_weir_discovery.Status) { var _ bool = x.Held }
func _(x *github_com_weirlb_weir_discovery.Status) { var _ bool = x.Stale }
func _(x *github_com_weirlb_weir_discovery.Status) { var _ bool = x.Unresolved }
func _(x *github_com_weirlb_weir_discovery.Status) { var _ bool = x.Incomplete }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.TCP)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.TLS)-(2)]

type _ = github_com_weirlb_weir_discovery.Transport

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.UDP)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_discovery.Unasked)-(0)]

func _() {
	var _ func(sources ...[]github_com_weirlb_weir_upstream.Endpoint) []github_com_weirlb_weir_upstream.Endpoint = github_com_weirlb_weir_discovery.Union
}

type _ = github_com_weirlb_weir_discovery.Update

func _(x *github_com_weirlb_weir_discovery.Update) {
	var _ []github_com_weirlb_weir_upstream.Endpoint = x.Endpoints
}
func _(x *github_com_weirlb_weir_discovery.Update) {
	var _ github_com_weirlb_weir_discovery.Status = x.Status
}

type _ = github_com_weirlb_weir_discovery.Watcher

func _(x *github_com_weirlb_weir_discovery.Watcher) { var _ func(error) = x.Failed }

type _ = github_com_weirlb_weir_health.Agent

func _(x *github_com_weirlb_weir_health.Agent) { var _ uint16 = x.Port }
func _(x *github_com_weirlb_weir_health.Agent) { var _ []byte = x.Send }
func _(x *github_com_weirlb_weir_health.Agent) { var _ time.Duration = x.Interval }
func _(x *github_com_weirlb_weir_health.Agent) { var _ net_netip.Addr = x.Source }
func _(x *github_com_weirlb_weir_health.Agent) { var _ bool = x.Strict }

type _ = github_com_weirlb_weir_health.AgentState

func _(x *github_com_weirlb_weir_health.AgentState) { var _ string = x.Down }
func _(x *github_com_weirlb_weir_health.AgentState) { var _ bool = x.Drain }
func _(x *github_com_weirlb_weir_health.AgentState) { var _ bool = x.Maintenance }
func _(x *github_com_weirlb_weir_health.AgentState) { var _ bool = x.HasPercent }
func _(x *github_com_weirlb_weir_health.AgentState) { var _ int = x.Percent }
func _(x *github_com_weirlb_weir_health.AgentState) { var _ bool = x.HasWeight }
func _(x *github_com_weirlb_weir_health.AgentState) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_health.AgentState) { var _ bool = x.HasLimit }
func _(x *github_com_weirlb_weir_health.AgentState) { var _ int = x.MaxConnections }

type _ = github_com_weirlb_weir_health.Checker

func _(x *github_com_weirlb_weir_health.Checker) {
	var _ func() *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_health.Checker) { var _ func() map[string]error = x.FailedSentinels }
func _(x *github_com_weirlb_weir_health.Checker) { var _ func(within time.Duration) = x.Look }
func _(x *github_com_weirlb_weir_health.Checker) { var _ func(f func()) = x.OnAgent }
func _(x *github_com_weirlb_weir_health.Checker) {
	var _ func(f func(before github_com_weirlb_weir_health.Status, after github_com_weirlb_weir_health.Status)) = x.OnCause
}
func _(x *github_com_weirlb_weir_health.Checker) { var _ func(f func()) = x.OnChange }
func _(x *github_com_weirlb_weir_health.Checker) {
	var _ func(f func(github_com_weirlb_weir_health.Status)) = x.OnReplication
}
func _(x *github_com_weirlb_weir_health.Checker) {
	var _ func(f func(github_com_weirlb_weir_health.Status)) = x.OnWarning
}
func _(x *github_com_weirlb_weir_health.Checker) { var _ func(within time.Duration) = x.ProbeSoon }
func _(x *github_com_weirlb_weir_health.Checker) {
	var _ func(s github_com_weirlb_weir_health.Status) = x.Resume
}
func _(x *github_com_weirlb_weir_health.Checker) { var _ func(ctx context.Context) = x.Run }
func _(x *github_com_weirlb_weir_health.Checker) {
	var _ func(t github_com_weirlb_weir_health.ProbeSchedule) = x.SetSchedule
}
func _(x *github_com_weirlb_weir_health.Checker) {
	var _ func() github_com_weirlb_weir_health.Status = x.Status
}
func _(x *github_com_weirlb_weir_health.Checker) {
	var _ func(t github_com_weirlb_weir_health.ProbeSchedule) = x.Take
}
func _(x *github_com_weirlb_weir_health.Checker) { var _ func(seen func()) = x.Watch }

type _ = github_com_weirlb_weir_health.DNS

func _(x *github_com_weirlb_weir_health.DNS) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_health.DNS) { var _ string = x.RecordType }
func _(x *github_com_weirlb_weir_health.DNS) { var _ bool = x.TCP }
func _(x *github_com_weirlb_weir_health.DNS) { var _ string = x.Expect }

type _ = github_com_weirlb_weir_health.DataCopies

func _(x *github_com_weirlb_weir_health.DataCopies) { var _ uint8 = x.Most }
func _(x *github_com_weirlb_weir_health.DataCopies) { var _ [8]uint32 = x.Servers }

type _ = github_com_weirlb_weir_health.DataDirectory

func _(x *github_com_weirlb_weir_health.DataDirectory) { var _ uint64 = x.Instance }
func _(x *github_com_weirlb_weir_health.DataDirectory) { var _ uint64 = x.MinTransactions }
func _(x *github_com_weirlb_weir_health.DataDirectory) { var _ uint64 = x.StandbyPosition }
func _(x *github_com_weirlb_weir_health.DataDirectory) { var _ bool = x.Rewound }
func _(x *github_com_weirlb_weir_health.DataDirectory) { var _ uint64 = x.Written }
func _(x *github_com_weirlb_weir_health.DataDirectory) {
	var _ github_com_weirlb_weir_health.RestartPoint = x.Restart
}

type _ = github_com_weirlb_weir_health.DataIdentity

func _(x *github_com_weirlb_weir_health.DataIdentity) { var _ uint64 = x.ID }
func _(x *github_com_weirlb_weir_health.DataIdentity) { var _ int64 = x.Term }
func _(x *github_com_weirlb_weir_health.DataIdentity) { var _ int64 = x.Since }
func _(x *github_com_weirlb_weir_health.DataIdentity) {
	var _ github_com_weirlb_weir_health.DataCopies = x.Copies
}
func _() {
	var _ func(b []byte) (github_com_weirlb_weir_health.PrimaryRecord, error) = github_com_weirlb_weir_health.DecodePrimaryRecord
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_health.DefaultFall)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_health.DefaultFastInterval)-(500000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_health.DefaultInterval)-(2000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_health.DefaultJitter)-(10)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_health.DefaultRise)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_health.DefaultTimeout)-(1000000000)]

type _ = github_com_weirlb_weir_health.Exchange

func _(x *github_com_weirlb_weir_health.Exchange)                                           { var _ []byte = x.Send }
func _(x *github_com_weirlb_weir_health.Exchange)                                           { var _ []byte = x.Expect }
func _(x *github_com_weirlb_weir_health.Exchange)                                           { var _ string = x.Regexp }
func _(x *github_com_weirlb_weir_health.Exchange) *github_com_weirlb_weir_health.SendExpect { return x }

type _ = github_com_weirlb_weir_health.Fence

func _(x *github_com_weirlb_weir_health.Fence) { var _ net_netip.AddrPort = x.Addr }
func _(x *github_com_weirlb_weir_health.Fence) {
	var _ github_com_weirlb_weir_health.FenceKind = x.Kind
}
func _(x *github_com_weirlb_weir_health.Fence) { var _ uint32 = x.Claim }
func _(x *github_com_weirlb_weir_health.Fence) { var _ int64 = x.Version }

type _ = github_com_weirlb_weir_health.FenceKind
type _ = github_com_weirlb_weir_health.GRPC

func _(x *github_com_weirlb_weir_health.GRPC) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_health.GRPC) { var _ string = x.Host }

type _ = github_com_weirlb_weir_health.HTTP

func _(x *github_com_weirlb_weir_health.HTTP) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ net_http.Header = x.Headers }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ []byte = x.Expect }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ int = x.MaxStatus }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ bool = x.FollowRedirects }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ bool = x.HTTP2 }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ bool = x.HTTP1 }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_health.HTTP) { var _ bool = x.NoDefaultHeaders }
func _()                                      { var _ func() []string = github_com_weirlb_weir_health.Kinds }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_health.Lifted)-(0)]

type _ = github_com_weirlb_weir_health.Lineage

func _(x *github_com_weirlb_weir_health.Lineage) { var _ uint64 = x.System }
func _(x *github_com_weirlb_weir_health.Lineage) { var _ uint32 = x.Timeline }
func _(x *github_com_weirlb_weir_health.Lineage) { var _ uint64 = x.History }

type _ = github_com_weirlb_weir_health.Login

func _(x *github_com_weirlb_weir_health.Login) { var _ string = x.User }
func _(x *github_com_weirlb_weir_health.Login) { var _ string = x.Password }
func _(x *github_com_weirlb_weir_health.Login) { var _ string = x.Database }
func _(x *github_com_weirlb_weir_health.Login) { var _ bool = x.Strict }

type _ = github_com_weirlb_weir_health.Members

func _(x *github_com_weirlb_weir_health.Members) { var _ []net_netip.AddrPort = x.Listed }
func _(x *github_com_weirlb_weir_health.Members) { var _ net_netip.AddrPort = x.Removed }
func _(x *github_com_weirlb_weir_health.Members) { var _ bool = x.Incomplete }
func _(x *github_com_weirlb_weir_health.Members) { var _ bool = x.Discovered }
func _() {
	var _ func(kind string, p github_com_weirlb_weir_health.Params) (github_com_weirlb_weir_health.Prober, error) = github_com_weirlb_weir_health.New
}
func _() {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, o github_com_weirlb_weir_health.Options, emit func(github_com_weirlb_weir_health.Transition)) *github_com_weirlb_weir_health.Checker = github_com_weirlb_weir_health.NewChecker
}

type _ = github_com_weirlb_weir_health.Options

func _(x *github_com_weirlb_weir_health.Options) {
	var _ github_com_weirlb_weir_health.Prober = x.Prober
}
func _(x *github_com_weirlb_weir_health.Options) { var _ time.Duration = x.Interval }
func _(x *github_com_weirlb_weir_health.Options) { var _ time.Duration = x.FastInterval }
func _(x *github_com_weirlb_weir_health.Options) { var _ time.Duration = x.UnhealthyInterval }
func _(x *github_com_weirlb_weir_health.Options) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_health.Options) { var _ int = x.Rise }
func _(x *github_com_weirlb_weir_health.Options) { var _ int = x.Fall }
func _(x *github_com_weirlb_weir_health.Options) { var _ int = x.Jitter }
func _(x *github_com_weirlb_weir_health.Options) { var _ *github_com_weirlb_weir_health.Pace = x.Pace }
func _(x *github_com_weirlb_weir_health.Options) {
	var _ *github_com_weirlb_weir_health.Agent = x.Agent
}
func _(x *github_com_weirlb_weir_health.Options) { var _ time.Duration = x.SlowTimeout }

type _ = github_com_weirlb_weir_health.Pace
type _ = github_com_weirlb_weir_health.Params

func _(x *github_com_weirlb_weir_health.Params) { var _ uint16 = x.Port }
func _(x *github_com_weirlb_weir_health.Params) { var _ int = x.ProxyProtocol }
func _(x *github_com_weirlb_weir_health.Params) { var _ net_netip.Addr = x.Source }
func _(x *github_com_weirlb_weir_health.Params) { var _ *github_com_weirlb_weir_health.TLS = x.TLS }
func _(x *github_com_weirlb_weir_health.Params) { var _ bool = x.StartTLS }
func _(x *github_com_weirlb_weir_health.Params) { var _ int = x.ExpectWithin }
func _(x *github_com_weirlb_weir_health.Params) {
	var _ github_com_weirlb_weir_health.SendExpect = x.Exchange
}
func _(x *github_com_weirlb_weir_health.Params) {
	var _ []github_com_weirlb_weir_health.SendExpect = x.Steps
}
func _(x *github_com_weirlb_weir_health.Params) { var _ github_com_weirlb_weir_health.DNS = x.DNS }
func _(x *github_com_weirlb_weir_health.Params) { var _ github_com_weirlb_weir_health.HTTP = x.HTTP }
func _(x *github_com_weirlb_weir_health.Params) { var _ github_com_weirlb_weir_health.GRPC = x.GRPC }
func _(x *github_com_weirlb_weir_health.Params) { var _ github_com_weirlb_weir_health.Login = x.Login }
func _(x *github_com_weirlb_weir_health.Params) {
	var _ github_com_weirlb_weir_health.RoleCheck = x.Role
}
func _(x *github_com_weirlb_weir_health.Params) { var _ github_com_weirlb_weir_health.Query = x.Query }
func _(x *github_com_weirlb_weir_health.Params) { var _ []string = x.Command }
func _()                                        { var _ func(s string) ([]byte, error) = github_com_weirlb_weir_health.ParsePayload }

type _ = github_com_weirlb_weir_health.Peers

func _(x *github_com_weirlb_weir_health.Peers) {
	var _ func(addr net_netip.AddrPort) (changed bool, err error) = x.AcceptData
}
func _(x *github_com_weirlb_weir_health.Peers) {
	var _ func(r github_com_weirlb_weir_health.PrimaryRecord) = x.Adopt
}
func _(x *github_com_weirlb_weir_health.Peers) { var _ func(addr net_netip.AddrPort) error = x.Appoint }
func _(x *github_com_weirlb_weir_health.Peers) { var _ func() = x.AssumeMultiWriter }
func _(x *github_com_weirlb_weir_health.Peers) {
	var _ func(r github_com_weirlb_weir_health.PrimaryRecord) = x.FollowWriter
}
func _(x *github_com_weirlb_weir_health.Peers) { var _ func(addr net_netip.AddrPort) = x.Keep }
func _(x *github_com_weirlb_weir_health.Peers) { var _ func() bool = x.MultiWriter }
func _(x *github_com_weirlb_weir_health.Peers) { var _ func(f func()) = x.OnChange }
func _(x *github_com_weirlb_weir_health.Peers) {
	var _ func() github_com_weirlb_weir_health.PrimaryRecord = x.Primary
}
func _(x *github_com_weirlb_weir_health.Peers) {
	var _ func(m github_com_weirlb_weir_health.Members) = x.SetMembers
}

const _ = github_com_weirlb_weir_health.Primary

type _ = github_com_weirlb_weir_health.PrimaryRecord

func _(x *github_com_weirlb_weir_health.PrimaryRecord) { var _ net_netip.AddrPort = x.Addr }
func _(x *github_com_weirlb_weir_health.PrimaryRecord) { var _ int64 = x.Term }
func _(x *github_com_weirlb_weir_health.PrimaryRecord) { var _ int64 = x.Since }
func _(x *github_com_weirlb_weir_health.PrimaryRecord) { var _ int64 = x.Revision }
func _(x *github_com_weirlb_weir_health.PrimaryRecord) {
	var _ github_com_weirlb_weir_health.Lineage = x.Lineage
}
func _(x *github_com_weirlb_weir_health.PrimaryRecord) { var _ bool = x.Replicates }
func _(x *github_com_weirlb_weir_health.PrimaryRecord) {
	var _ []github_com_weirlb_weir_health.Fence = x.Fences
}
func _(x *github_com_weirlb_weir_health.PrimaryRecord) { var _ bool = x.Failover }
func _(x *github_com_weirlb_weir_health.PrimaryRecord) {
	var _ github_com_weirlb_weir_health.DataIdentity = x.Data
}
func _(x *github_com_weirlb_weir_health.PrimaryRecord) {
	var _ github_com_weirlb_weir_health.DataDirectory = x.Directory
}
func _(x *github_com_weirlb_weir_health.PrimaryRecord) {
	var _ func(addr net_netip.AddrPort, now time.Time) github_com_weirlb_weir_health.PrimaryRecord = x.Choose
}
func _(x *github_com_weirlb_weir_health.PrimaryRecord) { var _ func() []byte = x.Encode }
func _(x *github_com_weirlb_weir_health.PrimaryRecord) {
	var _ func(o github_com_weirlb_weir_health.PrimaryRecord) bool = x.Equal
}
func _(x *github_com_weirlb_weir_health.PrimaryRecord) {
	var _ func(o github_com_weirlb_weir_health.PrimaryRecord) github_com_weirlb_weir_health.PrimaryRecord = x.Merge
}

type _ = github_com_weirlb_weir_health.ProbeSchedule

func _(x *github_com_weirlb_weir_health.ProbeSchedule) { var _ bool = x.Off }
func _(x *github_com_weirlb_weir_health.ProbeSchedule) {
	var _ func(now time.Time, interval time.Duration) time.Time = x.Next
}

type _ = github_com_weirlb_weir_health.Prober

func _(x github_com_weirlb_weir_health.Prober) {
	var _ func(ctx context.Context, addr net_netip.AddrPort) error = x.Probe
}
func _(x interface {
	Probe(ctx context.Context, addr net_netip.AddrPort) error
}) {
	var _ github_com_weirlb_weir_health.Prober = x
}

type _ = github_com_weirlb_weir_health.Query

func _(x *github_com_weirlb_weir_health.Query) { var _ string = x.Text }
func _(x *github_com_weirlb_weir_health.Query) { var _ string = x.Expect }
func _(x *github_com_weirlb_weir_health.Query) { var _ time.Duration = x.Timeout }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_health.Replaced)-(2)]

const _ = github_com_weirlb_weir_health.Replica

type _ = github_com_weirlb_weir_health.Replication

func _(x *github_com_weirlb_weir_health.Replication) { var _ string = x.Fault }
func _(x *github_com_weirlb_weir_health.Replication) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_health.Replication) { var _ bool = x.Connected }
func _(x *github_com_weirlb_weir_health.Replication) { var _ bool = x.Disconnected }
func _(x *github_com_weirlb_weir_health.Replication) { var _ bool = x.NeverSynced }
func _(x *github_com_weirlb_weir_health.Replication) {
	var _ github_com_weirlb_weir_health.Role = x.LastRole
}
func _(x *github_com_weirlb_weir_health.Replication) { var _ time.Time = x.RoleChanged }
func _(x *github_com_weirlb_weir_health.Replication) { var _ uint64 = x.Position }
func _(x *github_com_weirlb_weir_health.Replication) { var _ time.Time = x.StuckSince }

type _ = github_com_weirlb_weir_health.RestartPoint

func _(x *github_com_weirlb_weir_health.RestartPoint) { var _ uint64 = x.Server }
func _(x *github_com_weirlb_weir_health.RestartPoint) { var _ uint64 = x.MinLSN }
func _(x *github_com_weirlb_weir_health.RestartPoint) { var _ uint64 = x.MaxLSN }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_health.Rival)-(1)]

type _ = github_com_weirlb_weir_health.Role
type _ = github_com_weirlb_weir_health.RoleCheck

func _(x *github_com_weirlb_weir_health.RoleCheck) { var _ github_com_weirlb_weir_health.Role = x.Want }
func _(x *github_com_weirlb_weir_health.RoleCheck) { var _ time.Duration = x.MaxLag }
func _(x *github_com_weirlb_weir_health.RoleCheck) { var _ int = x.Fall }
func _(x *github_com_weirlb_weir_health.RoleCheck) {
	var _ github_com_weirlb_weir_health.Sentinel = x.Sentinel
}
func _(x *github_com_weirlb_weir_health.RoleCheck) {
	var _ *github_com_weirlb_weir_health.Sessions = x.Sessions
}
func _(x *github_com_weirlb_weir_health.RoleCheck) {
	var _ *github_com_weirlb_weir_health.Peers = x.Peers
}

type _ = github_com_weirlb_weir_health.RoleError

func _(x *github_com_weirlb_weir_health.RoleError) { var _ bool = x.Serves }
func _(x *github_com_weirlb_weir_health.RoleError) { var _ bool = x.OtherData }
func _(x *github_com_weirlb_weir_health.RoleError) { var _ func() string = x.Error }

type _ = github_com_weirlb_weir_health.SendExpect

func _(x *github_com_weirlb_weir_health.SendExpect) { var _ []byte = x.Send }
func _(x *github_com_weirlb_weir_health.SendExpect) { var _ []byte = x.Expect }
func _(x *github_com_weirlb_weir_health.SendExpect) { var _ string = x.Regexp }

type _ = github_com_weirlb_weir_health.Sentinel

func _(x *github_com_weirlb_weir_health.Sentinel) { var _ string = x.Master }
func _(x *github_com_weirlb_weir_health.Sentinel) { var _ []string = x.Servers }
func _(x *github_com_weirlb_weir_health.Sentinel) { var _ string = x.User }
func _(x *github_com_weirlb_weir_health.Sentinel) { var _ string = x.Password }
func _(x *github_com_weirlb_weir_health.Sentinel) { var _ *github_com_weirlb_weir_health.TLS = x.TLS }
func _(x *github_com_weirlb_weir_health.Sentinel) { var _ bool = x.DetectTLS }

type _ = github_com_weirlb_weir_health.Sessions
type _ = github_com_weirlb_weir_health.Status

func _(x *github_com_weirlb_weir_health.Status) {
	var _ github_com_weirlb_weir_upstream.Health = x.Health
}
func _(x *github_com_weirlb_weir_health.Status) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_health.Status) { var _ time.Time = x.At }
func _(x *github_com_weirlb_weir_health.Status) { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_health.Status) { var _ error = x.Err }
func _(x *github_com_weirlb_weir_health.Status) { var _ bool = x.Extra }
func _(x *github_com_weirlb_weir_health.Status) { var _ int = x.Streak }
func _(x *github_com_weirlb_weir_health.Status) { var _ time.Duration = x.Late }
func _(x *github_com_weirlb_weir_health.Status) { var _ uint64 = x.Probes }
func _(x *github_com_weirlb_weir_health.Status) { var _ uint64 = x.Failures }
func _(x *github_com_weirlb_weir_health.Status) { var _ time.Time = x.FailingSince }
func _(x *github_com_weirlb_weir_health.Status) { var _ github_com_weirlb_weir_health.Role = x.Role }
func _(x *github_com_weirlb_weir_health.Status) { var _ time.Duration = x.Lag }
func _(x *github_com_weirlb_weir_health.Status) { var _ bool = x.Conflict }
func _(x *github_com_weirlb_weir_health.Status) { var _ string = x.Warning }
func _(x *github_com_weirlb_weir_health.Status) { var _ bool = x.Standby }
func _(x *github_com_weirlb_weir_health.Status) { var _ bool = x.Rejected }
func _(x *github_com_weirlb_weir_health.Status) {
	var _ github_com_weirlb_weir_health.Replication = x.Replication
}
func _(x *github_com_weirlb_weir_health.Status) {
	var _ github_com_weirlb_weir_health.AgentState = x.Agent
}
func _(x *github_com_weirlb_weir_health.Status) { var _ func() bool = x.AtConnectionLimit }
func _(x *github_com_weirlb_weir_health.Status) { var _ func() bool = x.Demoted }
func _(x *github_com_weirlb_weir_health.Status) { var _ func() time.Time = x.Ended }
func _(x *github_com_weirlb_weir_health.Status) { var _ func() bool = x.Hangs }
func _(x *github_com_weirlb_weir_health.Status) { var _ func() bool = x.MayRefuseWrites }
func _(x *github_com_weirlb_weir_health.Status) { var _ func() bool = x.Refused }
func _(x *github_com_weirlb_weir_health.Status) { var _ func() bool = x.Responds }
func _(x *github_com_weirlb_weir_health.Status) { var _ func() bool = x.Stopping }

type _ = github_com_weirlb_weir_health.TLS

func _(x *github_com_weirlb_weir_health.TLS) { var _ string = x.ServerName }
func _(x *github_com_weirlb_weir_health.TLS) { var _ *crypto_x509.CertPool = x.RootCAs }
func _(x *github_com_weirlb_weir_health.TLS) { var _ bool = x.Verify }
func _(x *github_com_weirlb_weir_health.TLS) { var _ []string = x.NextProtos }
func _(x *github_com_weirlb_weir_health.TLS) { var _ bool = x.InsecureSkipVerify }
func _(x *github_com_weirlb_weir_health.TLS) { var _ []crypto_tls.Certificate = x.Certificates }
func _(x *github_com_weirlb_weir_health.TLS) { var _ bool = x.Detect }
func _(x *github_com_weirlb_weir_health.TLS) { var _ bool = x.Direct }
func _(x *github_com_weirlb_weir_health.TLS) {
	var _ *github_com_weirlb_weir_health.SendExpect = x.Opening
}

type _ = github_com_weirlb_weir_health.Transition

func _(x *github_com_weirlb_weir_health.Transition) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_health.Transition) { var _ bool = x.Up }
func _(x *github_com_weirlb_weir_health.Transition) { var _ error = x.Cause }
func _(x *github_com_weirlb_weir_health.Transition) { var _ time.Time = x.At }

type _ = github_com_weirlb_weir_health.Turn

func _(x *github_com_weirlb_weir_health.Turn) { var _ bool = x.Off }
func _(x *github_com_weirlb_weir_health.Turn) {
	var _ func(now time.Time, interval time.Duration) time.Time = x.Next
}
func _(x *github_com_weirlb_weir_health.Turn) *github_com_weirlb_weir_health.ProbeSchedule { return x }

type _ = github_com_weirlb_weir_l4.BackendFinder
type _ = github_com_weirlb_weir_l4.Census

func _(x *github_com_weirlb_weir_l4.Census) {
	var _ map[github_com_weirlb_weir_l4.ConnGroup]int64 = x.Groups
}
func _(x *github_com_weirlb_weir_l4.Census) {
	var _ map[*github_com_weirlb_weir_upstream.Pool]int64 = x.Waiting
}
func _(x *github_com_weirlb_weir_l4.Census) { var _ bool = x.Offloaded }

type _ = github_com_weirlb_weir_l4.Client

func _(x *github_com_weirlb_weir_l4.Client) { var _ net_netip.Addr = x.Addr }
func _(x *github_com_weirlb_weir_l4.Client) { var _ bool = x.TLS }
func _(x *github_com_weirlb_weir_l4.Client) { var _ github_com_weirlb_weir_sni.Hello = x.Hello }
func _(x *github_com_weirlb_weir_l4.Client) { var _ string = x.User }
func _(x *github_com_weirlb_weir_l4.Client) { var _ string = x.Database }
func _(x *github_com_weirlb_weir_l4.Client) { var _ bool = x.RawServerName }

type _ = github_com_weirlb_weir_l4.CloseObserver

func _(x github_com_weirlb_weir_l4.CloseObserver) { var _ func(client net_netip.Addr) = x.Leave }
func _(x interface{ Leave(client net_netip.Addr) }) {
	var _ github_com_weirlb_weir_l4.CloseObserver = x
}

type _ = github_com_weirlb_weir_l4.ConnBatch

func _(x *github_com_weirlb_weir_l4.ConnBatch) {
	var _ []github_com_weirlb_weir_l4.PassedConn = x.Conns
}
func _(x *github_com_weirlb_weir_l4.ConnBatch) { var _ []bool = x.Taken }

type _ = github_com_weirlb_weir_l4.ConnGroup

func _(x *github_com_weirlb_weir_l4.ConnGroup) { var _ string = x.Entrypoint }
func _(x *github_com_weirlb_weir_l4.ConnGroup) { var _ net_netip.AddrPort = x.Local }
func _(x *github_com_weirlb_weir_l4.ConnGroup) { var _ string = x.Router }
func _(x *github_com_weirlb_weir_l4.ConnGroup) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_l4.ConnGroup) { var _ github_com_weirlb_weir_upstream.Key = x.Backend }
func _(x *github_com_weirlb_weir_l4.ConnGroup) { var _ net_netip.Addr = x.Client }

type _ = github_com_weirlb_weir_l4.ConnReceiver

func _(x *github_com_weirlb_weir_l4.ConnReceiver) { var _ *github_com_weirlb_weir_l4.Ledger = x.From }
func _(x *github_com_weirlb_weir_l4.ConnReceiver) { var _ = x.Adopt }
func _(x *github_com_weirlb_weir_l4.ConnReceiver) {
	var _ func(conns []github_com_weirlb_weir_l4.PassedConn, confirm func(taken []bool) error) error = x.Receive
}

type _ = github_com_weirlb_weir_l4.ConnSender

func _(x *github_com_weirlb_weir_l4.ConnSender) {
	var _ func() iter.Seq[*github_com_weirlb_weir_l4.ConnBatch] = x.Batches
}
func _(x *github_com_weirlb_weir_l4.ConnSender) { var _ func(all bool) bool = x.Find }
func _(x *github_com_weirlb_weir_l4.ConnSender) { var _ func(on bool) = x.Protect }

type _ = github_com_weirlb_weir_l4.ConnTarget

func _(x *github_com_weirlb_weir_l4.ConnTarget) {
	var _ *github_com_weirlb_weir_l4.Entrypoint = x.Entrypoint
}
func _(x *github_com_weirlb_weir_l4.ConnTarget) { var _ *github_com_weirlb_weir_l4.Service = x.Service }
func _(x *github_com_weirlb_weir_l4.ConnTarget) { var _ *github_com_weirlb_weir_upstream.Pool = x.Pool }
func _(x *github_com_weirlb_weir_l4.ConnTarget) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_l4.ConnTarget) { var _ string = x.Router }
func _() {
	var _ func(e *github_com_weirlb_weir_l4.UDPEntrypoint, keep func(github_com_weirlb_weir_l4.PassedFlow) bool) (flows []github_com_weirlb_weir_l4.PassedFlow) = github_com_weirlb_weir_l4.DetachFlows
}

type _ = github_com_weirlb_weir_l4.Entrypoint

func _(x *github_com_weirlb_weir_l4.Entrypoint) { var _ func() int64 = x.Active }
func _(x *github_com_weirlb_weir_l4.Entrypoint) { var _ func() []int64 = x.ActiveByLoop }
func _(x *github_com_weirlb_weir_l4.Entrypoint) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_l4.Entrypoint) { var _ func() = x.Hold }
func _(x *github_com_weirlb_weir_l4.Entrypoint) { var _ func() string = x.Name }
func _(x *github_com_weirlb_weir_l4.Entrypoint) { var _ func() int64 = x.Pauses }
func _(x *github_com_weirlb_weir_l4.Entrypoint) {
	var _ func() github_com_weirlb_weir_l4.QUICConns = x.QUICConns
}
func _(x *github_com_weirlb_weir_l4.Entrypoint) { var _ func() = x.Release }
func _(x *github_com_weirlb_weir_l4.Entrypoint) { var _ func() = x.Resume }
func _(x *github_com_weirlb_weir_l4.Entrypoint) {
	var _ func(o github_com_weirlb_weir_l4.EntrypointOptions, t *github_com_weirlb_weir_l4.Table) = x.Set
}
func _(x *github_com_weirlb_weir_l4.Entrypoint) { var _ func(name string) = x.SetName }
func _(x *github_com_weirlb_weir_l4.Entrypoint) {
	var _ func() []github_com_weirlb_weir_l4.PassedSocket = x.Share
}
func _(x *github_com_weirlb_weir_l4.Entrypoint) {
	var _ func() github_com_weirlb_weir_l4.Stats = x.Stats
}
func _(x *github_com_weirlb_weir_l4.Entrypoint) {
	var _ func() github_com_weirlb_weir_l4.Tally = x.Tally
}

type _ = github_com_weirlb_weir_l4.EntrypointOptions

func _(x *github_com_weirlb_weir_l4.EntrypointOptions) {
	var _ github_com_weirlb_weir_l4.ProxyOptions = x.Proxy
}
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ time.Duration = x.SniffTimeout }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ time.Duration = x.MaxAge }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ int = x.MaxConnections }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) {
	var _ github_com_weirlb_weir_l4_peek.StartTLS = x.StartTLS
}
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.KeepClientAddress }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.AvoidClientPorts }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.DirectTLS }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.RawServerName }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.RequireData }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.NoAlerts }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.Offload }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.KeepConnections }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.WaitWhenFull }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ bool = x.ReportClients }
func _(x *github_com_weirlb_weir_l4.EntrypointOptions) { var _ time.Duration = x.OfflineTimeout }

type _ = github_com_weirlb_weir_l4.Handler

func _(x github_com_weirlb_weir_l4.Handler) { var _ = x.Serve }

type _ = github_com_weirlb_weir_l4.HostHandler

func _(x github_com_weirlb_weir_l4.HostHandler) {
	var _ func(serverName []byte) github_com_weirlb_weir_l4.Handler = x.HandlerFor
}
func _(x interface {
	HandlerFor(serverName []byte) github_com_weirlb_weir_l4.Handler
}) {
	var _ github_com_weirlb_weir_l4.HostHandler = x
}

type _ = github_com_weirlb_weir_l4.IPAllowList

func _(x *github_com_weirlb_weir_l4.IPAllowList) { var _ = x.Admit }

type _ = github_com_weirlb_weir_l4.InFlightConn

func _(x *github_com_weirlb_weir_l4.InFlightConn) { var _ = x.Admit }
func _(x *github_com_weirlb_weir_l4.InFlightConn) { var _ func(client net_netip.Addr) = x.Leave }

type _ = github_com_weirlb_weir_l4.Lasting

func _(x *github_com_weirlb_weir_l4.Lasting) {
	var _ map[*github_com_weirlb_weir_upstream.Backend]bool = x.Backends
}
func _(x *github_com_weirlb_weir_l4.Lasting) {
	var _ *github_com_weirlb_weir_l4.Entrypoint = x.Entrypoint
}
func _(x *github_com_weirlb_weir_l4.Lasting) { var _ = x.Reason }
func _(x *github_com_weirlb_weir_l4.Lasting) { var _ time.Time = x.From }
func _(x *github_com_weirlb_weir_l4.Lasting) { var _ time.Time = x.Until }
func _(x *github_com_weirlb_weir_l4.Lasting) {
	var _ *github_com_weirlb_weir_upstream.Rebalance = x.Rebalance
}
func _(x *github_com_weirlb_weir_l4.Lasting) {
	var _ func(*github_com_weirlb_weir_upstream.Backend) bool = x.Spared
}
func _(x *github_com_weirlb_weir_l4.Lasting) { var _ time.Time = x.LastResortSince }

type _ = github_com_weirlb_weir_l4.Leaver

func _(x github_com_weirlb_weir_l4.Leaver) { var _ func(client net_netip.Addr) = x.Leave }
func _(x interface{ Leave(client net_netip.Addr) }) {
	var _ github_com_weirlb_weir_l4.Leaver = x
}
func _(x *github_com_weirlb_weir_l4.Leaver) *github_com_weirlb_weir_l4.CloseObserver { return x }

type _ = github_com_weirlb_weir_l4.Ledger

func _(x *github_com_weirlb_weir_l4.Ledger) { var _ func() = x.HandOver }
func _(x *github_com_weirlb_weir_l4.Ledger) {
	var _ func(p *github_com_weirlb_weir_upstream.Pool, b *github_com_weirlb_weir_upstream.Backend) int64 = x.Open
}
func _(x *github_com_weirlb_weir_l4.Ledger) {
	var _ func(entries []github_com_weirlb_weir_l4.LedgerEntry) = x.Set
}
func _(x *github_com_weirlb_weir_l4.Ledger) {
	var _ func(p *github_com_weirlb_weir_upstream.Pool, b *github_com_weirlb_weir_upstream.Backend) int64 = x.Waiting
}

type _ = github_com_weirlb_weir_l4.LedgerEntry

func _(x *github_com_weirlb_weir_l4.LedgerEntry) {
	var _ github_com_weirlb_weir_l4.ConnTarget = x.ConnTarget
}
func _(x *github_com_weirlb_weir_l4.LedgerEntry) { var _ net_netip.Addr = x.Client }
func _(x *github_com_weirlb_weir_l4.LedgerEntry) { var _ bool = x.Accepted }
func _(x *github_com_weirlb_weir_l4.LedgerEntry) { var _ int64 = x.Open }
func _(x *github_com_weirlb_weir_l4.LedgerEntry) { var _ int64 = x.Waiting }

type _ = github_com_weirlb_weir_l4.Middleware

func _(x github_com_weirlb_weir_l4.Middleware) { var _ = x.Admit }
func _() {
	var _ func(from *github_com_weirlb_weir_l4.Entrypoint, next github_com_weirlb_weir_l4.Successors) (remaining int) = github_com_weirlb_weir_l4.MoveConns
}
func _() { var _ = github_com_weirlb_weir_l4.NewClusterInFlightConn }
func _() { var _ = github_com_weirlb_weir_l4.NewClusterRateLimit }
func _() {
	var _ func(s *github_com_weirlb_weir_l4.Server, find func(*github_com_weirlb_weir_l4.PassedConn) github_com_weirlb_weir_l4.ConnTarget) *github_com_weirlb_weir_l4.ConnReceiver = github_com_weirlb_weir_l4.NewConnReceiver
}
func _() {
	var _ func(s *github_com_weirlb_weir_l4.Server) *github_com_weirlb_weir_l4.ConnSender = github_com_weirlb_weir_l4.NewConnSender
}
func _() {
	var _ func(ranges []net_netip.Prefix) *github_com_weirlb_weir_l4.IPAllowList = github_com_weirlb_weir_l4.NewIPAllowList
}
func _() {
	var _ func(amount int) *github_com_weirlb_weir_l4.InFlightConn = github_com_weirlb_weir_l4.NewInFlightConn
}
func _() {
	var _ func(s *github_com_weirlb_weir_l4.Server) *github_com_weirlb_weir_l4.Ledger = github_com_weirlb_weir_l4.NewLedger
}
func _() {
	var _ func(average int, burst int, period time.Duration, now time.Time) *github_com_weirlb_weir_l4.RateLimit = github_com_weirlb_weir_l4.NewRateLimit
}
func _() {
	var _ func(o github_com_weirlb_weir_l4.Options) (*github_com_weirlb_weir_l4.Server, error) = github_com_weirlb_weir_l4.NewServer
}
func _() {
	var _ func(routes []*github_com_weirlb_weir_l4.Route, http github_com_weirlb_weir_l4.Handler, https github_com_weirlb_weir_l4.HostHandler) (*github_com_weirlb_weir_l4.Table, error) = github_com_weirlb_weir_l4.NewTable
}
func _() {
	var _ func(rules []github_com_weirlb_weir_l4.UDPRule) (*github_com_weirlb_weir_l4.UDPRoute, error) = github_com_weirlb_weir_l4.NewUDPRouteByRule
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4.NoTLS)-(0)]

type _ = github_com_weirlb_weir_l4.Options

func _(x *github_com_weirlb_weir_l4.Options) { var _ int = x.Loops }
func _(x *github_com_weirlb_weir_l4.Options) { var _ int = x.MaxConnections }
func _(x *github_com_weirlb_weir_l4.Options) { var _ int = x.MaxFlows }
func _(x *github_com_weirlb_weir_l4.Options) { var _ = x.AccessLog }
func _(x *github_com_weirlb_weir_l4.Options) { var _ *log_slog.Logger = x.Log }
func _(x *github_com_weirlb_weir_l4.Options) {
	var _ func(serverName []byte) *crypto_tls.Config = x.Validation
}
func _(x *github_com_weirlb_weir_l4.Options) { var _ bool = x.InlineHandshakes }
func _() {
	var _ func(from *github_com_weirlb_weir_l4.UDPEntrypoint, successor func(local net_netip.AddrPort) *github_com_weirlb_weir_l4.UDPEntrypoint) = github_com_weirlb_weir_l4.PassDatagrams
}

type _ = github_com_weirlb_weir_l4.PassedConn

func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ = x.Relay }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ string = x.Entrypoint }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ net_netip.AddrPort = x.Local }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ string = x.Router }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_l4.PassedConn) {
	var _ github_com_weirlb_weir_upstream.Key = x.Backend
}
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ net_netip.AddrPort = x.Peer }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ net_netip.AddrPort = x.Destination }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ []byte = x.ServerName }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ []byte = x.ALPN }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ bool = x.Passthrough }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ bool = x.Postgres }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ bool = x.ProxyChecked }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ bool = x.Offload }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ time.Time = x.Start }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ time.Duration = x.RouteTime }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ time.Duration = x.QueueTime }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ time.Duration = x.ConnectTime }
func _(x *github_com_weirlb_weir_l4.PassedConn) { var _ uint8 = x.Retries }

type _ = github_com_weirlb_weir_l4.PassedFlow

func _(x *github_com_weirlb_weir_l4.PassedFlow) {
	var _ github_com_weirlb_weir_l4_flow.Snapshot = x.Snapshot
}
func _(x *github_com_weirlb_weir_l4.PassedFlow) { var _ int = x.Loop }
func _(x *github_com_weirlb_weir_l4.PassedFlow) { var _ int = x.FD }
func _(x *github_com_weirlb_weir_l4.PassedFlow) { var _ string = x.Router }
func _(x *github_com_weirlb_weir_l4.PassedFlow) { var _ []byte = x.ID }

type _ = github_com_weirlb_weir_l4.PassedSocket

func _(x *github_com_weirlb_weir_l4.PassedSocket) { var _ int = x.FD }
func _(x *github_com_weirlb_weir_l4.PassedSocket) { var _ bool = x.UDP }
func _(x *github_com_weirlb_weir_l4.PassedSocket) { var _ int = x.Loop }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4.Passthrough)-(1)]

type _ = github_com_weirlb_weir_l4.PreferredHandler

func _(x github_com_weirlb_weir_l4.PreferredHandler) { var _ func(serverName []byte) bool = x.Prefers }
func _(x interface{ Prefers(serverName []byte) bool }) {
	var _ github_com_weirlb_weir_l4.PreferredHandler = x
}
func _() {
	var _ func(s *github_com_weirlb_weir_l4.Server, backends map[*github_com_weirlb_weir_upstream.Backend]bool) (stop func()) = github_com_weirlb_weir_l4.ProbeServers
}

type _ = github_com_weirlb_weir_l4.ProxyOptions

func _(x *github_com_weirlb_weir_l4.ProxyOptions) { var _ []net_netip.Prefix = x.Trusted }
func _(x *github_com_weirlb_weir_l4.ProxyOptions) { var _ bool = x.Require }

type _ = github_com_weirlb_weir_l4.QUICConns

func _(x *github_com_weirlb_weir_l4.QUICConns) { var _ func(most int) bool = x.Admit }
func _(x *github_com_weirlb_weir_l4.QUICConns) { var _ = x.Leave }

type _ = github_com_weirlb_weir_l4.QUICServers

func _(x *github_com_weirlb_weir_l4.QUICServers) { var _ string = x.Router }
func _(x *github_com_weirlb_weir_l4.QUICServers) {
	var _ *github_com_weirlb_weir_upstream.Pool = x.Pool
}
func _(x *github_com_weirlb_weir_l4.QUICServers) { var _ = x.IDs }
func _(x *github_com_weirlb_weir_l4.QUICServers) { var _ map[string]net_netip.AddrPort = x.Addrs }

type _ = github_com_weirlb_weir_l4.RateLimit

func _(x *github_com_weirlb_weir_l4.RateLimit) { var _ = x.Admit }
func _()                                       { var _ = github_com_weirlb_weir_l4.ReasonOf }

type _ = github_com_weirlb_weir_l4.Recorder

func _(x github_com_weirlb_weir_l4.Recorder)                                         { var _ func() = x.Records }
func _(x github_com_weirlb_weir_l4.Recorder)                                         { var _ = x.Serve }
func _(x *github_com_weirlb_weir_l4.Recorder) *github_com_weirlb_weir_l4.SelfLogging { return x }
func _() {
	var _ func(s *github_com_weirlb_weir_l4.Server) = github_com_weirlb_weir_l4.RefreshStickTables
}

type _ = github_com_weirlb_weir_l4.Route

func _(x *github_com_weirlb_weir_l4.Route) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l4.Route) { var _ = x.Rule }
func _(x *github_com_weirlb_weir_l4.Route) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_l4.Route) { var _ int = x.Rank }
func _(x *github_com_weirlb_weir_l4.Route) { var _ github_com_weirlb_weir_l4.TLSMode = x.TLS }
func _(x *github_com_weirlb_weir_l4.Route) { var _ *crypto_tls.Config = x.Config }
func _(x *github_com_weirlb_weir_l4.Route) {
	var _ []github_com_weirlb_weir_l4.Middleware = x.Middlewares
}
func _(x *github_com_weirlb_weir_l4.Route) { var _ *github_com_weirlb_weir_l4.Service = x.Service }
func _(x *github_com_weirlb_weir_l4.Route) { var _ bool = x.Postgres }

type _ = github_com_weirlb_weir_l4.SelfLogging

func _(x github_com_weirlb_weir_l4.SelfLogging) { var _ func() = x.Records }
func _(x github_com_weirlb_weir_l4.SelfLogging) { var _ = x.Serve }

type _ = github_com_weirlb_weir_l4.Server

func _(x *github_com_weirlb_weir_l4.Server) { var _ func() int64 = x.Active }
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(addrs []net_netip.AddrPort) (*github_com_weirlb_weir_l4.Sockets, error) = x.Bind
}
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(addrs []net_netip.AddrPort) (*github_com_weirlb_weir_l4.Sockets, error) = x.BindAbsent
}
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(addrs []net_netip.AddrPort) (*github_com_weirlb_weir_l4.UDPSockets, error) = x.BindAbsentUDP
}
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(addrs []net_netip.AddrPort) (*github_com_weirlb_weir_l4.UDPSockets, error) = x.BindUDP
}
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.BusyClients }
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() github_com_weirlb_weir_l4.Census = x.Census }
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.CloseAll }
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.CloseBackend }
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) = x.CloseBackendFlows
}
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.CloseBackends }
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.CloseConns }
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.CloseEntrypoint }
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(all map[*github_com_weirlb_weir_upstream.Backend]bool) = x.CloseFlowsTo
}
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.Conns }
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) = x.CutBackend
}
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() []int = x.DropInherited }
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(keys map[github_com_weirlb_weir_l4_flow.Key]bool) = x.EndFlows
}
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() = x.EndHold }
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(which github_com_weirlb_weir_l4.Lasting) (stop func()) = x.EndLasting
}
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.EventLoops }
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() int64 = x.Flows }
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() = x.Hold }
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(sockets []github_com_weirlb_weir_l4.PassedSocket) ([]net_netip.AddrPort, error) = x.Inherit
}
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(addr net_netip.AddrPort) bool = x.IsEntrypoint
}
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(addr net_netip.AddrPort) bool = x.IsUDPEntrypoint
}
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() int = x.Loops }
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(name string, c github_com_weirlb_weir_upstream.Chooser) *github_com_weirlb_weir_l4.Service = x.NewService
}
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(name string, c github_com_weirlb_weir_upstream.Chooser) *github_com_weirlb_weir_l4.UDPService = x.NewUDPService
}
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(name string, sockets *github_com_weirlb_weir_l4.Sockets, o github_com_weirlb_weir_l4.EntrypointOptions, t *github_com_weirlb_weir_l4.Table) (*github_com_weirlb_weir_l4.Entrypoint, error) = x.Open
}
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() map[net_netip.Addr]int = x.OpenByClient }
func _(x *github_com_weirlb_weir_l4.Server) {
	var _ func(name string, sockets *github_com_weirlb_weir_l4.UDPSockets, o github_com_weirlb_weir_l4.UDPOptions, r *github_com_weirlb_weir_l4.UDPRoute) (*github_com_weirlb_weir_l4.UDPEntrypoint, error) = x.OpenUDP
}
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() int64 = x.Panics }
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() int64 = x.Relayed }
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.SetOffload }
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.SetSweeper }
func _(x *github_com_weirlb_weir_l4.Server) { var _ = x.Stalled }
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() = x.Sync }
func _(x *github_com_weirlb_weir_l4.Server) { var _ func() bool = x.UsesClientAddresses }

type _ = github_com_weirlb_weir_l4.Service

func _(x *github_com_weirlb_weir_l4.Service) { var _ func() string = x.Name }
func _(x *github_com_weirlb_weir_l4.Service) {
	var _ func(c github_com_weirlb_weir_upstream.Chooser) = x.SetChooser
}
func _(x *github_com_weirlb_weir_l4.Service) { var _ func(name string) = x.SetName }
func _(x *github_com_weirlb_weir_l4.Service) {
	var _ func(paths map[*github_com_weirlb_weir_upstream.Pool][]*github_com_weirlb_weir_l4.Service) = x.SetNested
}
func _(x *github_com_weirlb_weir_l4.Service) { var _ func() github_com_weirlb_weir_l4.Stats = x.Stats }
func _(x *github_com_weirlb_weir_l4.Service) { var _ func() github_com_weirlb_weir_l4.Tally = x.Tally }

type _ = github_com_weirlb_weir_l4.SharedSockets

func _(x *github_com_weirlb_weir_l4.SharedSockets) {
	var _ github_com_weirlb_weir_l4_flow.Protocol = x.Protocol
}
func _(x *github_com_weirlb_weir_l4.SharedSockets) { var _ time.Duration = x.QueryTimeout }

type _ = github_com_weirlb_weir_l4.Sockets

func _(x *github_com_weirlb_weir_l4.Sockets) { var _ func() []net_netip.AddrPort = x.Addrs }
func _(x *github_com_weirlb_weir_l4.Sockets) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_l4.Sockets) { var _ func(port uint16) = x.SetPublicPort }

type _ = github_com_weirlb_weir_l4.Stats

func _(x *github_com_weirlb_weir_l4.Stats) { var _ int64 = x.Opened }
func _(x *github_com_weirlb_weir_l4.Stats) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_l4.Stats) { var _ int64 = x.BytesIn }
func _(x *github_com_weirlb_weir_l4.Stats) { var _ int64 = x.BytesOut }
func _(x *github_com_weirlb_weir_l4.Stats) { var _ int64 = x.Retries }
func _(x *github_com_weirlb_weir_l4.Stats) { var _ time.Duration = x.Queued }
func _(x *github_com_weirlb_weir_l4.Stats) { var _ [32]int64 = x.Ended }
func _() {
	var _ func(e *github_com_weirlb_weir_l4.UDPEntrypoint, flows []github_com_weirlb_weir_l4.PassedFlow) (err error) = github_com_weirlb_weir_l4.SteerFlows
}

type _ = github_com_weirlb_weir_l4.Successors

func _(x *github_com_weirlb_weir_l4.Successors) {
	var _ func(local net_netip.AddrPort) *github_com_weirlb_weir_l4.Entrypoint = x.Entrypoint
}
func _(x *github_com_weirlb_weir_l4.Successors) {
	var _ github_com_weirlb_weir_l4.BackendFinder = x.Backend
}
func _(x *github_com_weirlb_weir_l4.Successors) { var _ = x.Handled }

type _ = github_com_weirlb_weir_l4.TLSMode
type _ = github_com_weirlb_weir_l4.Table

func _(x *github_com_weirlb_weir_l4.Table) { var _ func() func(serverName []byte) bool = x.Claims }
func _(x *github_com_weirlb_weir_l4.Table) {
	var _ func(c github_com_weirlb_weir_l4.Client) (route string, http bool) = x.Lookup
}
func _(x *github_com_weirlb_weir_l4.Table) {
	var _ func(routes []*github_com_weirlb_weir_l4.Route, http github_com_weirlb_weir_l4.Handler, https github_com_weirlb_weir_l4.HostHandler) (*github_com_weirlb_weir_l4.Table, error) = x.Update
}

type _ = github_com_weirlb_weir_l4.Tally

func _(x github_com_weirlb_weir_l4.Tally) { var _ = x.End }
func _(x github_com_weirlb_weir_l4.Tally) { var _ func(n int64) = x.Open }
func _(x github_com_weirlb_weir_l4.Tally) {
	var _ func(in github_com_weirlb_weir_l4_flow.Traffic, out github_com_weirlb_weir_l4_flow.Traffic) = x.Pass
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4.Terminate)-(2)]

type _ = github_com_weirlb_weir_l4.UDPEntrypoint

func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) {
	var _ func(why github_com_weirlb_weir_l4_flow.EndReason) = x.CloseNow
}
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) {
	var _ func(flows []github_com_weirlb_weir_l4.PassedFlow, find func(github_com_weirlb_weir_upstream.Key) (*github_com_weirlb_weir_upstream.Pool, *github_com_weirlb_weir_upstream.Backend)) (continued int) = x.Continue
}
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) {
	var _ func(why github_com_weirlb_weir_l4_flow.EndReason) = x.Cut
}
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) { var _ func() int64 = x.Flows }
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) {
	var _ func() (flows []github_com_weirlb_weir_l4.PassedFlow) = x.Hold
}
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) { var _ func() = x.Lend }
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) { var _ func() string = x.Name }
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) { var _ func() = x.Release }
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) { var _ func() = x.Resume }
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) {
	var _ func(o github_com_weirlb_weir_l4.UDPOptions, r *github_com_weirlb_weir_l4.UDPRoute) = x.Set
}
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) { var _ func(name string) = x.SetName }
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) {
	var _ func(all []github_com_weirlb_weir_l4.QUICServers) = x.SetQUICServers
}
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) {
	var _ func() []github_com_weirlb_weir_l4.PassedSocket = x.Share
}
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) {
	var _ func() github_com_weirlb_weir_l4_flow.Stats = x.Stats
}
func _(x *github_com_weirlb_weir_l4.UDPEntrypoint) {
	var _ func() github_com_weirlb_weir_l4.Tally = x.Tally
}

type _ = github_com_weirlb_weir_l4.UDPOptions

func _(x *github_com_weirlb_weir_l4.UDPOptions) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l4.UDPOptions) { var _ time.Duration = x.SessionTimeout }
func _(x *github_com_weirlb_weir_l4.UDPOptions) { var _ int = x.MaxFlows }
func _(x *github_com_weirlb_weir_l4.UDPOptions) { var _ int = x.MaxFlowsPerSource }
func _(x *github_com_weirlb_weir_l4.UDPOptions) { var _ int = x.Amplification }
func _(x *github_com_weirlb_weir_l4.UDPOptions) { var _ bool = x.KeepClientAddress }

type _ = github_com_weirlb_weir_l4.UDPRoute

func _(x *github_com_weirlb_weir_l4.UDPRoute) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l4.UDPRoute) {
	var _ []github_com_weirlb_weir_l4.Middleware = x.Middlewares
}
func _(x *github_com_weirlb_weir_l4.UDPRoute) {
	var _ *github_com_weirlb_weir_l4.UDPService = x.Service
}
func _(x *github_com_weirlb_weir_l4.UDPRoute) {
	var _ *github_com_weirlb_weir_l4.SharedSockets = x.Shared
}
func _(x *github_com_weirlb_weir_l4.UDPRoute) {
	var _ github_com_weirlb_weir_upstream.PayloadRange = x.Payload
}
func _(x *github_com_weirlb_weir_l4.UDPRoute) {
	var _ func(c github_com_weirlb_weir_l4.Client) string = x.Lookup
}

type _ = github_com_weirlb_weir_l4.UDPRule

func _(x *github_com_weirlb_weir_l4.UDPRule) { var _ *github_com_weirlb_weir_l4.UDPRoute = x.Route }
func _(x *github_com_weirlb_weir_l4.UDPRule) { var _ = x.Rule }
func _(x *github_com_weirlb_weir_l4.UDPRule) { var _ int = x.Priority }

type _ = github_com_weirlb_weir_l4.UDPService

func _(x *github_com_weirlb_weir_l4.UDPService) { var _ func() string = x.Name }
func _(x *github_com_weirlb_weir_l4.UDPService) {
	var _ func(c github_com_weirlb_weir_upstream.Chooser) = x.SetChooser
}
func _(x *github_com_weirlb_weir_l4.UDPService) { var _ func(name string) = x.SetName }
func _(x *github_com_weirlb_weir_l4.UDPService) {
	var _ func(paths map[*github_com_weirlb_weir_upstream.Pool][]*github_com_weirlb_weir_l4.UDPService) = x.SetNested
}
func _(x *github_com_weirlb_weir_l4.UDPService) {
	var _ func() github_com_weirlb_weir_l4_flow.Stats = x.Stats
}
func _(x *github_com_weirlb_weir_l4.UDPService) {
	var _ func() github_com_weirlb_weir_l4.Tally = x.Tally
}
func _() {
	var _ func(s *github_com_weirlb_weir_l4.Server) map[github_com_weirlb_weir_l4_flow.Key]time.Duration = github_com_weirlb_weir_l4.UDPSessions
}

type _ = github_com_weirlb_weir_l4.UDPSockets

func _(x *github_com_weirlb_weir_l4.UDPSockets) { var _ func() []net_netip.AddrPort = x.Addrs }
func _(x *github_com_weirlb_weir_l4.UDPSockets) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_l4.UDPSockets) { var _ func(port uint16) = x.SetPublicPort }
func _() {
	var _ func(s *github_com_weirlb_weir_l4.Server) map[github_com_weirlb_weir_l4_flow.Key]time.Duration = github_com_weirlb_weir_l4.UnansweredUDPFlows
}

type _ = github_com_weirlb_weir_l4.UnnamedHandler

func _(x github_com_weirlb_weir_l4.UnnamedHandler) {
	var _ func() github_com_weirlb_weir_l4.Handler = x.Unnamed
}
func _(x interface {
	Unnamed() github_com_weirlb_weir_l4.Handler
}) {
	var _ github_com_weirlb_weir_l4.UnnamedHandler = x
}

type _ = github_com_weirlb_weir_l4_flow.Action

func _(x *github_com_weirlb_weir_l4_flow.Action) { var _ github_com_weirlb_weir_l4_flow.Kind = x.Kind }
func _(x *github_com_weirlb_weir_l4_flow.Action) {
	var _ github_com_weirlb_weir_l4_flow.DropReason = x.Cause
}
func _(x *github_com_weirlb_weir_l4_flow.Action) { var _ *github_com_weirlb_weir_l4_flow.Flow = x.Flow }
func _(x *github_com_weirlb_weir_l4_flow.Action) {
	var _ *github_com_weirlb_weir_l4_flow.BackendSocket = x.Peer
}

type _ = github_com_weirlb_weir_l4_flow.Admission

func _(x github_com_weirlb_weir_l4_flow.Admission) {
	var _ func(source net_netip.Addr, now time.Time) github_com_weirlb_weir_l4_flow.DropReason = x.Enter
}
func _(x github_com_weirlb_weir_l4_flow.Admission) { var _ func(source net_netip.Addr) = x.Leave }
func _(x interface {
	Enter(source net_netip.Addr, now time.Time) github_com_weirlb_weir_l4_flow.DropReason
	Leave(source net_netip.Addr)
}) {
	var _ github_com_weirlb_weir_l4_flow.Admission = x
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Amplified)-(16)]

type _ = github_com_weirlb_weir_l4_flow.Assignment

func _(x *github_com_weirlb_weir_l4_flow.Assignment) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_l4_flow.Assignment) {
	var _ *github_com_weirlb_weir_upstream.Pool = x.Pool
}
func _(x *github_com_weirlb_weir_l4_flow.Assignment) { var _ int = x.Responses }
func _(x *github_com_weirlb_weir_l4_flow.Assignment) { var _ time.Duration = x.ResponseTimeout }
func _(x *github_com_weirlb_weir_l4_flow.Assignment) {
	var _ *github_com_weirlb_weir_l4_flow.Counters = x.Counters
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Auto)-(2)]

type _ = github_com_weirlb_weir_l4_flow.BackendSocket

func _(x *github_com_weirlb_weir_l4_flow.BackendSocket) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_l4_flow.BackendSocket) { var _ any = x.Socket }
func _(x *github_com_weirlb_weir_l4_flow.BackendSocket) {
	var _ func() *github_com_weirlb_weir_upstream.Pool = x.Pool
}
func _(x *github_com_weirlb_weir_l4_flow.BackendSocket) { var _ func() int = x.Port }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.BackendsFull)-(12)]

func _() {
	var _ func(kind github_com_weirlb_weir_upstream.HashKey, client net_netip.AddrPort, payloadKey uint64) uint64 = github_com_weirlb_weir_l4_flow.BalancingKey
}

type _ = github_com_weirlb_weir_l4_flow.Budget

func _(x *github_com_weirlb_weir_l4_flow.Budget)                                       { var _ func() bool = x.Acquire }
func _(x *github_com_weirlb_weir_l4_flow.Budget)                                       { var _ func() = x.Give }
func _(x *github_com_weirlb_weir_l4_flow.Budget)                                       { var _ func() int64 = x.Max }
func _(x *github_com_weirlb_weir_l4_flow.Budget)                                       { var _ func() int64 = x.Most }
func _(x *github_com_weirlb_weir_l4_flow.Budget)                                       { var _ func() = x.Release }
func _(x *github_com_weirlb_weir_l4_flow.Budget)                                       { var _ func(most int) = x.SetMax }
func _(x *github_com_weirlb_weir_l4_flow.Budget)                                       { var _ func(most int) = x.SetMost }
func _(x *github_com_weirlb_weir_l4_flow.Budget)                                       { var _ func() bool = x.Take }
func _(x *github_com_weirlb_weir_l4_flow.Budget)                                       { var _ func() int64 = x.Used }
func _(x *github_com_weirlb_weir_l4_flow.Budget) *github_com_weirlb_weir_l4_flow.Limit { return x }

type _ = github_com_weirlb_weir_l4_flow.Cause

func _(x *github_com_weirlb_weir_l4_flow.Cause)                                            { var _ func() string = x.String }
func _(x *github_com_weirlb_weir_l4_flow.Cause) *github_com_weirlb_weir_l4_flow.DropReason { return x }

type _ = github_com_weirlb_weir_l4_flow.Choice

func _(x *github_com_weirlb_weir_l4_flow.Choice) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_l4_flow.Choice) {
	var _ *github_com_weirlb_weir_upstream.Pool = x.Pool
}
func _(x *github_com_weirlb_weir_l4_flow.Choice) { var _ int = x.Responses }
func _(x *github_com_weirlb_weir_l4_flow.Choice) { var _ time.Duration = x.ResponseTimeout }
func _(x *github_com_weirlb_weir_l4_flow.Choice) {
	var _ *github_com_weirlb_weir_l4_flow.Counters = x.Counters
}
func _(x *github_com_weirlb_weir_l4_flow.Choice) *github_com_weirlb_weir_l4_flow.Assignment { return x }
func _() {
	var _ func(c github_com_weirlb_weir_upstream.Chooser, client net_netip.AddrPort, tried []*github_com_weirlb_weir_upstream.Backend, now time.Time) (*github_com_weirlb_weir_upstream.Pool, *github_com_weirlb_weir_upstream.Backend, error) = github_com_weirlb_weir_l4_flow.Choose
}
func _() {
	var _ func(c github_com_weirlb_weir_upstream.Chooser, client net_netip.AddrPort, payloadKey uint64, tried []*github_com_weirlb_weir_upstream.Backend, now time.Time) (*github_com_weirlb_weir_upstream.Pool, *github_com_weirlb_weir_upstream.Backend, error) = github_com_weirlb_weir_l4_flow.ChooseFor
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Close)-(2)]

type _ = github_com_weirlb_weir_l4_flow.Counters

func _(x *github_com_weirlb_weir_l4_flow.Counters) {
	var _ func(why github_com_weirlb_weir_l4_flow.DropReason) = x.Dropped
}
func _(x *github_com_weirlb_weir_l4_flow.Counters) {
	var _ func(why github_com_weirlb_weir_l4_flow.DropReason, n uint64) = x.DroppedMany
}
func _(x *github_com_weirlb_weir_l4_flow.Counters) {
	var _ func(why github_com_weirlb_weir_l4_flow.EndReason) = x.End
}
func _(x *github_com_weirlb_weir_l4_flow.Counters) { var _ func() = x.Fail }
func _(x *github_com_weirlb_weir_l4_flow.Counters) { var _ func(n int64) = x.Open }
func _(x *github_com_weirlb_weir_l4_flow.Counters) {
	var _ func(in github_com_weirlb_weir_l4_flow.Traffic, out github_com_weirlb_weir_l4_flow.Traffic) = x.Pass
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.DNS)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Denied)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Done)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Drop)-(0)]

type _ = github_com_weirlb_weir_l4_flow.DropReason

func _(x *github_com_weirlb_weir_l4_flow.DropReason) { var _ func() string = x.String }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.End)-(5)]

type _ = github_com_weirlb_weir_l4_flow.EndReason

func _(x *github_com_weirlb_weir_l4_flow.EndReason) { var _ func() string = x.String }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Excluded)-(9)]

type _ = github_com_weirlb_weir_l4_flow.Failure

func _(x *github_com_weirlb_weir_l4_flow.Failure) { var _ github_com_weirlb_weir_l4_flow.Key = x.Key }
func _(x *github_com_weirlb_weir_l4_flow.Failure) {
	var _ *github_com_weirlb_weir_l4_flow.Route = x.Route
}
func _(x *github_com_weirlb_weir_l4_flow.Failure) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_l4_flow.Failure) { var _ bool = x.Refused }
func _(x *github_com_weirlb_weir_l4_flow.Failure) { var _ error = x.Query }

type _ = github_com_weirlb_weir_l4_flow.Flow

func _(x *github_com_weirlb_weir_l4_flow.Flow) { var _ github_com_weirlb_weir_l4_flow.Key = x.Key }
func _(x *github_com_weirlb_weir_l4_flow.Flow) { var _ uint64 = x.PayloadKey }
func _(x *github_com_weirlb_weir_l4_flow.Flow) { var _ any = x.Socket }
func _(x *github_com_weirlb_weir_l4_flow.Flow) {
	var _ func() *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_l4_flow.Flow) { var _ func() bool = x.BackendFailed }
func _(x *github_com_weirlb_weir_l4_flow.Flow) { var _ func(datagram []byte) = x.Inspect }
func _(x *github_com_weirlb_weir_l4_flow.Flow) { var _ func() bool = x.MayGetLateResponse }
func _(x *github_com_weirlb_weir_l4_flow.Flow) {
	var _ func() *github_com_weirlb_weir_upstream.Pool = x.Pool
}
func _(x *github_com_weirlb_weir_l4_flow.Flow) {
	var _ func() *github_com_weirlb_weir_l4_flow.Route = x.Route
}
func _(x *github_com_weirlb_weir_l4_flow.Flow) {
	var _ func() *github_com_weirlb_weir_l4_flow.Counters = x.Service
}
func _(x *github_com_weirlb_weir_l4_flow.Flow) { var _ func() = x.Sync }
func _(x *github_com_weirlb_weir_l4_flow.Flow) { var _ func(now time.Time) bool = x.Unanswered }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.FlowEnded)-(14)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.FlowLimit)-(8)]

type _ = github_com_weirlb_weir_l4_flow.Gate

func _(x github_com_weirlb_weir_l4_flow.Gate) {
	var _ func(source net_netip.Addr, now time.Time) github_com_weirlb_weir_l4_flow.DropReason = x.Enter
}
func _(x github_com_weirlb_weir_l4_flow.Gate) { var _ func(source net_netip.Addr) = x.Leave }
func _(x interface {
	Enter(source net_netip.Addr, now time.Time) github_com_weirlb_weir_l4_flow.DropReason
	Leave(source net_netip.Addr)
}) {
	var _ github_com_weirlb_weir_l4_flow.Gate = x
}
func _(x *github_com_weirlb_weir_l4_flow.Gate) *github_com_weirlb_weir_l4_flow.Admission { return x }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Idle)-(2)]

func _() {
	var _ func(all ...*github_com_weirlb_weir_l4_flow.Counters) *github_com_weirlb_weir_l4_flow.Counters = github_com_weirlb_weir_l4_flow.Join
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Kept)-(0)]

type _ = github_com_weirlb_weir_l4_flow.Key

func _(x *github_com_weirlb_weir_l4_flow.Key) { var _ net_netip.AddrPort = x.Client }
func _(x *github_com_weirlb_weir_l4_flow.Key) { var _ net_netip.AddrPort = x.Local }

type _ = github_com_weirlb_weir_l4_flow.Kind

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Late)-(14)]

type _ = github_com_weirlb_weir_l4_flow.Limit

func _(x *github_com_weirlb_weir_l4_flow.Limit) { var _ func() bool = x.Acquire }
func _(x *github_com_weirlb_weir_l4_flow.Limit) { var _ func() = x.Give }
func _(x *github_com_weirlb_weir_l4_flow.Limit) { var _ func() int64 = x.Max }
func _(x *github_com_weirlb_weir_l4_flow.Limit) { var _ func() int64 = x.Most }
func _(x *github_com_weirlb_weir_l4_flow.Limit) { var _ func() = x.Release }
func _(x *github_com_weirlb_weir_l4_flow.Limit) { var _ func(most int) = x.SetMax }
func _(x *github_com_weirlb_weir_l4_flow.Limit) { var _ func(most int) = x.SetMost }
func _(x *github_com_weirlb_weir_l4_flow.Limit) { var _ func() bool = x.Take }
func _(x *github_com_weirlb_weir_l4_flow.Limit) { var _ func() int64 = x.Used }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Live)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Looped)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Lost)-(10)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Malformed)-(3)]

func _() {
	var _ func(most int) *github_com_weirlb_weir_l4_flow.Limit = github_com_weirlb_weir_l4_flow.NewBudget
}
func _() {
	var _ func(most int) *github_com_weirlb_weir_l4_flow.Limit = github_com_weirlb_weir_l4_flow.NewLimit
}
func _() {
	var _ func(o github_com_weirlb_weir_l4_flow.SharedOptions, now time.Time) *github_com_weirlb_weir_l4_flow.SharedForwarder = github_com_weirlb_weir_l4_flow.NewShared
}
func _() {
	var _ func(o github_com_weirlb_weir_l4_flow.SharedOptions, now time.Time) *github_com_weirlb_weir_l4_flow.SharedForwarder = github_com_weirlb_weir_l4_flow.NewSharedForwarder
}
func _() {
	var _ func(o github_com_weirlb_weir_l4_flow.Options, now time.Time) *github_com_weirlb_weir_l4_flow.Table = github_com_weirlb_weir_l4_flow.NewTable
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.NoBackend)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.NoRoom)-(5)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.NoSocket)-(8)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.NotDropped)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.NumCauses)-(20)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.NumDropReasons)-(20)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.NumEndReasons)-(11)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.NumReasons)-(11)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.OneWay)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Open)-(1)]

type _ = github_com_weirlb_weir_l4_flow.Options

func _(x *github_com_weirlb_weir_l4_flow.Options) {
	var _ func(key github_com_weirlb_weir_l4_flow.Key, tried []*github_com_weirlb_weir_upstream.Backend, now time.Time) (github_com_weirlb_weir_l4_flow.Assignment, error) = x.Pick
}
func _(x *github_com_weirlb_weir_l4_flow.Options) {
	var _ github_com_weirlb_weir_l4_flow.Routes = x.Routes
}
func _(x *github_com_weirlb_weir_l4_flow.Options) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l4_flow.Options) { var _ time.Duration = x.SessionTimeout }
func _(x *github_com_weirlb_weir_l4_flow.Options) {
	var _ *github_com_weirlb_weir_l4_flow.Limit = x.Flows
}
func _(x *github_com_weirlb_weir_l4_flow.Options) {
	var _ *github_com_weirlb_weir_l4_flow.Limit = x.Sockets
}
func _(x *github_com_weirlb_weir_l4_flow.Options) {
	var _ github_com_weirlb_weir_l4_flow.Admission = x.Gate
}
func _(x *github_com_weirlb_weir_l4_flow.Options) { var _ func(source net_netip.AddrPort) bool = x.Own }
func _(x *github_com_weirlb_weir_l4_flow.Options) { var _ int = x.Amplification }
func _(x *github_com_weirlb_weir_l4_flow.Options) { var _ func() bool = x.Overloaded }
func _(x *github_com_weirlb_weir_l4_flow.Options) {
	var _ func(local net_netip.Addr, since time.Time) bool = x.AwaySince
}
func _(x *github_com_weirlb_weir_l4_flow.Options) {
	var _ *github_com_weirlb_weir_l4_flow.Counters = x.Counters
}
func _(x *github_com_weirlb_weir_l4_flow.Options) {
	var _ func(github_com_weirlb_weir_l4_flow.Failure, time.Time) = x.OnFailure
}
func _(x *github_com_weirlb_weir_l4_flow.Options) {
	var _ func(github_com_weirlb_weir_l4_flow.Key, *github_com_weirlb_weir_l4_flow.Route, time.Time) = x.OnDenied
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Overflow)-(19)]

type _ = github_com_weirlb_weir_l4_flow.Peer

func _(x *github_com_weirlb_weir_l4_flow.Peer) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_l4_flow.Peer) { var _ any = x.Socket }
func _(x *github_com_weirlb_weir_l4_flow.Peer) {
	var _ func() *github_com_weirlb_weir_upstream.Pool = x.Pool
}
func _(x *github_com_weirlb_weir_l4_flow.Peer) { var _ func() int = x.Port }
func _(x *github_com_weirlb_weir_l4_flow.Peer) *github_com_weirlb_weir_l4_flow.BackendSocket {
	return x
}

type _ = github_com_weirlb_weir_l4_flow.Protocol

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.QueryLimit)-(10)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.RateLimited)-(7)]

type _ = github_com_weirlb_weir_l4_flow.Reason

func _(x *github_com_weirlb_weir_l4_flow.Reason)                                           { var _ func() string = x.String }
func _(x *github_com_weirlb_weir_l4_flow.Reason) *github_com_weirlb_weir_l4_flow.EndReason { return x }

type _ = github_com_weirlb_weir_l4_flow.Record

func _(x *github_com_weirlb_weir_l4_flow.Record) { var _ github_com_weirlb_weir_l4_flow.Key = x.Key }
func _(x *github_com_weirlb_weir_l4_flow.Record) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_l4_flow.Record) { var _ time.Time = x.Start }
func _(x *github_com_weirlb_weir_l4_flow.Record) { var _ time.Duration = x.Total }
func _(x *github_com_weirlb_weir_l4_flow.Record) { var _ github_com_weirlb_weir_l4_flow.Traffic = x.In }
func _(x *github_com_weirlb_weir_l4_flow.Record) {
	var _ github_com_weirlb_weir_l4_flow.Traffic = x.Out
}
func _(x *github_com_weirlb_weir_l4_flow.Record) { var _ int = x.Moves }
func _(x *github_com_weirlb_weir_l4_flow.Record) {
	var _ github_com_weirlb_weir_l4_flow.EndReason = x.Reason
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Removed)-(6)]

type _ = github_com_weirlb_weir_l4_flow.Route

func _(x *github_com_weirlb_weir_l4_flow.Route) {
	var _ func(key github_com_weirlb_weir_l4_flow.Key, tried []*github_com_weirlb_weir_upstream.Backend, now time.Time) (github_com_weirlb_weir_l4_flow.Assignment, error) = x.Pick
}
func _(x *github_com_weirlb_weir_l4_flow.Route) {
	var _ github_com_weirlb_weir_l4_flow.Admission = x.Gate
}
func _(x *github_com_weirlb_weir_l4_flow.Route) {
	var _ func(source net_netip.Addr, now time.Time) github_com_weirlb_weir_l4_flow.DropReason = x.Rate
}
func _(x *github_com_weirlb_weir_l4_flow.Route) { var _ any = x.Target }
func _(x *github_com_weirlb_weir_l4_flow.Route) { var _ any = x.Owner }

type _ = github_com_weirlb_weir_l4_flow.Routes

func _(x github_com_weirlb_weir_l4_flow.Routes) {
	var _ func(github_com_weirlb_weir_l4_flow.Key, *github_com_weirlb_weir_l4_flow.Route) *github_com_weirlb_weir_l4_flow.Route = x.Follow
}
func _(x github_com_weirlb_weir_l4_flow.Routes) {
	var _ func(github_com_weirlb_weir_l4_flow.Key) *github_com_weirlb_weir_l4_flow.Route = x.Route
}
func _(x interface {
	Follow(github_com_weirlb_weir_l4_flow.Key, *github_com_weirlb_weir_l4_flow.Route) *github_com_weirlb_weir_l4_flow.Route
	Route(github_com_weirlb_weir_l4_flow.Key) *github_com_weirlb_weir_l4_flow.Route
}) {
	var _ github_com_weirlb_weir_l4_flow.Routes = x
}

type _ = github_com_weirlb_weir_l4_flow.Shared

func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func() *github_com_weirlb_weir_l4_flow.Counters = x.Counters
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.Cut
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.CutBackend
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.EndAll
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.EndBackend
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(all map[*github_com_weirlb_weir_upstream.Backend]bool, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.EndBackends
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.Expire
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, msg []byte, now time.Time) (to github_com_weirlb_weir_l4_flow.Key, why github_com_weirlb_weir_l4_flow.DropReason) = x.FromBackend
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(key github_com_weirlb_weir_l4_flow.Key, msg []byte, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.FromClient
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, port int, msg []byte, now time.Time) (to github_com_weirlb_weir_l4_flow.Key, why github_com_weirlb_weir_l4_flow.DropReason) = x.FromPort
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) { var _ func() int = x.Len }
func _(x *github_com_weirlb_weir_l4_flow.Shared) { var _ func() (time.Time, bool) = x.Next }
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, now time.Time) = x.NoRoute
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, now time.Time) = x.NoSocket
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) (actions []github_com_weirlb_weir_l4_flow.Action, client github_com_weirlb_weir_l4_flow.Key, msg []byte) = x.Retry
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(o github_com_weirlb_weir_l4_flow.SharedOptions) = x.SetOptions
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) { var _ func() = x.Stop }
func _(x *github_com_weirlb_weir_l4_flow.Shared) { var _ func() = x.Sync }
func _(x *github_com_weirlb_weir_l4_flow.Shared) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, now time.Time) = x.Unreachable
}
func _(x *github_com_weirlb_weir_l4_flow.Shared) *github_com_weirlb_weir_l4_flow.SharedForwarder {
	return x
}

type _ = github_com_weirlb_weir_l4_flow.SharedForwarder

func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func() *github_com_weirlb_weir_l4_flow.Counters = x.Counters
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.Cut
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.CutBackend
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.EndAll
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.EndBackend
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(all map[*github_com_weirlb_weir_upstream.Backend]bool, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.EndBackends
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.Expire
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, msg []byte, now time.Time) (to github_com_weirlb_weir_l4_flow.Key, why github_com_weirlb_weir_l4_flow.DropReason) = x.FromBackend
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(key github_com_weirlb_weir_l4_flow.Key, msg []byte, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.FromClient
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, port int, msg []byte, now time.Time) (to github_com_weirlb_weir_l4_flow.Key, why github_com_weirlb_weir_l4_flow.DropReason) = x.FromPort
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) { var _ func() int = x.Len }
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) { var _ func() (time.Time, bool) = x.Next }
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, now time.Time) = x.NoRoute
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, now time.Time) = x.NoSocket
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) (actions []github_com_weirlb_weir_l4_flow.Action, client github_com_weirlb_weir_l4_flow.Key, msg []byte) = x.Retry
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(o github_com_weirlb_weir_l4_flow.SharedOptions) = x.SetOptions
}
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) { var _ func() = x.Stop }
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) { var _ func() = x.Sync }
func _(x *github_com_weirlb_weir_l4_flow.SharedForwarder) {
	var _ func(p *github_com_weirlb_weir_l4_flow.BackendSocket, now time.Time) = x.Unreachable
}

type _ = github_com_weirlb_weir_l4_flow.SharedOptions

func _(x *github_com_weirlb_weir_l4_flow.SharedOptions) {
	var _ github_com_weirlb_weir_l4_flow.Options = x.Options
}
func _(x *github_com_weirlb_weir_l4_flow.SharedOptions) {
	var _ github_com_weirlb_weir_l4_flow.Protocol = x.Protocol
}
func _(x *github_com_weirlb_weir_l4_flow.SharedOptions) { var _ time.Duration = x.QueryTimeout }
func _(x *github_com_weirlb_weir_l4_flow.SharedOptions) { var _ int = x.MaxQueries }
func _(x *github_com_weirlb_weir_l4_flow.SharedOptions) { var _ func() uint32 = x.Draw }
func _(x *github_com_weirlb_weir_l4_flow.SharedOptions) { var _ func(n int) (granted bool) = x.Charge }
func _(x *github_com_weirlb_weir_l4_flow.SharedOptions) {
	var _ func(actions []github_com_weirlb_weir_l4_flow.Action, client github_com_weirlb_weir_l4_flow.Key, msg []byte, now time.Time) = x.Resend
}
func _(x *github_com_weirlb_weir_l4_flow.SharedOptions) {
	var _ func(client github_com_weirlb_weir_l4_flow.Key, msg []byte) = x.Reply
}
func _(x *github_com_weirlb_weir_l4_flow.SharedOptions) { var _ int = x.Ports }

type _ = github_com_weirlb_weir_l4_flow.Snapshot

func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ github_com_weirlb_weir_l4_flow.Key = x.Key }
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) {
	var _ github_com_weirlb_weir_upstream.Key = x.Backend
}
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ time.Time = x.Start }
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ time.Time = x.LastActive }
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) {
	var _ github_com_weirlb_weir_l4_flow.Traffic = x.In
}
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) {
	var _ github_com_weirlb_weir_l4_flow.Traffic = x.Out
}
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ int64 = x.ExpectedReplies }
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ uint32 = x.Moves }
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ bool = x.BackendReplied }
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ bool = x.ClientSentTo }
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ bool = x.Validated }
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ uint64 = x.PayloadKey }
func _(x *github_com_weirlb_weir_l4_flow.Snapshot) { var _ time.Duration = x.IdleBefore }

type _ = github_com_weirlb_weir_l4_flow.Stats

func _(x *github_com_weirlb_weir_l4_flow.Stats) { var _ uint64 = x.Opened }
func _(x *github_com_weirlb_weir_l4_flow.Stats) { var _ uint64 = x.Active }
func _(x *github_com_weirlb_weir_l4_flow.Stats) { var _ uint64 = x.Moved }
func _(x *github_com_weirlb_weir_l4_flow.Stats) { var _ github_com_weirlb_weir_l4_flow.Traffic = x.In }
func _(x *github_com_weirlb_weir_l4_flow.Stats) { var _ github_com_weirlb_weir_l4_flow.Traffic = x.Out }
func _(x *github_com_weirlb_weir_l4_flow.Stats) { var _ [11]uint64 = x.Ended }
func _(x *github_com_weirlb_weir_l4_flow.Stats) { var _ [20]uint64 = x.Dropped }
func _(x *github_com_weirlb_weir_l4_flow.Stats) { var _ uint64 = x.Failed }
func _(x *github_com_weirlb_weir_l4_flow.Stats) { var _ int64 = x.LastPublicRecursion }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Stopped)-(7)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Stopping)-(4)]

func _() {
	var _ func(shares ...*github_com_weirlb_weir_l4_flow.Counters) github_com_weirlb_weir_l4_flow.Stats = github_com_weirlb_weir_l4_flow.Sum
}

type _ = github_com_weirlb_weir_l4_flow.Table

func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func() *github_com_weirlb_weir_l4_flow.Counters = x.Counters
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.Cut
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) (actions []github_com_weirlb_weir_l4_flow.Action, more bool) = x.CutBackend
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(do func(*github_com_weirlb_weir_l4_flow.Flow, github_com_weirlb_weir_l4_flow.Snapshot)) = x.Each
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(f *github_com_weirlb_weir_l4_flow.Flow, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.End
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.EndAll
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) (actions []github_com_weirlb_weir_l4_flow.Action, more bool) = x.EndBackend
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(all map[*github_com_weirlb_weir_upstream.Backend]bool, why github_com_weirlb_weir_l4_flow.EndReason, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) (actions []github_com_weirlb_weir_l4_flow.Action, more bool) = x.EndBackends
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.Expire
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(closeSocket func(*github_com_weirlb_weir_l4_flow.Flow)) = x.Forget
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(f *github_com_weirlb_weir_l4_flow.Flow) = x.Free
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(f *github_com_weirlb_weir_l4_flow.Flow, n int, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.FromBackend
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(key github_com_weirlb_weir_l4_flow.Key, n int, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.FromClient
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(key github_com_weirlb_weir_l4_flow.Key, payloadKey uint64, n int, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.FromClientWithPayloadKey
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(f *github_com_weirlb_weir_l4_flow.Flow, now time.Time) time.Duration = x.Idle
}
func _(x *github_com_weirlb_weir_l4_flow.Table) { var _ func() int = x.Len }
func _(x *github_com_weirlb_weir_l4_flow.Table) { var _ func(on bool) = x.Lend }
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(f *github_com_weirlb_weir_l4_flow.Flow) (r github_com_weirlb_weir_l4_flow.Record, id uint64) = x.Live
}
func _(x *github_com_weirlb_weir_l4_flow.Table) { var _ func() (time.Time, bool) = x.Next }
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(f *github_com_weirlb_weir_l4_flow.Flow, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.NoRoute
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(f *github_com_weirlb_weir_l4_flow.Flow, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.NoSocket
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(f *github_com_weirlb_weir_l4_flow.Flow) github_com_weirlb_weir_l4_flow.Record = x.Record
}
func _(x *github_com_weirlb_weir_l4_flow.Table) { var _ func() = x.Reroute }
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(s github_com_weirlb_weir_l4_flow.Snapshot, a github_com_weirlb_weir_l4_flow.Assignment, now time.Time) *github_com_weirlb_weir_l4_flow.Flow = x.Restore
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(r *github_com_weirlb_weir_l4_flow.Route, s github_com_weirlb_weir_l4_flow.Snapshot, a github_com_weirlb_weir_l4_flow.Assignment, now time.Time) *github_com_weirlb_weir_l4_flow.Flow = x.RestoreOn
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(o github_com_weirlb_weir_l4_flow.Options) = x.SetOptions
}
func _(x *github_com_weirlb_weir_l4_flow.Table) { var _ func() = x.Stop }
func _(x *github_com_weirlb_weir_l4_flow.Table) { var _ func() = x.Sync }
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func(f *github_com_weirlb_weir_l4_flow.Flow, now time.Time, dst []github_com_weirlb_weir_l4_flow.Action) []github_com_weirlb_weir_l4_flow.Action = x.Unreachable
}
func _(x *github_com_weirlb_weir_l4_flow.Table) {
	var _ func() *github_com_weirlb_weir_l4_flow.Walk = x.Walk
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.ToBackend)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.ToClient)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.TooMany)-(8)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.TooManySource)-(9)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.TooManyWaiting)-(10)]

type _ = github_com_weirlb_weir_l4_flow.Traffic

func _(x *github_com_weirlb_weir_l4_flow.Traffic) { var _ uint64 = x.Datagrams }
func _(x *github_com_weirlb_weir_l4_flow.Traffic) { var _ uint64 = x.Bytes }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Truncated)-(18)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Unanswerable)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Unasked)-(15)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Undecided)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Unreachable)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Unrouted)-(5)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Unsent)-(17)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Unsolicited)-(15)]

type _ = github_com_weirlb_weir_l4_flow.Walk

func _(x *github_com_weirlb_weir_l4_flow.Walk) {
	var _ func(n int, do func(*github_com_weirlb_weir_l4_flow.Flow)) (more bool) = x.Visit
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.Withheld)-(255)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.WithoutBackend)-(11)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.WithoutRoom)-(12)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_flow.WithoutSocket)-(13)]

func _() {
	var _ func(dst []byte, source net_netip.AddrPort, destination net_netip.AddrPort) []byte = github_com_weirlb_weir_l4_peek.AppendProxyV1
}
func _() {
	var _ func(dst []byte, source net_netip.AddrPort, destination net_netip.AddrPort, local bool) []byte = github_com_weirlb_weir_l4_peek.AppendProxyV2
}
func _() {
	var _ func(dst []byte, source net_netip.AddrPort, destination net_netip.AddrPort) []byte = github_com_weirlb_weir_l4_peek.AppendProxyV2Datagram
}
func _() {
	var _ func(b []byte) (github_com_weirlb_weir_l4_peek.Kind, error) = github_com_weirlb_weir_l4_peek.Classify
}

var _ = &github_com_weirlb_weir_l4_peek.ErrNotPostgres
var _ = &github_com_weirlb_weir_l4_peek.ErrNotProxy
var _ = &github_com_weirlb_weir_l4_peek.ErrNotStartTLS
var _ = &github_com_weirlb_weir_l4_peek.ErrPlain
var _ = &github_com_weirlb_weir_l4_peek.ErrProxy
var _ = &github_com_weirlb_weir_l4_peek.ErrQuit
var _ = &github_com_weirlb_weir_l4_peek.ErrShort
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.FTP)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.HTTP)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.IMAP)-(2)]

type _ = github_com_weirlb_weir_l4_peek.Kind

func _(x *github_com_weirlb_weir_l4_peek.Kind) { var _ func() string = x.String }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.LDAP)-(4)]

func _() { var _ func(b []byte) (yes bool, err error) = github_com_weirlb_weir_l4_peek.LooksHTTP }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.MaxProxyHeader)-(107)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.MaxProxyTLVs)-(797)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.MySQL)-(5)]

func _() { var _ func(p []byte) bool = github_com_weirlb_weir_l4_peek.MySQLAsksTLS }

type _ = github_com_weirlb_weir_l4_peek.MySQLLogin

func _(x *github_com_weirlb_weir_l4_peek.MySQLLogin) { var _ bool = x.ClientTLS }
func _(x *github_com_weirlb_weir_l4_peek.MySQLLogin) { var _ bool = x.ServerTLS }
func _(x *github_com_weirlb_weir_l4_peek.MySQLLogin) { var _ *crypto_rsa.PrivateKey = x.Key }
func _(x *github_com_weirlb_weir_l4_peek.MySQLLogin) {
	var _ func(p []byte, number byte) (toClient []byte, toServer []byte, err error) = x.FromClient
}
func _(x *github_com_weirlb_weir_l4_peek.MySQLLogin) {
	var _ func(p []byte, number byte) (toClient []byte, toServer []byte, done bool, err error) = x.FromServer
}
func _(x *github_com_weirlb_weir_l4_peek.MySQLLogin) { var _ func(p []byte) error = x.Greeting }
func _(x *github_com_weirlb_weir_l4_peek.MySQLLogin) {
	var _ func(login []byte, number byte) ([]byte, error) = x.Login
}
func _(x *github_com_weirlb_weir_l4_peek.MySQLLogin) {
	var _ func(login []byte) ([]byte, error) = x.Request
}
func _() {
	var _ func(b []byte) (payload []byte, number byte, n int, err error) = github_com_weirlb_weir_l4_peek.MySQLPacket
}
func _() { var _ func(number byte, text string) []byte = github_com_weirlb_weir_l4_peek.MySQLRefusal }
func _() { var _ func(p []byte) bool = github_com_weirlb_weir_l4_peek.MySQLUnavailable }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.POP3)-(3)]

func _() {
	var _ func(b []byte) (h github_com_weirlb_weir_l4_peek.ProxyHeader, n int, err error) = github_com_weirlb_weir_l4_peek.ParseProxy
}
func _() {
	var _ func(b []byte) (github_com_weirlb_weir_l4_peek.RDPChoice, error) = github_com_weirlb_weir_l4_peek.ParseRDPChoice
}
func _() {
	var _ func(b []byte) (r github_com_weirlb_weir_l4_peek.RDPRequest, n int, err error) = github_com_weirlb_weir_l4_peek.ParseRDPRequest
}
func _() {
	var _ func(b []byte) (kind github_com_weirlb_weir_l4_peek.Kind, n int, err error) = github_com_weirlb_weir_l4_peek.Postgres
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.PostgresCancel)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.PostgresGSS)-(3)]
var _ = &github_com_weirlb_weir_l4_peek.PostgresNoRoute
var _ = &github_com_weirlb_weir_l4_peek.PostgresNotNow
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.PostgresRequestSize)-(8)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.PostgresSSL)-(2)]
var _ = &github_com_weirlb_weir_l4_peek.PostgresSSLRequest
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.PostgresStart)-(5)]

func _() {
	var _ func(b []byte) (user []byte, database []byte, err error) = github_com_weirlb_weir_l4_peek.PostgresStartup
}
func _() { var _ func(b []byte) (bool, error) = github_com_weirlb_weir_l4_peek.PostgresUnavailable }

type _ = github_com_weirlb_weir_l4_peek.ProxyHeader

func _(x *github_com_weirlb_weir_l4_peek.ProxyHeader) { var _ int = x.Version }
func _(x *github_com_weirlb_weir_l4_peek.ProxyHeader) { var _ net_netip.AddrPort = x.Source }
func _(x *github_com_weirlb_weir_l4_peek.ProxyHeader) { var _ net_netip.AddrPort = x.Destination }
func _(x *github_com_weirlb_weir_l4_peek.ProxyHeader) { var _ bool = x.Datagram }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.RDP)-(8)]
var _ = &github_com_weirlb_weir_l4_peek.RDPAnything

type _ = github_com_weirlb_weir_l4_peek.RDPChoice

func _(x *github_com_weirlb_weir_l4_peek.RDPChoice) { var _ byte = x.Protocol }
func _(x *github_com_weirlb_weir_l4_peek.RDPChoice) { var _ byte = x.Flags }
func _(x *github_com_weirlb_weir_l4_peek.RDPChoice) { var _ func() []byte = x.Message }

type _ = github_com_weirlb_weir_l4_peek.RDPRequest

func _(x *github_com_weirlb_weir_l4_peek.RDPRequest) { var _ uint32 = x.Protocols }
func _(x *github_com_weirlb_weir_l4_peek.RDPRequest) { var _ byte = x.Flags }
func _(x *github_com_weirlb_weir_l4_peek.RDPRequest) {
	var _ func(last github_com_weirlb_weir_l4_peek.RDPChoice) github_com_weirlb_weir_l4_peek.RDPChoice = x.Choose
}
func _(x *github_com_weirlb_weir_l4_peek.RDPRequest) {
	var _ func(last github_com_weirlb_weir_l4_peek.RDPChoice, now github_com_weirlb_weir_l4_peek.RDPChoice) github_com_weirlb_weir_l4_peek.RDPChoice = x.Learn
}
func _(x *github_com_weirlb_weir_l4_peek.RDPRequest) { var _ func() []byte = x.Message }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.SMTP)-(1)]

const _ = github_com_weirlb_weir_l4_peek.ServerNameHere

type _ = github_com_weirlb_weir_l4_peek.StartTLS

func _(x *github_com_weirlb_weir_l4_peek.StartTLS) {
	var _ func(b []byte) (response string, n int, begins bool, err error) = x.Answer
}
func _(x *github_com_weirlb_weir_l4_peek.StartTLS) { var _ func() string = x.Greeting }
func _(x *github_com_weirlb_weir_l4_peek.StartTLS) {
	var _ func() []github_com_weirlb_weir_l4_peek.Step = x.Steps
}

var _ = &github_com_weirlb_weir_l4_peek.StartTLSNames

type _ = github_com_weirlb_weir_l4_peek.Step

func _(x *github_com_weirlb_weir_l4_peek.Step) { var _ string = x.Send }
func _(x *github_com_weirlb_weir_l4_peek.Step) { var _ func(b []byte) error = x.Reply }
func _()                                       { var _ func(b []byte) []byte = github_com_weirlb_weir_l4_peek.StreamDomain }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.TLS)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.TLVALPN)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.TLVClientCommonName)-(8)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.TLVServerName)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.TLVTLS)-(4)]

type _ = github_com_weirlb_weir_l4_peek.TLVs

func _(x *github_com_weirlb_weir_l4_peek.TLVs) {
	var _ func(header []byte, state crypto_tls.ConnectionState) []byte = x.Append
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.Unknown)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l4_peek.XMPP)-(7)]

type _ = github_com_weirlb_weir_l7.Action

func _(x *github_com_weirlb_weir_l7.Action) *github_com_weirlb_weir_l7_exchange.Action { return x }
func _() {
	var _ func(name string, prefix string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.AddPrefix
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.Answered)-(1)]

func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.BasicAuthOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.BasicAuth
}

type _ = github_com_weirlb_weir_l7.BasicAuthOptions

func _(x *github_com_weirlb_weir_l7.BasicAuthOptions) {
	var _ *github_com_weirlb_weir_l7_middleware.BasicUsers = x.Users
}
func _(x *github_com_weirlb_weir_l7.BasicAuthOptions) { var _ string = x.Realm }
func _(x *github_com_weirlb_weir_l7.BasicAuthOptions) { var _ string = x.HeaderField }
func _(x *github_com_weirlb_weir_l7.BasicAuthOptions) { var _ bool = x.RemoveHeader }
func _(x *github_com_weirlb_weir_l7.BasicAuthOptions) *github_com_weirlb_weir_l7_middleware.BasicAuthOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.BasicUsers

func _(x *github_com_weirlb_weir_l7.BasicUsers) *github_com_weirlb_weir_l7_middleware.BasicUsers {
	return x
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.BufferingOptions) (*github_com_weirlb_weir_l7_exchange.Middleware, error) = github_com_weirlb_weir_l7.Buffering
}

type _ = github_com_weirlb_weir_l7.BufferingOptions

func _(x *github_com_weirlb_weir_l7.BufferingOptions) { var _ int64 = x.MaxRequest }
func _(x *github_com_weirlb_weir_l7.BufferingOptions) { var _ int64 = x.MemRequest }
func _(x *github_com_weirlb_weir_l7.BufferingOptions) { var _ int64 = x.MaxResponse }
func _(x *github_com_weirlb_weir_l7.BufferingOptions) { var _ int64 = x.MemResponse }
func _(x *github_com_weirlb_weir_l7.BufferingOptions) { var _ string = x.RetryExpression }
func _(x *github_com_weirlb_weir_l7.BufferingOptions) *github_com_weirlb_weir_l7_middleware.BufferingOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.CORSOptions

func _(x *github_com_weirlb_weir_l7.CORSOptions) { var _ bool = x.Credentials }
func _(x *github_com_weirlb_weir_l7.CORSOptions) { var _ []string = x.Headers }
func _(x *github_com_weirlb_weir_l7.CORSOptions) { var _ []string = x.Methods }
func _(x *github_com_weirlb_weir_l7.CORSOptions) { var _ []string = x.Origins }
func _(x *github_com_weirlb_weir_l7.CORSOptions) { var _ []*regexp.Regexp = x.OriginRegexps }
func _(x *github_com_weirlb_weir_l7.CORSOptions) { var _ []string = x.Expose }
func _(x *github_com_weirlb_weir_l7.CORSOptions) { var _ int = x.MaxAge }
func _(x *github_com_weirlb_weir_l7.CORSOptions) { var _ bool = x.Vary }
func _(x *github_com_weirlb_weir_l7.CORSOptions) *github_com_weirlb_weir_l7_middleware.CORSOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.Child

func _(x *github_com_weirlb_weir_l7.Child) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Service
}
func _(x *github_com_weirlb_weir_l7.Child)                                           { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_l7.Child) *github_com_weirlb_weir_l7_exchange.Child { return x }

type _ = github_com_weirlb_weir_l7.CircuitBreakerOptions

func _(x *github_com_weirlb_weir_l7.CircuitBreakerOptions) { var _ string = x.Expression }
func _(x *github_com_weirlb_weir_l7.CircuitBreakerOptions) { var _ time.Duration = x.CheckPeriod }
func _(x *github_com_weirlb_weir_l7.CircuitBreakerOptions) { var _ time.Duration = x.FallbackDuration }
func _(x *github_com_weirlb_weir_l7.CircuitBreakerOptions) { var _ time.Duration = x.RecoveryDuration }
func _(x *github_com_weirlb_weir_l7.CircuitBreakerOptions) { var _ int = x.ResponseCode }
func _(x *github_com_weirlb_weir_l7.CircuitBreakerOptions) { var _ bool = x.PerRouter }
func _(x *github_com_weirlb_weir_l7.CircuitBreakerOptions) *github_com_weirlb_weir_l7_middleware.CircuitBreakerOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.ClientCertOptions

func _(x *github_com_weirlb_weir_l7.ClientCertOptions) { var _ bool = x.PEM }
func _(x *github_com_weirlb_weir_l7.ClientCertOptions) { var _ bool = x.Info }
func _(x *github_com_weirlb_weir_l7.ClientCertOptions) { var _ bool = x.NotAfter }
func _(x *github_com_weirlb_weir_l7.ClientCertOptions) { var _ bool = x.NotBefore }
func _(x *github_com_weirlb_weir_l7.ClientCertOptions) { var _ bool = x.SANs }
func _(x *github_com_weirlb_weir_l7.ClientCertOptions) { var _ bool = x.SerialNumber }
func _(x *github_com_weirlb_weir_l7.ClientCertOptions) {
	var _ github_com_weirlb_weir_l7_middleware.NameParts = x.Subject
}
func _(x *github_com_weirlb_weir_l7.ClientCertOptions) {
	var _ github_com_weirlb_weir_l7_middleware.NameParts = x.Issuer
}
func _(x *github_com_weirlb_weir_l7.ClientCertOptions) *github_com_weirlb_weir_l7_middleware.ClientCertOptions {
	return x
}

var _ = &github_com_weirlb_weir_l7.Codings

type _ = github_com_weirlb_weir_l7.CompressOptions

func _(x *github_com_weirlb_weir_l7.CompressOptions) { var _ []string = x.Excluded }
func _(x *github_com_weirlb_weir_l7.CompressOptions) { var _ []string = x.Included }
func _(x *github_com_weirlb_weir_l7.CompressOptions) { var _ int64 = x.MinBytes }
func _(x *github_com_weirlb_weir_l7.CompressOptions) { var _ []string = x.Encodings }
func _(x *github_com_weirlb_weir_l7.CompressOptions) { var _ string = x.Default }
func _(x *github_com_weirlb_weir_l7.CompressOptions) *github_com_weirlb_weir_l7_middleware.CompressOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.Compression

func _(x *github_com_weirlb_weir_l7.Compression) {
	var _ func(loop int) *github_com_weirlb_weir_l7_exchange.CompressionShare = x.Share
}
func _(x *github_com_weirlb_weir_l7.Compression) {
	var _ func() github_com_weirlb_weir_l7_exchange.CompressionStats = x.Stats
}
func _(x *github_com_weirlb_weir_l7.Compression) *github_com_weirlb_weir_l7_exchange.Compression {
	return x
}

type _ = github_com_weirlb_weir_l7.CompressionStats

func _(x *github_com_weirlb_weir_l7.CompressionStats) { var _ map[string]int64 = x.Responses }
func _(x *github_com_weirlb_weir_l7.CompressionStats) { var _ map[string]int64 = x.Skipped }
func _(x *github_com_weirlb_weir_l7.CompressionStats) { var _ int64 = x.In }
func _(x *github_com_weirlb_weir_l7.CompressionStats) { var _ int64 = x.Out }
func _(x *github_com_weirlb_weir_l7.CompressionStats) *github_com_weirlb_weir_l7_exchange.CompressionStats {
	return x
}
func _() {
	var _ func(name string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.ContentType
}

type _ = github_com_weirlb_weir_l7.Cookie

func _(x *github_com_weirlb_weir_l7.Cookie) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7.Cookie) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_l7.Cookie) { var _ string = x.Domain }
func _(x *github_com_weirlb_weir_l7.Cookie) { var _ bool = x.Secure }
func _(x *github_com_weirlb_weir_l7.Cookie) { var _ bool = x.HTTPOnly }
func _(x *github_com_weirlb_weir_l7.Cookie) { var _ string = x.SameSite }
func _(x *github_com_weirlb_weir_l7.Cookie) { var _ int = x.MaxAge }
func _(x *github_com_weirlb_weir_l7.Cookie) { var _ bool = x.SecureOverHTTPS }
func _(x *github_com_weirlb_weir_l7.Cookie) { var _ bool = x.AcceptHashes }
func _(x *github_com_weirlb_weir_l7.Cookie) {
	var _ *github_com_weirlb_weir_l7_exchange.PlainCookie = x.Plain
}
func _(x *github_com_weirlb_weir_l7.Cookie) *github_com_weirlb_weir_l7_exchange.Cookie { return x }

type _ = github_com_weirlb_weir_l7.Counters

func _(x *github_com_weirlb_weir_l7.Counters) {
	var _ func(bounds []float64) (all github_com_weirlb_weir_l7_exchange.Series) = x.Series
}
func _(x *github_com_weirlb_weir_l7.Counters) {
	var _ func() (t github_com_weirlb_weir_l7_exchange.Stats) = x.Stats
}
func _(x *github_com_weirlb_weir_l7.Counters) *github_com_weirlb_weir_l7_exchange.Counters { return x }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.DefaultMaxReplay)-(1048576)]

func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.DigestAuthOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.DigestAuth
}

type _ = github_com_weirlb_weir_l7.DigestAuthOptions

func _(x *github_com_weirlb_weir_l7.DigestAuthOptions) {
	var _ *github_com_weirlb_weir_l7_middleware.DigestUsers = x.Users
}
func _(x *github_com_weirlb_weir_l7.DigestAuthOptions) { var _ string = x.Realm }
func _(x *github_com_weirlb_weir_l7.DigestAuthOptions) { var _ string = x.HeaderField }
func _(x *github_com_weirlb_weir_l7.DigestAuthOptions) { var _ bool = x.RemoveHeader }
func _(x *github_com_weirlb_weir_l7.DigestAuthOptions) *github_com_weirlb_weir_l7_middleware.DigestAuthOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.DigestUsers

func _(x *github_com_weirlb_weir_l7.DigestUsers) *github_com_weirlb_weir_l7_middleware.DigestUsers {
	return x
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.Dropped)-(3)]
var _ = &github_com_weirlb_weir_l7.DurationBounds

func _() {
	var _ func(name string, refused github_com_weirlb_weir_l7_route.Encoded) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.EncodedCharacters
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.End)-(2)]
var _ = &github_com_weirlb_weir_l7.ErrBusy
var _ = &github_com_weirlb_weir_l7.ErrCookie
var _ = &github_com_weirlb_weir_l7.ErrKey
var _ = &github_com_weirlb_weir_l7.ErrStickyKey
var _ = &github_com_weirlb_weir_l7.ErrUser

func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.ErrorPagesOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.ErrorPages
}

type _ = github_com_weirlb_weir_l7.ErrorPagesOptions

func _(x *github_com_weirlb_weir_l7.ErrorPagesOptions) {
	var _ github_com_weirlb_weir_l7_exchange.Statuses = x.Statuses
}
func _(x *github_com_weirlb_weir_l7.ErrorPagesOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.StatusRewrite = x.Rewrites
}
func _(x *github_com_weirlb_weir_l7.ErrorPagesOptions) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Service
}
func _(x *github_com_weirlb_weir_l7.ErrorPagesOptions) { var _ string = x.Query }
func _(x *github_com_weirlb_weir_l7.ErrorPagesOptions) { var _ []string = x.Headers }
func _(x *github_com_weirlb_weir_l7.ErrorPagesOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.NamedTemplate = x.SetHeaders
}
func _(x *github_com_weirlb_weir_l7.ErrorPagesOptions) { var _ bool = x.PageStatus }
func _(x *github_com_weirlb_weir_l7.ErrorPagesOptions) *github_com_weirlb_weir_l7_middleware.ErrorPagesOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.Errors

func _(x *github_com_weirlb_weir_l7.Errors) {
	var _ github_com_weirlb_weir_l7_exchange.Statuses = x.Statuses
}
func _(x *github_com_weirlb_weir_l7.Errors)                                            { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7.Errors) *github_com_weirlb_weir_l7_exchange.Errors { return x }

type _ = github_com_weirlb_weir_l7.Exchange

func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(status int, edit func(*github_com_weirlb_weir_l7_head.Head), body string) = x.Answer
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() int = x.Attempts }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() []byte = x.Body }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() (n int64, known bool) = x.BodyLength }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(limit int64) github_com_weirlb_weir_l7_exchange.Action = x.BufferBody
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(mem int64, max int64) = x.BufferResponse }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() net_netip.AddrPort = x.Client }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() string = x.ClientScheme }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() = x.Continue }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(word string, status int, edit func(*github_com_weirlb_weir_l7_head.Head), body string) = x.Deny
}
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(s github_com_weirlb_weir_l7_exchange.Subrequest, status int, err error) = x.EndSubrequest
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ = x.Enter }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() = x.EnterWebCall }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ = x.Expired }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(f github_com_weirlb_weir_l7_exchange.Filter) bool = x.Filter
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() bool = x.FromServer }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(work func(), then func()) error = x.Go }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(h *github_com_weirlb_weir_l7_exchange.BlockingPool, work func(), then func()) error = x.GoIn
}
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func() *github_com_weirlb_weir_l7_head.Head = x.Head
}
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(m *github_com_weirlb_weir_l7_exchange.Middleware, value any) = x.Keep
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(limit int64) = x.KeepBody }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(m *github_com_weirlb_weir_l7_exchange.Middleware) any = x.Kept
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(now time.Time) time.Duration = x.Latency }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(d time.Duration) = x.LimitAttempts }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(limit int64) bool = x.LimitBody }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(d time.Duration) = x.LimitTime }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() *log_slog.Logger = x.Log }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() int = x.Loop }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() bool = x.MayHaveActed }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() time.Time = x.Now }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() []byte = x.Preview }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(limit int64) (github_com_weirlb_weir_l7_exchange.Action, error) = x.ReadBody
}
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(n int64) (github_com_weirlb_weir_l7_exchange.Action, error) = x.ReadBodyPrefix
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ = x.Reject }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ = x.RejectWith }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(content []byte) = x.ReplaceBody }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(maxBody int64) bool = x.Replayable }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() string = x.RequestID }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() string = x.RequestedURL }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func() *github_com_weirlb_weir_l7_head.Head = x.ResponseHead
}
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(status int, wait time.Duration) bool = x.Retry
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() time.Time = x.Routed }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() string = x.Scheme }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() []byte = x.Scratch }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() bool = x.Secure }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(status int, shown int, v *github_com_weirlb_weir_l7_exchange.Service, edit func(*github_com_weirlb_weir_l7_head.Head) error) = x.ServePage
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() string = x.ServerName }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(err error) = x.SetCause }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(word string) = x.SetDetail }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(before string, path []byte) github_com_weirlb_weir_l7_exchange.Action = x.SetPath
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(name string) = x.SetRefusedUser }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(id string) = x.SetRequestID }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(name string) = x.SetUser }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(m *github_com_weirlb_weir_l7_exchange.Middleware, value any) = x.SetValue
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() = x.SniffContentType }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(by *github_com_weirlb_weir_l7_exchange.Middleware, q *net_http.Request) github_com_weirlb_weir_l7_exchange.Subrequest = x.Subrequest
}
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func() (state crypto_tls.ConnectionState, ok bool) = x.TLS
}
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() []byte = x.TakeTrailers }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(proxy net_netip.Addr) bool = x.Trusts }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func(status int) bool = x.Unserved }
func _(x *github_com_weirlb_weir_l7.Exchange) { var _ func() string = x.User }
func _(x *github_com_weirlb_weir_l7.Exchange) {
	var _ func(m *github_com_weirlb_weir_l7_exchange.Middleware) any = x.Value
}
func _(x *github_com_weirlb_weir_l7.Exchange)                                              { var _ = x.Variables }
func _(x *github_com_weirlb_weir_l7.Exchange) *github_com_weirlb_weir_l7_exchange.Exchange { return x }

type _ = github_com_weirlb_weir_l7.Failover

func _(x *github_com_weirlb_weir_l7.Failover) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Main
}
func _(x *github_com_weirlb_weir_l7.Failover) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Fallback
}
func _(x *github_com_weirlb_weir_l7.Failover) {
	var _ *github_com_weirlb_weir_l7_exchange.Errors = x.Errors
}
func _(x *github_com_weirlb_weir_l7.Failover) *github_com_weirlb_weir_l7_exchange.Failover { return x }

type _ = github_com_weirlb_weir_l7.FieldEdit

func _(x *github_com_weirlb_weir_l7.FieldEdit) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7.FieldEdit) { var _ string = x.Value }
func _(x *github_com_weirlb_weir_l7.FieldEdit) *github_com_weirlb_weir_l7_middleware.FieldEdit {
	return x
}

type _ = github_com_weirlb_weir_l7.Filter

func _(x *github_com_weirlb_weir_l7.Filter) *github_com_weirlb_weir_l7_exchange.Filter { return x }
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.ForwardAuth
}

type _ = github_com_weirlb_weir_l7.ForwardAuthOptions

func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ *net_url.URL = x.Address }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ *crypto_tls.Config = x.TLS }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ int64 = x.MaxHeaderBytes }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ bool = x.TrustForwarded }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ []string = x.RequestHeaders }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ []string = x.ResponseHeaders }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ *regexp.Regexp = x.ResponsePattern }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ []string = x.Cookies }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ string = x.UserField }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ bool = x.KeepLocation }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ bool = x.KeepMethod }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ bool = x.TellBody }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ int64 = x.MaxTold }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ string = x.Signin }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ = x.AddressTemplate }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ = x.SigninTemplate }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.NamedTemplate = x.SetHeaders
}
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) {
	var _ github_com_weirlb_weir_l7_middleware.AuthProtocol = x.Protocol
}
func _(x *github_com_weirlb_weir_l7.ForwardAuthOptions) *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.Front

func _(x *github_com_weirlb_weir_l7.Front) { var _ func(altSvc string) = x.AnnounceHTTP3 }
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func(client net_netip.AddrPort, called net_netip.AddrPort, began time.Time) = x.DroppedHTTP3
}
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func(client net_netip.AddrPort, called net_netip.AddrPort, began time.Time, err error) = x.FailedHTTP3Handshake
}
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func(serverName []byte) (h github_com_weirlb_weir_l7_exchange.TLSEntrypoint, ok bool) = x.HandlerFor
}
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func(serverName string, called net_netip.Addr) (security *github_com_weirlb_weir_l7_exchange.HostTLS, ok bool) = x.HostTLS
}
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func() (sum github_com_weirlb_weir_upstream.Latencies) = x.Latencies
}
func _(x *github_com_weirlb_weir_l7.Front) { var _ = x.MemoryBudget }
func _(x *github_com_weirlb_weir_l7.Front) { var _ func() string = x.Name }
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func(local net_netip.AddrPort, security *github_com_weirlb_weir_l7_exchange.HostTLS, state crypto_tls.ConnectionState) *github_com_weirlb_weir_l7_exchange.HTTP3Conn = x.OpenHTTP3
}
func _(x *github_com_weirlb_weir_l7.Front) { var _ func() = x.Records }
func _(x *github_com_weirlb_weir_l7.Front) { var _ = x.RefusedHTTP3 }
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func(changed func(serverName string) bool) = x.Renew
}
func _(x *github_com_weirlb_weir_l7.Front) { var _ func() = x.Retire }
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func(limit time.Duration, closeIdle bool) (took time.Duration) = x.RetireOver
}
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func(bounds []float64) github_com_weirlb_weir_l7_exchange.Series = x.Series
}
func _(x *github_com_weirlb_weir_l7.Front) { var _ = x.Serve }
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func() github_com_weirlb_weir_l7_exchange.SessionStats = x.SessionStats
}
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func(set github_com_weirlb_weir_l7_exchange.EntrypointSettings) = x.Set
}
func _(x *github_com_weirlb_weir_l7.Front) { var _ func(name string) = x.SetName }
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func() github_com_weirlb_weir_l7_exchange.EntrypointSettings = x.Settings
}
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func() github_com_weirlb_weir_l7_exchange.Stats = x.Stats
}
func _(x *github_com_weirlb_weir_l7.Front) {
	var _ func() (h github_com_weirlb_weir_l7_exchange.TLSEntrypoint, ok bool) = x.Unnamed
}
func _(x *github_com_weirlb_weir_l7.Front) *github_com_weirlb_weir_l7_exchange.Entrypoint { return x }

type _ = github_com_weirlb_weir_l7.FrontOptions

func _(x *github_com_weirlb_weir_l7.FrontOptions) {
	var _ github_com_weirlb_weir_l7_http1.Limits = x.Limits
}
func _(x *github_com_weirlb_weir_l7.FrontOptions) {
	var _ github_com_weirlb_weir_l7_http1.Underscores = x.Underscores
}
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ bool = x.TargetHost }
func _(x *github_com_weirlb_weir_l7.FrontOptions) {
	var _ github_com_weirlb_weir_l7_route.Normalizer = x.Paths
}
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ bool = x.KeepPaths }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ int = x.MaxStreams }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ int = x.ResetRate }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ int = x.FrameRate }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ int = x.MaxWindow }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.HandshakeTimeout }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.ReadTimeout }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.SendTimeout }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.WriteTimeout }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.KeepAliveTimeout }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.AnswerTimeout }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ int = x.KeepAliveRequests }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.KeepAliveTime }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.MaxAge }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ []net_netip.Prefix = x.Trusted }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ bool = x.KeepForwardedFor }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ bool = x.NoForwarded }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ bool = x.RawPaths }
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ time.Duration = x.ReadHeaderTimeout }
func _(x *github_com_weirlb_weir_l7.FrontOptions) {
	var _ github_com_weirlb_weir_l7_exchange.Observability = x.Observability
}
func _(x *github_com_weirlb_weir_l7.FrontOptions) {
	var _ *github_com_weirlb_weir_l7_exchange.SeriesOptions = x.Series
}
func _(x *github_com_weirlb_weir_l7.FrontOptions) { var _ func() time.Duration = x.ReaderTimeout }
func _(x *github_com_weirlb_weir_l7.FrontOptions) *github_com_weirlb_weir_l7_exchange.EntrypointOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.FrontSettings

func _(x *github_com_weirlb_weir_l7.FrontSettings) {
	var _ github_com_weirlb_weir_l7_exchange.FrontOptions = x.FrontOptions
}
func _(x *github_com_weirlb_weir_l7.FrontSettings) {
	var _ *github_com_weirlb_weir_l7_exchange.Table = x.Table
}
func _(x *github_com_weirlb_weir_l7.FrontSettings) {
	var _ *github_com_weirlb_weir_sni.Table[*github_com_weirlb_weir_l7_exchange.HostTLS] = x.Security
}
func _(x *github_com_weirlb_weir_l7.FrontSettings) { var _ func(host []byte) bool = x.Elsewhere }
func _(x *github_com_weirlb_weir_l7.FrontSettings) { var _ func() time.Duration = x.ReaderTimeout }
func _(x *github_com_weirlb_weir_l7.FrontSettings) *github_com_weirlb_weir_l7_exchange.EntrypointSettings {
	return x
}
func _() {
	var _ func(name string, origins []string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.GRPCWeb
}

type _ = github_com_weirlb_weir_l7.HTTP2

func _(x *github_com_weirlb_weir_l7.HTTP2) *github_com_weirlb_weir_l7_exchange.HTTP2 { return x }
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.HeadersOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.Headers
}

type _ = github_com_weirlb_weir_l7.HeadersOptions

func _(x *github_com_weirlb_weir_l7.HeadersOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.Request
}
func _(x *github_com_weirlb_weir_l7.HeadersOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.Response
}
func _(x *github_com_weirlb_weir_l7.HeadersOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.AddRequest
}
func _(x *github_com_weirlb_weir_l7.HeadersOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.AddResponse
}
func _(x *github_com_weirlb_weir_l7.HeadersOptions) {
	var _ github_com_weirlb_weir_l7_middleware.CORSOptions = x.CORS
}
func _(x *github_com_weirlb_weir_l7.HeadersOptions) {
	var _ github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions = x.Security
}
func _(x *github_com_weirlb_weir_l7.HeadersOptions) *github_com_weirlb_weir_l7_middleware.HeadersOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.HighestRandomWeight

func _(x *github_com_weirlb_weir_l7.HighestRandomWeight) *github_com_weirlb_weir_l7_exchange.HighestRandomWeight {
	return x
}
func _() {
	var _ func(name string, ranges []net_netip.Prefix, rejectStatus int) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.IPAllowList
}
func _() {
	var _ func(name string, ranges []net_netip.Prefix, rejectStatus int, by github_com_weirlb_weir_l7_middleware.IPStrategy) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.IPAllowListBy
}
func _() {
	var _ func(name string, ranges []net_netip.Prefix, rejectStatus int, by github_com_weirlb_weir_l7_middleware.IPStrategy) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.IPDenyList
}

type _ = github_com_weirlb_weir_l7.IPStrategy

func _(x *github_com_weirlb_weir_l7.IPStrategy) { var _ int = x.Depth }
func _(x *github_com_weirlb_weir_l7.IPStrategy) { var _ []net_netip.Prefix = x.Excluded }
func _(x *github_com_weirlb_weir_l7.IPStrategy) { var _ int = x.IPv6Subnet }
func _(x *github_com_weirlb_weir_l7.IPStrategy) { var _ bool = x.TrustedProxies }
func _(x *github_com_weirlb_weir_l7.IPStrategy) *github_com_weirlb_weir_l7_middleware.IPStrategy {
	return x
}
func _() {
	var _ func(name string, amount int, by github_com_weirlb_weir_l7_middleware.SourceCriterion) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.InFlightReq
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.JWTOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.JWT
}

type _ = github_com_weirlb_weir_l7.JWTKey

func _(x *github_com_weirlb_weir_l7.JWTKey)                                              { var _ string = x.ID }
func _(x *github_com_weirlb_weir_l7.JWTKey)                                              { var _ string = x.Algorithm }
func _(x *github_com_weirlb_weir_l7.JWTKey)                                              { var _ []byte = x.Secret }
func _(x *github_com_weirlb_weir_l7.JWTKey)                                              { var _ crypto.PublicKey = x.Public }
func _(x *github_com_weirlb_weir_l7.JWTKey) *github_com_weirlb_weir_l7_middleware.JWTKey { return x }

type _ = github_com_weirlb_weir_l7.JWTOptions

func _(x *github_com_weirlb_weir_l7.JWTOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.JWTKey = x.Keys
}
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ string = x.KeySetURL }
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ time.Duration = x.Refresh }
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ []string = x.Algorithms }
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ string = x.Issuer }
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ []string = x.Audience }
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ time.Duration = x.Leeway }
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ bool = x.AllowNoExpiry }
func _(x *github_com_weirlb_weir_l7.JWTOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.Required
}
func _(x *github_com_weirlb_weir_l7.JWTOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.Forward
}
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ string = x.Header }
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ string = x.Cookie }
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ string = x.Query }
func _(x *github_com_weirlb_weir_l7.JWTOptions) { var _ bool = x.RemoveToken }
func _(x *github_com_weirlb_weir_l7.JWTOptions) *github_com_weirlb_weir_l7_middleware.JWTOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.LoadBalancer

func _(x *github_com_weirlb_weir_l7.LoadBalancer) {
	var _ *github_com_weirlb_weir_upstream.Pool = x.Pool
}
func _(x *github_com_weirlb_weir_l7.LoadBalancer) {
	var _ *github_com_weirlb_weir_l7_exchange.Transport = x.Transport
}
func _(x *github_com_weirlb_weir_l7.LoadBalancer) {
	var _ *github_com_weirlb_weir_l7_exchange.Sticky = x.Sticky
}
func _(x *github_com_weirlb_weir_l7.LoadBalancer) { var _ bool = x.RewriteHost }
func _(x *github_com_weirlb_weir_l7.LoadBalancer) { var _ bool = x.CountErrors }
func _(x *github_com_weirlb_weir_l7.LoadBalancer) { var _ map[net_netip.AddrPort]string = x.BasePaths }
func _(x *github_com_weirlb_weir_l7.LoadBalancer) {
	var _ func(*github_com_weirlb_weir_l7_exchange.Exchange) []byte = x.HashBy
}
func _(x *github_com_weirlb_weir_l7.LoadBalancer) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l7.LoadBalancer) { var _ time.Duration = x.PinnedTimeout }
func _(x *github_com_weirlb_weir_l7.LoadBalancer) *github_com_weirlb_weir_l7_exchange.LoadBalancer {
	return x
}

type _ = github_com_weirlb_weir_l7.Middleware

func _(x *github_com_weirlb_weir_l7.Middleware) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7.Middleware) {
	var _ func(router string) *github_com_weirlb_weir_l7_exchange.Middleware = x.ForRouter
}
func _(x *github_com_weirlb_weir_l7.Middleware) {
	var _ func(*github_com_weirlb_weir_l7_exchange.Exchange) github_com_weirlb_weir_l7_exchange.Action = x.Request
}
func _(x *github_com_weirlb_weir_l7.Middleware) {
	var _ func(*github_com_weirlb_weir_l7_exchange.Exchange) = x.Response
}
func _(x *github_com_weirlb_weir_l7.Middleware) {
	var _ func(x *github_com_weirlb_weir_l7_exchange.Exchange, status int) bool = x.Outcome
}
func _(x *github_com_weirlb_weir_l7.Middleware) {
	var _ *github_com_weirlb_weir_l7_exchange.Compression = x.Compression
}
func _(x *github_com_weirlb_weir_l7.Middleware) {
	var _ func(*github_com_weirlb_weir_l7_head.Head) = x.DropIdentity
}
func _(x *github_com_weirlb_weir_l7.Middleware) { var _ bool = x.ReroutePoint }
func _(x *github_com_weirlb_weir_l7.Middleware) *github_com_weirlb_weir_l7_exchange.Middleware {
	return x
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.MinStickyKey)-(16)]

type _ = github_com_weirlb_weir_l7.Mirror

func _(x *github_com_weirlb_weir_l7.Mirror) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Main
}
func _(x *github_com_weirlb_weir_l7.Mirror) {
	var _ []github_com_weirlb_weir_l7_exchange.MirrorTarget = x.Mirrors
}
func _(x *github_com_weirlb_weir_l7.Mirror)                                            { var _ bool = x.Body }
func _(x *github_com_weirlb_weir_l7.Mirror)                                            { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7.Mirror) *github_com_weirlb_weir_l7_exchange.Mirror { return x }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.More)-(0)]

type _ = github_com_weirlb_weir_l7.NameParts

func _(x *github_com_weirlb_weir_l7.NameParts) { var _ bool = x.CommonName }
func _(x *github_com_weirlb_weir_l7.NameParts) { var _ bool = x.Country }
func _(x *github_com_weirlb_weir_l7.NameParts) { var _ bool = x.DomainComponent }
func _(x *github_com_weirlb_weir_l7.NameParts) { var _ bool = x.Locality }
func _(x *github_com_weirlb_weir_l7.NameParts) { var _ bool = x.Organization }
func _(x *github_com_weirlb_weir_l7.NameParts) { var _ bool = x.OrganizationalUnit }
func _(x *github_com_weirlb_weir_l7.NameParts) { var _ bool = x.Province }
func _(x *github_com_weirlb_weir_l7.NameParts) { var _ bool = x.SerialNumber }
func _(x *github_com_weirlb_weir_l7.NameParts) *github_com_weirlb_weir_l7_middleware.NameParts {
	return x
}
func _() {
	var _ func(lines []string) (*github_com_weirlb_weir_l7_middleware.BasicUsers, error) = github_com_weirlb_weir_l7.NewBasicUsers
}
func _() {
	var _ func(lines []string) (*github_com_weirlb_weir_l7_middleware.DigestUsers, error) = github_com_weirlb_weir_l7.NewDigestUsers
}
func _() {
	var _ func(children []github_com_weirlb_weir_l7_exchange.Child) *github_com_weirlb_weir_l7_exchange.HighestRandomWeight = github_com_weirlb_weir_l7.NewHighestRandomWeight
}
func _() {
	var _ func(o github_com_weirlb_weir_l7.Options) *github_com_weirlb_weir_l7.Server = github_com_weirlb_weir_l7.NewServer
}
func _() {
	var _ func(o github_com_weirlb_weir_l7_exchange.TracingOptions) *github_com_weirlb_weir_l7_exchange.Tracing = github_com_weirlb_weir_l7.NewTracing
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.Next)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.NoHTTP2)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.OfferHTTP2)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.OnlyHTTP2)-(2)]

type _ = github_com_weirlb_weir_l7.Options

func _(x *github_com_weirlb_weir_l7.Options) { var _ = x.Loops }
func _(x *github_com_weirlb_weir_l7.Options) { var _ string = x.Hostname }
func _(x *github_com_weirlb_weir_l7.Options) { var _ = x.AccessLog }
func _(x *github_com_weirlb_weir_l7.Options) { var _ = x.Spans }
func _(x *github_com_weirlb_weir_l7.Options) { var _ int = x.MaxLinks }
func _(x *github_com_weirlb_weir_l7.Options) { var _ func() int64 = x.Others }
func _(x *github_com_weirlb_weir_l7.Options) { var _ *log_slog.Logger = x.Log }
func _(x *github_com_weirlb_weir_l7.Options) {
	var _ func(host []byte, path []byte) (answer string, ok bool) = x.Challenge
}
func _(x *github_com_weirlb_weir_l7.Options)                                             { var _ func(net_netip.AddrPort) bool = x.IsEntrypoint }
func _(x *github_com_weirlb_weir_l7.Options) *github_com_weirlb_weir_l7_exchange.Options { return x }
func _()                                                                                 { var _ func(text []byte) (crypto.PublicKey, error) = github_com_weirlb_weir_l7.ParseJWTKey }
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.ClientCertOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.PassTLSClientCert
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.Pause)-(1)]

func _() {
	var _ func(name string, average int, burst int, period time.Duration, now time.Time) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.RateLimit
}
func _() {
	var _ func(name string, average int, burst int, period time.Duration, by github_com_weirlb_weir_l7_middleware.SourceCriterion, now time.Time) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.RateLimitBy
}
func _() {
	var _ func(name string, expression *regexp.Regexp, replacement string, permanent bool) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.RedirectRegex
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.RedirectScheme
}

type _ = github_com_weirlb_weir_l7.RedirectSchemeOptions

func _(x *github_com_weirlb_weir_l7.RedirectSchemeOptions) { var _ string = x.Scheme }
func _(x *github_com_weirlb_weir_l7.RedirectSchemeOptions) { var _ int = x.Port }
func _(x *github_com_weirlb_weir_l7.RedirectSchemeOptions) { var _ bool = x.Permanent }
func _(x *github_com_weirlb_weir_l7.RedirectSchemeOptions) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_l7.RedirectSchemeOptions) { var _ bool = x.SameURL }
func _(x *github_com_weirlb_weir_l7.RedirectSchemeOptions) *github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.Reflection

func _(x *github_com_weirlb_weir_l7.Reflection) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Service
}
func _(x *github_com_weirlb_weir_l7.Reflection) { var _ int = x.Percent }
func _(x *github_com_weirlb_weir_l7.Reflection) *github_com_weirlb_weir_l7_exchange.MirrorTarget {
	return x
}
func _() {
	var _ func(name string, path string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.ReplacePath
}
func _() {
	var _ func(name string, expression *regexp.Regexp, replacement string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.ReplacePathRegex
}
func _() {
	var _ func(name string, header string, trust bool) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.RequestID
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.RetryOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.Retry
}

type _ = github_com_weirlb_weir_l7.RetryOptions

func _(x *github_com_weirlb_weir_l7.RetryOptions) { var _ int = x.Attempts }
func _(x *github_com_weirlb_weir_l7.RetryOptions) { var _ time.Duration = x.InitialInterval }
func _(x *github_com_weirlb_weir_l7.RetryOptions) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_l7.RetryOptions) { var _ time.Duration = x.AttemptTimeout }
func _(x *github_com_weirlb_weir_l7.RetryOptions) {
	var _ github_com_weirlb_weir_l7_exchange.Statuses = x.Statuses
}
func _(x *github_com_weirlb_weir_l7.RetryOptions) { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7.RetryOptions) { var _ bool = x.IgnoreNetworkErrors }
func _(x *github_com_weirlb_weir_l7.RetryOptions) { var _ bool = x.AnyMethod }
func _(x *github_com_weirlb_weir_l7.RetryOptions) *github_com_weirlb_weir_l7_middleware.RetryOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.Router

func _(x *github_com_weirlb_weir_l7.Router) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7.Router) { var _ string = x.Rule }
func _(x *github_com_weirlb_weir_l7.Router) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Service
}
func _(x *github_com_weirlb_weir_l7.Router) {
	var _ []*github_com_weirlb_weir_l7_exchange.Middleware = x.Middlewares
}
func _(x *github_com_weirlb_weir_l7.Router) {
	var _ *github_com_weirlb_weir_l7_exchange.Table = x.Below
}
func _(x *github_com_weirlb_weir_l7.Router) { var _ *crypto_tls.Config = x.Demands }
func _(x *github_com_weirlb_weir_l7.Router) {
	var _ *github_com_weirlb_weir_l7_exchange.Counters = x.Counters
}
func _(x *github_com_weirlb_weir_l7.Router) { var _ bool = x.IgnoresPath }
func _(x *github_com_weirlb_weir_l7.Router) { var _ uint64 = x.Access }
func _(x *github_com_weirlb_weir_l7.Router) {
	var _ github_com_weirlb_weir_l7_exchange.Observability = x.Observability
}
func _(x *github_com_weirlb_weir_l7.Router) *github_com_weirlb_weir_l7_exchange.Router { return x }

type _ = github_com_weirlb_weir_l7.SecureFront

func _(x *github_com_weirlb_weir_l7.SecureFront) { var _ func() = x.Records }
func _(x *github_com_weirlb_weir_l7.SecureFront) { var _ = x.Serve }
func _(x *github_com_weirlb_weir_l7.SecureFront) *github_com_weirlb_weir_l7_exchange.TLSEntrypoint {
	return x
}

type _ = github_com_weirlb_weir_l7.Security

func _(x *github_com_weirlb_weir_l7.Security)                                             { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7.Security)                                             { var _ *crypto_tls.Config = x.Config }
func _(x *github_com_weirlb_weir_l7.Security) *github_com_weirlb_weir_l7_exchange.HostTLS { return x }

type _ = github_com_weirlb_weir_l7.SecurityOptions

func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ []string = x.AllowedHosts }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ []string = x.HostHeaders }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.SecureHeaders
}
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ int = x.STSSeconds }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ bool = x.STSSubdomains }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ bool = x.STSPreload }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ bool = x.STSAlways }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ bool = x.FrameDeny }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ string = x.FrameOptions }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ bool = x.NoSniff }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ bool = x.XSSFilter }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ string = x.XSSProtection }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ string = x.Policy }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ string = x.PolicyReportOnly }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ string = x.PublicKey }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ string = x.Referrer }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ string = x.Permissions }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) { var _ bool = x.Development }
func _(x *github_com_weirlb_weir_l7.SecurityOptions) *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.Server

func _(x *github_com_weirlb_weir_l7.Server) {
	var _ *github_com_weirlb_weir_l7_exchange.Server = x.Server
}
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) github_com_weirlb_weir_l7_exchange.Stats = x.BackendStats
}
func _(x *github_com_weirlb_weir_l7.Server) { var _ = x.BusyClients }
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(name string, o github_com_weirlb_weir_l7.CircuitBreakerOptions, now time.Time) (*github_com_weirlb_weir_l7.Middleware, error) = x.CircuitBreaker
}
func _(x *github_com_weirlb_weir_l7.Server) { var _ = x.CloseBackend }
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(backends map[*github_com_weirlb_weir_upstream.Backend]bool) = x.CloseIdle
}
func _(x *github_com_weirlb_weir_l7.Server) { var _ func(d time.Duration) = x.CloseIdleFor }
func _(x *github_com_weirlb_weir_l7.Server) { var _ = x.CloseRequests }
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(name string, o github_com_weirlb_weir_l7.CompressOptions) *github_com_weirlb_weir_l7.Middleware = x.Compress
}
func _(x *github_com_weirlb_weir_l7.Server) { var _ func() = x.Drain }
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(which github_com_weirlb_weir_l7_exchange.Lasting) (stop func()) = x.EndLasting
}
func _(x *github_com_weirlb_weir_l7.Server) { var _ = x.EndRequests }
func _(x *github_com_weirlb_weir_l7.Server) { var _ func(patience time.Duration) = x.Flush }
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) int64 = x.Idle
}
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) = x.LeaveSilent
}
func _(x *github_com_weirlb_weir_l7.Server) { var _ func() int64 = x.Links }
func _(x *github_com_weirlb_weir_l7.Server) { var _ func() *log_slog.Logger = x.Log }
func _(x *github_com_weirlb_weir_l7.Server) { var _ func() int = x.Loops }
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func() *github_com_weirlb_weir_l7_exchange.Counters = x.NewCounters
}
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(name string, set github_com_weirlb_weir_l7_exchange.EntrypointSettings) *github_com_weirlb_weir_l7_exchange.Entrypoint = x.NewEntrypoint
}
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(name string, set github_com_weirlb_weir_l7_exchange.EntrypointSettings) *github_com_weirlb_weir_l7_exchange.Entrypoint = x.NewFront
}
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(name string, t github_com_weirlb_weir_l7_exchange.Target) *github_com_weirlb_weir_l7_exchange.Service = x.NewService
}
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(service string, key []byte, c github_com_weirlb_weir_l7_exchange.Cookie) (*github_com_weirlb_weir_l7_exchange.Sticky, error) = x.NewSticky
}
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(children []github_com_weirlb_weir_l7_exchange.Child, sticky *github_com_weirlb_weir_l7_exchange.Sticky) *github_com_weirlb_weir_l7_exchange.Weighted = x.NewWeighted
}
func _(x *github_com_weirlb_weir_l7.Server) { var _ func() int64 = x.Panics }
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(since time.Time) []github_com_weirlb_weir_l7_exchange.RecentRequest = x.RecentRequests
}
func _(x *github_com_weirlb_weir_l7.Server) { var _ = x.Requests }
func _(x *github_com_weirlb_weir_l7.Server) {
	var _ func(t *github_com_weirlb_weir_l7_exchange.Tracing) = x.SetTracing
}
func _(x *github_com_weirlb_weir_l7.Server) { var _ func() = x.SpillBodies }
func _(x *github_com_weirlb_weir_l7.Server) { var _ = x.Stalled }
func _(x *github_com_weirlb_weir_l7.Server) { var _ func() = x.Terminate }
func _(x *github_com_weirlb_weir_l7.Server) { var _ func() int64 = x.UpstreamConns }

type _ = github_com_weirlb_weir_l7.Service

func _(x *github_com_weirlb_weir_l7.Service) { var _ func() string = x.Name }
func _(x *github_com_weirlb_weir_l7.Service) {
	var _ func(bounds []float64) github_com_weirlb_weir_l7_exchange.Series = x.Series
}
func _(x *github_com_weirlb_weir_l7.Service) {
	var _ func(t github_com_weirlb_weir_l7_exchange.Target) = x.Set
}
func _(x *github_com_weirlb_weir_l7.Service) { var _ func(name string) = x.SetName }
func _(x *github_com_weirlb_weir_l7.Service) {
	var _ func() github_com_weirlb_weir_l7_exchange.Stats = x.Stats
}
func _(x *github_com_weirlb_weir_l7.Service) *github_com_weirlb_weir_l7_exchange.Service { return x }

type _ = github_com_weirlb_weir_l7.SessionStats

func _(x *github_com_weirlb_weir_l7.SessionStats) { var _ int64 = x.Begun }
func _(x *github_com_weirlb_weir_l7.SessionStats) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_l7.SessionStats) { var _ int64 = x.Streams }
func _(x *github_com_weirlb_weir_l7.SessionStats) { var _ int64 = x.ActiveStreams }
func _(x *github_com_weirlb_weir_l7.SessionStats) { var _ map[string]int64 = x.Endings }
func _(x *github_com_weirlb_weir_l7.SessionStats) { var _ map[string]int64 = x.GoAways }
func _(x *github_com_weirlb_weir_l7.SessionStats) *github_com_weirlb_weir_l7_exchange.SessionStats {
	return x
}

type _ = github_com_weirlb_weir_l7.Skip

func _(x *github_com_weirlb_weir_l7.Skip) { var _ func() string = x.String }
func _(x *github_com_weirlb_weir_l7.Skip) *github_com_weirlb_weir_l7_exchange.CompressSkipReason {
	return x
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.SkipBusy)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.SkipClient)-(5)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.SkipEncoded)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.SkipNoTransform)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.SkipPart)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.SkipShort)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.SkipType)-(1)]

type _ = github_com_weirlb_weir_l7.SourceCriterion

func _(x *github_com_weirlb_weir_l7.SourceCriterion) { var _ bool = x.Host }
func _(x *github_com_weirlb_weir_l7.SourceCriterion) { var _ string = x.Header }
func _(x *github_com_weirlb_weir_l7.SourceCriterion) {
	var _ github_com_weirlb_weir_l7_middleware.IPStrategy = x.IP
}
func _(x *github_com_weirlb_weir_l7.SourceCriterion) { var _ bool = x.PerRouter }
func _(x *github_com_weirlb_weir_l7.SourceCriterion) *github_com_weirlb_weir_l7_middleware.SourceCriterion {
	return x
}

type _ = github_com_weirlb_weir_l7.Stats

func _(x *github_com_weirlb_weir_l7.Stats)                                           { var _ [6]int64 = x.Requests }
func _(x *github_com_weirlb_weir_l7.Stats)                                           { var _ [16]int64 = x.Buckets }
func _(x *github_com_weirlb_weir_l7.Stats)                                           { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_l7.Stats)                                           { var _ int64 = x.In }
func _(x *github_com_weirlb_weir_l7.Stats)                                           { var _ int64 = x.Out }
func _(x *github_com_weirlb_weir_l7.Stats)                                           { var _ int64 = x.Retries }
func _(x *github_com_weirlb_weir_l7.Stats)                                           { var _ int64 = x.Idle }
func _(x *github_com_weirlb_weir_l7.Stats)                                           { var _ int64 = x.Dropped }
func _(x *github_com_weirlb_weir_l7.Stats)                                           { var _ map[string]int64 = x.Calls }
func _(x *github_com_weirlb_weir_l7.Stats) *github_com_weirlb_weir_l7_exchange.Stats { return x }

type _ = github_com_weirlb_weir_l7.StatusRewrite

func _(x *github_com_weirlb_weir_l7.StatusRewrite) { var _ int = x.First }
func _(x *github_com_weirlb_weir_l7.StatusRewrite) { var _ int = x.Last }
func _(x *github_com_weirlb_weir_l7.StatusRewrite) { var _ int = x.To }
func _(x *github_com_weirlb_weir_l7.StatusRewrite) *github_com_weirlb_weir_l7_middleware.StatusRewrite {
	return x
}

type _ = github_com_weirlb_weir_l7.Statuses

func _(x *github_com_weirlb_weir_l7.Statuses)                                              { var _ func(first int, last int) = x.Add }
func _(x *github_com_weirlb_weir_l7.Statuses)                                              { var _ func(code int) bool = x.Has }
func _(x *github_com_weirlb_weir_l7.Statuses) *github_com_weirlb_weir_l7_exchange.Statuses { return x }

type _ = github_com_weirlb_weir_l7.Step

func _(x *github_com_weirlb_weir_l7.Step) *github_com_weirlb_weir_l7_exchange.Step { return x }

type _ = github_com_weirlb_weir_l7.Sticky

func _(x *github_com_weirlb_weir_l7.Sticky) *github_com_weirlb_weir_l7_exchange.Sticky { return x }
func _() {
	var _ func(name string, prefixes []string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.StripPrefix
}
func _() {
	var _ func(name string, expressions []*regexp.Regexp) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7.StripPrefixRegex
}

type _ = github_com_weirlb_weir_l7.Table

func _(x *github_com_weirlb_weir_l7.Table) {
	var _ func(req *github_com_weirlb_weir_l7_route.Request) github_com_weirlb_weir_l7_route.Explanation[*github_com_weirlb_weir_l7_exchange.Router] = x.Explain
}
func _(x *github_com_weirlb_weir_l7.Table) { var _ func(name []byte) bool = x.HasTLSHost }
func _(x *github_com_weirlb_weir_l7.Table) {
	var _ func(req *github_com_weirlb_weir_l7_route.Request) (r *github_com_weirlb_weir_l7_route.Route[*github_com_weirlb_weir_l7_exchange.Router], ok bool) = x.Match
}
func _(x *github_com_weirlb_weir_l7.Table) {
	var _ func(names []string, routes []*github_com_weirlb_weir_l7_route.Route[*github_com_weirlb_weir_l7_exchange.Router]) (*github_com_weirlb_weir_l7_route.Table[*github_com_weirlb_weir_l7_exchange.Router], error) = x.Replace
}
func _(x *github_com_weirlb_weir_l7.Table) *github_com_weirlb_weir_l7_route.Table[*github_com_weirlb_weir_l7_exchange.Router] {
	return x
}

type _ = github_com_weirlb_weir_l7.Target

func _(x *github_com_weirlb_weir_l7.Target) *github_com_weirlb_weir_l7_exchange.Target { return x }

type _ = github_com_weirlb_weir_l7.Tracing

func _(x *github_com_weirlb_weir_l7.Tracing) *github_com_weirlb_weir_l7_exchange.Tracing { return x }

type _ = github_com_weirlb_weir_l7.TracingOptions

func _(x *github_com_weirlb_weir_l7.TracingOptions) { var _ float64 = x.Rate }
func _(x *github_com_weirlb_weir_l7.TracingOptions) { var _ []string = x.SafeQuery }
func _(x *github_com_weirlb_weir_l7.TracingOptions) { var _ []string = x.RequestHeaders }
func _(x *github_com_weirlb_weir_l7.TracingOptions) { var _ []string = x.ResponseHeaders }
func _(x *github_com_weirlb_weir_l7.TracingOptions) *github_com_weirlb_weir_l7_exchange.TracingOptions {
	return x
}

type _ = github_com_weirlb_weir_l7.Transport

func _(x *github_com_weirlb_weir_l7.Transport) { var _ *crypto_tls.Config = x.TLS }
func _(x *github_com_weirlb_weir_l7.Transport) { var _ int = x.MaxIdle }
func _(x *github_com_weirlb_weir_l7.Transport) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l7.Transport) { var _ int = x.MaxRequests }
func _(x *github_com_weirlb_weir_l7.Transport) { var _ time.Duration = x.ResponseTimeout }
func _(x *github_com_weirlb_weir_l7.Transport) {
	var _ github_com_weirlb_weir_l7_http1.Limits = x.ResponseLimits
}
func _(x *github_com_weirlb_weir_l7.Transport) { var _ int = x.MaxInterim }
func _(x *github_com_weirlb_weir_l7.Transport) {
	var _ github_com_weirlb_weir_l7_exchange.HTTP2 = x.HTTP2
}
func _(x *github_com_weirlb_weir_l7.Transport) { var _ time.Duration = x.PingAfter }
func _(x *github_com_weirlb_weir_l7.Transport) { var _ time.Duration = x.PingTimeout }
func _(x *github_com_weirlb_weir_l7.Transport) { var _ int = x.MaxWindow }
func _(x *github_com_weirlb_weir_l7.Transport) { var _ int = x.FrameRate }
func _(x *github_com_weirlb_weir_l7.Transport) {
	var _ func(dst []byte, source net_netip.AddrPort, destination net_netip.AddrPort) []byte = x.Greeting
}
func _(x *github_com_weirlb_weir_l7.Transport) {
	var _ func(greeting []byte, client crypto_tls.ConnectionState) []byte = x.GreetingTLS
}
func _(x *github_com_weirlb_weir_l7.Transport) { var _ net_netip.Addr = x.Source }
func _(x *github_com_weirlb_weir_l7.Transport) { var _ func() string = x.Scheme }
func _(x *github_com_weirlb_weir_l7.Transport) *github_com_weirlb_weir_l7_exchange.Transport {
	return x
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7.Wait)-(2)]

type _ = github_com_weirlb_weir_l7.Weighted

func _(x *github_com_weirlb_weir_l7.Weighted)                                              { var _ bool = x.KeepShares }
func _(x *github_com_weirlb_weir_l7.Weighted) *github_com_weirlb_weir_l7_exchange.Weighted { return x }

type _ = github_com_weirlb_weir_l7_exchange.Action

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.Answered)-(1)]

func _() {
	var _ func(name string, n int) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_exchange.AnyOf
}
func _() {
	var _ func(dst []byte, x *github_com_weirlb_weir_l7_exchange.Exchange) []byte = github_com_weirlb_weir_l7_exchange.AppendConnectedPort
}

type _ = github_com_weirlb_weir_l7_exchange.BlockingPool

func _() {
	var _ func(x *github_com_weirlb_weir_l7_exchange.Exchange, n int) = github_com_weirlb_weir_l7_exchange.ChargeExchange
}
func _() {
	var _ func(r *net_http.Request, n int) bool = github_com_weirlb_weir_l7_exchange.ChargeMemory
}

type _ = github_com_weirlb_weir_l7_exchange.Child

func _(x *github_com_weirlb_weir_l7_exchange.Child) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Service
}
func _(x *github_com_weirlb_weir_l7_exchange.Child) { var _ int = x.Weight }

var _ = &github_com_weirlb_weir_l7_exchange.Codings

type _ = github_com_weirlb_weir_l7_exchange.CompressSkipReason

func _(x *github_com_weirlb_weir_l7_exchange.CompressSkipReason) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_l7_exchange.Compression

func _(x *github_com_weirlb_weir_l7_exchange.Compression) {
	var _ func(loop int) *github_com_weirlb_weir_l7_exchange.CompressionShare = x.Share
}
func _(x *github_com_weirlb_weir_l7_exchange.Compression) {
	var _ func() github_com_weirlb_weir_l7_exchange.CompressionStats = x.Stats
}

type _ = github_com_weirlb_weir_l7_exchange.CompressionShare

func _(x *github_com_weirlb_weir_l7_exchange.CompressionShare) {
	var _ func(coding string) = x.Compressed
}
func _(x *github_com_weirlb_weir_l7_exchange.CompressionShare) {
	var _ func(f github_com_weirlb_weir_l7_exchange.Filter) github_com_weirlb_weir_l7_exchange.Filter = x.Counted
}
func _(x *github_com_weirlb_weir_l7_exchange.CompressionShare) {
	var _ func(why github_com_weirlb_weir_l7_exchange.CompressSkipReason) = x.Skipped
}

type _ = github_com_weirlb_weir_l7_exchange.CompressionStats

func _(x *github_com_weirlb_weir_l7_exchange.CompressionStats) { var _ map[string]int64 = x.Responses }
func _(x *github_com_weirlb_weir_l7_exchange.CompressionStats) { var _ map[string]int64 = x.Skipped }
func _(x *github_com_weirlb_weir_l7_exchange.CompressionStats) { var _ int64 = x.In }
func _(x *github_com_weirlb_weir_l7_exchange.CompressionStats) { var _ int64 = x.Out }

type _ = github_com_weirlb_weir_l7_exchange.Cookie

func _(x *github_com_weirlb_weir_l7_exchange.Cookie) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7_exchange.Cookie) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_l7_exchange.Cookie) { var _ string = x.Domain }
func _(x *github_com_weirlb_weir_l7_exchange.Cookie) { var _ bool = x.Secure }
func _(x *github_com_weirlb_weir_l7_exchange.Cookie) { var _ bool = x.HTTPOnly }
func _(x *github_com_weirlb_weir_l7_exchange.Cookie) { var _ string = x.SameSite }
func _(x *github_com_weirlb_weir_l7_exchange.Cookie) { var _ int = x.MaxAge }
func _(x *github_com_weirlb_weir_l7_exchange.Cookie) { var _ bool = x.SecureOverHTTPS }
func _(x *github_com_weirlb_weir_l7_exchange.Cookie) { var _ bool = x.AcceptHashes }
func _(x *github_com_weirlb_weir_l7_exchange.Cookie) {
	var _ *github_com_weirlb_weir_l7_exchange.PlainCookie = x.Plain
}

type _ = github_com_weirlb_weir_l7_exchange.Counters

func _(x *github_com_weirlb_weir_l7_exchange.Counters) {
	var _ func(bounds []float64) (all github_com_weirlb_weir_l7_exchange.Series) = x.Series
}
func _(x *github_com_weirlb_weir_l7_exchange.Counters) {
	var _ func() (t github_com_weirlb_weir_l7_exchange.Stats) = x.Stats
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.DefaultAnswerTimeout)-(120000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.DefaultMaxReplay)-(1048576)]

func _() { var _ func(scheme string) int = github_com_weirlb_weir_l7_exchange.DefaultPort }
func _() {
	var _ func(x *github_com_weirlb_weir_l7_exchange.Exchange) = github_com_weirlb_weir_l7_exchange.Drop
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.Dropped)-(3)]
var _ = &github_com_weirlb_weir_l7_exchange.DurationBounds
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.End)-(2)]

type _ = github_com_weirlb_weir_l7_exchange.Entrypoint

func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) { var _ func(altSvc string) = x.AnnounceHTTP3 }
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func(client net_netip.AddrPort, called net_netip.AddrPort, began time.Time) = x.DroppedHTTP3
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func(client net_netip.AddrPort, called net_netip.AddrPort, began time.Time, err error) = x.FailedHTTP3Handshake
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func(serverName []byte) (h github_com_weirlb_weir_l7_exchange.TLSEntrypoint, ok bool) = x.HandlerFor
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func(serverName string, called net_netip.Addr) (security *github_com_weirlb_weir_l7_exchange.HostTLS, ok bool) = x.HostTLS
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func() (sum github_com_weirlb_weir_upstream.Latencies) = x.Latencies
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) { var _ = x.MemoryBudget }
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) { var _ func() string = x.Name }
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func(local net_netip.AddrPort, security *github_com_weirlb_weir_l7_exchange.HostTLS, state crypto_tls.ConnectionState) *github_com_weirlb_weir_l7_exchange.HTTP3Conn = x.OpenHTTP3
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) { var _ func() = x.Records }
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) { var _ = x.RefusedHTTP3 }
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func(changed func(serverName string) bool) = x.Renew
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) { var _ func() = x.Retire }
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func(limit time.Duration, closeIdle bool) (took time.Duration) = x.RetireOver
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func(bounds []float64) github_com_weirlb_weir_l7_exchange.Series = x.Series
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) { var _ = x.Serve }
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func() github_com_weirlb_weir_l7_exchange.SessionStats = x.SessionStats
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func(set github_com_weirlb_weir_l7_exchange.EntrypointSettings) = x.Set
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) { var _ func(name string) = x.SetName }
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func() github_com_weirlb_weir_l7_exchange.EntrypointSettings = x.Settings
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func() github_com_weirlb_weir_l7_exchange.Stats = x.Stats
}
func _(x *github_com_weirlb_weir_l7_exchange.Entrypoint) {
	var _ func() (h github_com_weirlb_weir_l7_exchange.TLSEntrypoint, ok bool) = x.Unnamed
}

type _ = github_com_weirlb_weir_l7_exchange.EntrypointOptions

func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ github_com_weirlb_weir_l7_http1.Limits = x.Limits
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ github_com_weirlb_weir_l7_http1.Underscores = x.Underscores
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ bool = x.TargetHost }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ github_com_weirlb_weir_l7_route.Normalizer = x.Paths
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ bool = x.KeepPaths }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ int = x.MaxStreams }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ int = x.ResetRate }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ int = x.FrameRate }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ int = x.MaxWindow }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ time.Duration = x.HandshakeTimeout
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ time.Duration = x.ReadTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ time.Duration = x.SendTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ time.Duration = x.WriteTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ time.Duration = x.KeepAliveTimeout
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ time.Duration = x.AnswerTimeout
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ int = x.KeepAliveRequests }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ time.Duration = x.KeepAliveTime
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ time.Duration = x.MaxAge }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ []net_netip.Prefix = x.Trusted }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ bool = x.KeepForwardedFor }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ bool = x.NoForwarded }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) { var _ bool = x.RawPaths }
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ time.Duration = x.ReadHeaderTimeout
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ github_com_weirlb_weir_l7_exchange.Observability = x.Observability
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ *github_com_weirlb_weir_l7_exchange.SeriesOptions = x.Series
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointOptions) {
	var _ func() time.Duration = x.ReaderTimeout
}

type _ = github_com_weirlb_weir_l7_exchange.EntrypointSettings

func _(x *github_com_weirlb_weir_l7_exchange.EntrypointSettings) {
	var _ github_com_weirlb_weir_l7_exchange.FrontOptions = x.FrontOptions
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointSettings) {
	var _ *github_com_weirlb_weir_l7_exchange.Table = x.Table
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointSettings) {
	var _ *github_com_weirlb_weir_sni.Table[*github_com_weirlb_weir_l7_exchange.HostTLS] = x.Security
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointSettings) {
	var _ func(host []byte) bool = x.Elsewhere
}
func _(x *github_com_weirlb_weir_l7_exchange.EntrypointSettings) {
	var _ func() time.Duration = x.ReaderTimeout
}

var _ = &github_com_weirlb_weir_l7_exchange.ErrBusy
var _ = &github_com_weirlb_weir_l7_exchange.ErrCookie
var _ = &github_com_weirlb_weir_l7_exchange.ErrLongBody
var _ = &github_com_weirlb_weir_l7_exchange.ErrStickyKey

type _ = github_com_weirlb_weir_l7_exchange.Errors

func _(x *github_com_weirlb_weir_l7_exchange.Errors) {
	var _ github_com_weirlb_weir_l7_exchange.Statuses = x.Statuses
}
func _(x *github_com_weirlb_weir_l7_exchange.Errors) { var _ int64 = x.MaxBody }

type _ = github_com_weirlb_weir_l7_exchange.Exchange

func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(status int, edit func(*github_com_weirlb_weir_l7_head.Head), body string) = x.Answer
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() int = x.Attempts }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() []byte = x.Body }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func() (n int64, known bool) = x.BodyLength
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(limit int64) github_com_weirlb_weir_l7_exchange.Action = x.BufferBody
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(mem int64, max int64) = x.BufferResponse
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() net_netip.AddrPort = x.Client }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() string = x.ClientScheme }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() = x.Continue }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(word string, status int, edit func(*github_com_weirlb_weir_l7_head.Head), body string) = x.Deny
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(s github_com_weirlb_weir_l7_exchange.Subrequest, status int, err error) = x.EndSubrequest
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ = x.Enter }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() = x.EnterWebCall }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ = x.Expired }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(f github_com_weirlb_weir_l7_exchange.Filter) bool = x.Filter
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() bool = x.FromServer }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(work func(), then func()) error = x.Go
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(h *github_com_weirlb_weir_l7_exchange.BlockingPool, work func(), then func()) error = x.GoIn
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func() *github_com_weirlb_weir_l7_head.Head = x.Head
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(m *github_com_weirlb_weir_l7_exchange.Middleware, value any) = x.Keep
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(limit int64) = x.KeepBody }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(m *github_com_weirlb_weir_l7_exchange.Middleware) any = x.Kept
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(now time.Time) time.Duration = x.Latency
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(d time.Duration) = x.LimitAttempts }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(limit int64) bool = x.LimitBody }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(d time.Duration) = x.LimitTime }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() *log_slog.Logger = x.Log }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() int = x.Loop }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() bool = x.MayHaveActed }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() time.Time = x.Now }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() []byte = x.Preview }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(limit int64) (github_com_weirlb_weir_l7_exchange.Action, error) = x.ReadBody
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(n int64) (github_com_weirlb_weir_l7_exchange.Action, error) = x.ReadBodyPrefix
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ = x.Reject }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ = x.RejectWith }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(content []byte) = x.ReplaceBody }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(maxBody int64) bool = x.Replayable }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() string = x.RequestID }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() string = x.RequestedURL }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func() *github_com_weirlb_weir_l7_head.Head = x.ResponseHead
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(status int, wait time.Duration) bool = x.Retry
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() time.Time = x.Routed }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() string = x.Scheme }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() []byte = x.Scratch }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() bool = x.Secure }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(status int, shown int, v *github_com_weirlb_weir_l7_exchange.Service, edit func(*github_com_weirlb_weir_l7_head.Head) error) = x.ServePage
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() string = x.ServerName }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(err error) = x.SetCause }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(word string) = x.SetDetail }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(before string, path []byte) github_com_weirlb_weir_l7_exchange.Action = x.SetPath
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(name string) = x.SetRefusedUser }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(id string) = x.SetRequestID }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(name string) = x.SetUser }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(m *github_com_weirlb_weir_l7_exchange.Middleware, value any) = x.SetValue
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() = x.SniffContentType }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(by *github_com_weirlb_weir_l7_exchange.Middleware, q *net_http.Request) github_com_weirlb_weir_l7_exchange.Subrequest = x.Subrequest
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func() (state crypto_tls.ConnectionState, ok bool) = x.TLS
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() []byte = x.TakeTrailers }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(proxy net_netip.Addr) bool = x.Trusts
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func(status int) bool = x.Unserved }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ func() string = x.User }
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) {
	var _ func(m *github_com_weirlb_weir_l7_exchange.Middleware) any = x.Value
}
func _(x *github_com_weirlb_weir_l7_exchange.Exchange) { var _ = x.Variables }
func _() {
	var _ func(r *net_http.Request, status int, cause error) = github_com_weirlb_weir_l7_exchange.Fail
}

type _ = github_com_weirlb_weir_l7_exchange.Failover

func _(x *github_com_weirlb_weir_l7_exchange.Failover) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Main
}
func _(x *github_com_weirlb_weir_l7_exchange.Failover) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Fallback
}
func _(x *github_com_weirlb_weir_l7_exchange.Failover) {
	var _ *github_com_weirlb_weir_l7_exchange.Errors = x.Errors
}

type _ = github_com_weirlb_weir_l7_exchange.Filter
type _ = github_com_weirlb_weir_l7_exchange.FrontOptions

func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) {
	var _ github_com_weirlb_weir_l7_http1.Limits = x.Limits
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) {
	var _ github_com_weirlb_weir_l7_http1.Underscores = x.Underscores
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ bool = x.TargetHost }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) {
	var _ github_com_weirlb_weir_l7_route.Normalizer = x.Paths
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ bool = x.KeepPaths }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ int = x.MaxStreams }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ int = x.ResetRate }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ int = x.FrameRate }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ int = x.MaxWindow }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.HandshakeTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.ReadTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.SendTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.WriteTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.KeepAliveTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.AnswerTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ int = x.KeepAliveRequests }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.KeepAliveTime }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.MaxAge }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ []net_netip.Prefix = x.Trusted }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ bool = x.KeepForwardedFor }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ bool = x.NoForwarded }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ bool = x.RawPaths }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) { var _ time.Duration = x.ReadHeaderTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) {
	var _ github_com_weirlb_weir_l7_exchange.Observability = x.Observability
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) {
	var _ *github_com_weirlb_weir_l7_exchange.SeriesOptions = x.Series
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) {
	var _ func() time.Duration = x.ReaderTimeout
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontOptions) *github_com_weirlb_weir_l7_exchange.EntrypointOptions {
	return x
}

type _ = github_com_weirlb_weir_l7_exchange.FrontSettings

func _(x *github_com_weirlb_weir_l7_exchange.FrontSettings) {
	var _ github_com_weirlb_weir_l7_exchange.FrontOptions = x.FrontOptions
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontSettings) {
	var _ *github_com_weirlb_weir_l7_exchange.Table = x.Table
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontSettings) {
	var _ *github_com_weirlb_weir_sni.Table[*github_com_weirlb_weir_l7_exchange.HostTLS] = x.Security
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontSettings) {
	var _ func(host []byte) bool = x.Elsewhere
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontSettings) {
	var _ func() time.Duration = x.ReaderTimeout
}
func _(x *github_com_weirlb_weir_l7_exchange.FrontSettings) *github_com_weirlb_weir_l7_exchange.EntrypointSettings {
	return x
}

type _ = github_com_weirlb_weir_l7_exchange.HTTP2

func _(x *github_com_weirlb_weir_l7_exchange.HTTP2) *github_com_weirlb_weir_l7_exchange.HTTP2 {
	return x
}

type _ = github_com_weirlb_weir_l7_exchange.HTTP3Conn

func _(x *github_com_weirlb_weir_l7_exchange.HTTP3Conn) { var _ func() = x.Close }
func _(x *github_com_weirlb_weir_l7_exchange.HTTP3Conn) {
	var _ func(remote net_netip.AddrPort, why error, peer github_com_weirlb_weir_l7_exchange.HTTP3Peer) (github_com_weirlb_weir_l7_exchange.HTTP3Stream, error) = x.Refuse
}
func _(x *github_com_weirlb_weir_l7_exchange.HTTP3Conn) {
	var _ func(remote net_netip.AddrPort, head []byte, connects bool, early bool, peer github_com_weirlb_weir_l7_exchange.HTTP3Peer) (s github_com_weirlb_weir_l7_exchange.HTTP3Stream, err error) = x.Serve
}

type _ = github_com_weirlb_weir_l7_exchange.HTTP3Peer

func _(x github_com_weirlb_weir_l7_exchange.HTTP3Peer) { var _ func(broken bool) = x.Closed }
func _(x github_com_weirlb_weir_l7_exchange.HTTP3Peer) { var _ func(n int) = x.Consumed }
func _(x github_com_weirlb_weir_l7_exchange.HTTP3Peer) { var _ func(trailers []byte) = x.Finish }
func _(x github_com_weirlb_weir_l7_exchange.HTTP3Peer) { var _ func() = x.Flush }
func _(x github_com_weirlb_weir_l7_exchange.HTTP3Peer) {
	var _ func(h *github_com_weirlb_weir_l7_head.Head, bodiless bool) = x.Respond
}
func _(x github_com_weirlb_weir_l7_exchange.HTTP3Peer) { var _ func() int = x.Unsent }
func _(x github_com_weirlb_weir_l7_exchange.HTTP3Peer) { var _ func(p []byte) int = x.Write }
func _(x interface {
	Closed(broken bool)
	Consumed(n int)
	Finish(trailers []byte)
	Flush()
	Respond(h *github_com_weirlb_weir_l7_head.Head, bodiless bool)
	Unsent() int
	Write(p []byte) int
}) {
	var _ github_com_weirlb_weir_l7_exchange.HTTP3Peer = x
}
func _(x *github_com_weirlb_weir_l7_exchange.HTTP3Peer) *github_com_weirlb_weir_l7_exchange.HTTP3Peer {
	return x
}

type _ = github_com_weirlb_weir_l7_exchange.HTTP3Stream

func _(x *github_com_weirlb_weir_l7_exchange.HTTP3Stream) { var _ func(p []byte, end bool) = x.Content }
func _(x *github_com_weirlb_weir_l7_exchange.HTTP3Stream) { var _ func() = x.Drop }
func _(x *github_com_weirlb_weir_l7_exchange.HTTP3Stream) { var _ func() = x.Lost }
func _(x *github_com_weirlb_weir_l7_exchange.HTTP3Stream) { var _ func() = x.Resume }
func _(x *github_com_weirlb_weir_l7_exchange.HTTP3Stream) { var _ func(lines []byte) = x.Trailers }
func _()                                                  { var _ = github_com_weirlb_weir_l7_exchange.HandlerBudget }
func _() {
	var _ func(x *github_com_weirlb_weir_l7_exchange.Exchange) bool = github_com_weirlb_weir_l7_exchange.HasRawPath
}

type _ = github_com_weirlb_weir_l7_exchange.HighestRandomWeight

func _() {
	var _ func(h *github_com_weirlb_weir_l7_head.Head) []byte = github_com_weirlb_weir_l7_exchange.HostHeader
}

type _ = github_com_weirlb_weir_l7_exchange.HostTLS

func _(x *github_com_weirlb_weir_l7_exchange.HostTLS) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7_exchange.HostTLS) { var _ *crypto_tls.Config = x.Config }
func _()                                              { var _ func(method []byte) bool = github_com_weirlb_weir_l7_exchange.Idempotent }
func _()                                              { var _ func(media []byte) bool = github_com_weirlb_weir_l7_exchange.IsStreamType }

type _ = github_com_weirlb_weir_l7_exchange.Lasting

func _(x *github_com_weirlb_weir_l7_exchange.Lasting) {
	var _ map[*github_com_weirlb_weir_upstream.Backend]bool = x.Backends
}
func _(x *github_com_weirlb_weir_l7_exchange.Lasting) {
	var _ *github_com_weirlb_weir_l7_exchange.Entrypoint = x.Entrypoint
}
func _(x *github_com_weirlb_weir_l7_exchange.Lasting) { var _ = x.Reason }
func _(x *github_com_weirlb_weir_l7_exchange.Lasting) { var _ time.Time = x.From }
func _(x *github_com_weirlb_weir_l7_exchange.Lasting) { var _ time.Time = x.Until }
func _(x *github_com_weirlb_weir_l7_exchange.Lasting) {
	var _ *github_com_weirlb_weir_upstream.Rebalance = x.Rebalance
}
func _(x *github_com_weirlb_weir_l7_exchange.Lasting) {
	var _ func(*github_com_weirlb_weir_upstream.Backend) bool = x.Spared
}

type _ = github_com_weirlb_weir_l7_exchange.LoadBalancer

func _(x *github_com_weirlb_weir_l7_exchange.LoadBalancer) {
	var _ *github_com_weirlb_weir_upstream.Pool = x.Pool
}
func _(x *github_com_weirlb_weir_l7_exchange.LoadBalancer) {
	var _ *github_com_weirlb_weir_l7_exchange.Transport = x.Transport
}
func _(x *github_com_weirlb_weir_l7_exchange.LoadBalancer) {
	var _ *github_com_weirlb_weir_l7_exchange.Sticky = x.Sticky
}
func _(x *github_com_weirlb_weir_l7_exchange.LoadBalancer) { var _ bool = x.RewriteHost }
func _(x *github_com_weirlb_weir_l7_exchange.LoadBalancer) { var _ bool = x.CountErrors }
func _(x *github_com_weirlb_weir_l7_exchange.LoadBalancer) {
	var _ map[net_netip.AddrPort]string = x.BasePaths
}
func _(x *github_com_weirlb_weir_l7_exchange.LoadBalancer) {
	var _ func(*github_com_weirlb_weir_l7_exchange.Exchange) []byte = x.HashBy
}
func _(x *github_com_weirlb_weir_l7_exchange.LoadBalancer) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.LoadBalancer) { var _ time.Duration = x.PinnedTimeout }
func _() {
	var _ func(h *github_com_weirlb_weir_l7_head.Head) bool = github_com_weirlb_weir_l7_exchange.LogsInConnection
}
func _() { var _ = github_com_weirlb_weir_l7_exchange.MemoryBudget }

type _ = github_com_weirlb_weir_l7_exchange.Middleware

func _(x *github_com_weirlb_weir_l7_exchange.Middleware) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7_exchange.Middleware) {
	var _ func(router string) *github_com_weirlb_weir_l7_exchange.Middleware = x.ForRouter
}
func _(x *github_com_weirlb_weir_l7_exchange.Middleware) {
	var _ func(*github_com_weirlb_weir_l7_exchange.Exchange) github_com_weirlb_weir_l7_exchange.Action = x.Request
}
func _(x *github_com_weirlb_weir_l7_exchange.Middleware) {
	var _ func(*github_com_weirlb_weir_l7_exchange.Exchange) = x.Response
}
func _(x *github_com_weirlb_weir_l7_exchange.Middleware) {
	var _ func(x *github_com_weirlb_weir_l7_exchange.Exchange, status int) bool = x.Outcome
}
func _(x *github_com_weirlb_weir_l7_exchange.Middleware) {
	var _ *github_com_weirlb_weir_l7_exchange.Compression = x.Compression
}
func _(x *github_com_weirlb_weir_l7_exchange.Middleware) {
	var _ func(*github_com_weirlb_weir_l7_head.Head) = x.DropIdentity
}
func _(x *github_com_weirlb_weir_l7_exchange.Middleware) { var _ bool = x.ReroutePoint }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.MinStickyKey)-(16)]

type _ = github_com_weirlb_weir_l7_exchange.Mirror

func _(x *github_com_weirlb_weir_l7_exchange.Mirror) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Main
}
func _(x *github_com_weirlb_weir_l7_exchange.Mirror) {
	var _ []github_com_weirlb_weir_l7_exchange.MirrorTarget = x.Mirrors
}
func _(x *github_com_weirlb_weir_l7_exchange.Mirror) { var _ bool = x.Body }
func _(x *github_com_weirlb_weir_l7_exchange.Mirror) { var _ int64 = x.MaxBody }

type _ = github_com_weirlb_weir_l7_exchange.MirrorTarget

func _(x *github_com_weirlb_weir_l7_exchange.MirrorTarget) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Service
}
func _(x *github_com_weirlb_weir_l7_exchange.MirrorTarget) { var _ int = x.Percent }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.More)-(0)]

func _() { var _ = github_com_weirlb_weir_l7_exchange.MoveConns }
func _() {
	var _ func(n int, most int) *github_com_weirlb_weir_l7_exchange.BlockingPool = github_com_weirlb_weir_l7_exchange.NewBlockingPool
}
func _() {
	var _ func(loops int) *github_com_weirlb_weir_l7_exchange.Compression = github_com_weirlb_weir_l7_exchange.NewCompression
}
func _() {
	var _ func(children []github_com_weirlb_weir_l7_exchange.Child) *github_com_weirlb_weir_l7_exchange.HighestRandomWeight = github_com_weirlb_weir_l7_exchange.NewHighestRandomWeight
}
func _() {
	var _ func(r github_com_weirlb_weir_l7_exchange.Reply) *github_com_weirlb_weir_l7_exchange.LoadBalancer = github_com_weirlb_weir_l7_exchange.NewReply
}
func _() {
	var _ func(o github_com_weirlb_weir_l7_exchange.Options) *github_com_weirlb_weir_l7_exchange.Server = github_com_weirlb_weir_l7_exchange.NewServer
}
func _() {
	var _ func(o github_com_weirlb_weir_l7_exchange.TracingOptions) *github_com_weirlb_weir_l7_exchange.Tracing = github_com_weirlb_weir_l7_exchange.NewTracing
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.Next)-(0)]

func _() { var _ func() net_http.Handler = github_com_weirlb_weir_l7_exchange.NextHandler }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.NoHTTP2)-(0)]

type _ = github_com_weirlb_weir_l7_exchange.Observability

func _(x *github_com_weirlb_weir_l7_exchange.Observability) {
	var _ github_com_weirlb_weir_l7_exchange.Switch = x.AccessLog
}
func _(x *github_com_weirlb_weir_l7_exchange.Observability) {
	var _ github_com_weirlb_weir_l7_exchange.Switch = x.Series
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.Off)-(-1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.OfferHTTP2)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.On)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.OnlyHTTP2)-(2)]

type _ = github_com_weirlb_weir_l7_exchange.Options

func _(x *github_com_weirlb_weir_l7_exchange.Options) { var _ = x.Loops }
func _(x *github_com_weirlb_weir_l7_exchange.Options) { var _ string = x.Hostname }
func _(x *github_com_weirlb_weir_l7_exchange.Options) { var _ = x.AccessLog }
func _(x *github_com_weirlb_weir_l7_exchange.Options) { var _ = x.Spans }
func _(x *github_com_weirlb_weir_l7_exchange.Options) { var _ int = x.MaxLinks }
func _(x *github_com_weirlb_weir_l7_exchange.Options) { var _ func() int64 = x.Others }
func _(x *github_com_weirlb_weir_l7_exchange.Options) { var _ *log_slog.Logger = x.Log }
func _(x *github_com_weirlb_weir_l7_exchange.Options) {
	var _ func(host []byte, path []byte) (answer string, ok bool) = x.Challenge
}
func _(x *github_com_weirlb_weir_l7_exchange.Options) {
	var _ func(net_netip.AddrPort) bool = x.IsEntrypoint
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.Pause)-(1)]

type _ = github_com_weirlb_weir_l7_exchange.PlainCookie

func _(x *github_com_weirlb_weir_l7_exchange.PlainCookie) { var _ map[string]string = x.Values }
func _(x *github_com_weirlb_weir_l7_exchange.PlainCookie) { var _ bool = x.Indirect }
func _(x *github_com_weirlb_weir_l7_exchange.PlainCookie) { var _ bool = x.Prefix }
func _(x *github_com_weirlb_weir_l7_exchange.PlainCookie) { var _ bool = x.Private }
func _() {
	var _ func(x *github_com_weirlb_weir_l7_exchange.Exchange) (forwardedFor []byte, realIP []byte) = github_com_weirlb_weir_l7_exchange.ProxyClaims
}

type _ = github_com_weirlb_weir_l7_exchange.RecentRequest

func _(x *github_com_weirlb_weir_l7_exchange.RecentRequest) { var _ string = x.Entrypoint }
func _(x *github_com_weirlb_weir_l7_exchange.RecentRequest) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_l7_exchange.RecentRequest) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_l7_exchange.RecentRequest) { var _ string = x.Target }
func _(x *github_com_weirlb_weir_l7_exchange.RecentRequest) { var _ bool = x.TLS }
func _(x *github_com_weirlb_weir_l7_exchange.RecentRequest) { var _ net_netip.Addr = x.Client }
func _(x *github_com_weirlb_weir_l7_exchange.RecentRequest) { var _ time.Time = x.At }
func _(x *github_com_weirlb_weir_l7_exchange.RecentRequest) { var _ int = x.Count }
func _()                                                    { var _ func(n int) time.Duration = github_com_weirlb_weir_l7_exchange.RenewalPace }

type _ = github_com_weirlb_weir_l7_exchange.Reply

func _(x *github_com_weirlb_weir_l7_exchange.Reply) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_l7_exchange.Reply) { var _ string = x.ContentType }
func _(x *github_com_weirlb_weir_l7_exchange.Reply) { var _ string = x.Body }
func _(x *github_com_weirlb_weir_l7_exchange.Reply) { var _ int = x.TerminatingStatus }

type _ = github_com_weirlb_weir_l7_exchange.RequestSeries

func _(x *github_com_weirlb_weir_l7_exchange.RequestSeries) { var _ int = x.Code }
func _(x *github_com_weirlb_weir_l7_exchange.RequestSeries) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_l7_exchange.RequestSeries) { var _ string = x.Protocol }
func _(x *github_com_weirlb_weir_l7_exchange.RequestSeries) { var _ []uint64 = x.Buckets }
func _(x *github_com_weirlb_weir_l7_exchange.RequestSeries) { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_l7_exchange.RequestSeries) { var _ int64 = x.In }
func _(x *github_com_weirlb_weir_l7_exchange.RequestSeries) { var _ int64 = x.Out }
func _() {
	var _ func(x *github_com_weirlb_weir_l7_exchange.Exchange) github_com_weirlb_weir_l7_exchange.Action = github_com_weirlb_weir_l7_exchange.Reroute
}

type _ = github_com_weirlb_weir_l7_exchange.Router

func _(x *github_com_weirlb_weir_l7_exchange.Router) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7_exchange.Router) { var _ string = x.Rule }
func _(x *github_com_weirlb_weir_l7_exchange.Router) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Service
}
func _(x *github_com_weirlb_weir_l7_exchange.Router) {
	var _ []*github_com_weirlb_weir_l7_exchange.Middleware = x.Middlewares
}
func _(x *github_com_weirlb_weir_l7_exchange.Router) {
	var _ *github_com_weirlb_weir_l7_exchange.Table = x.Below
}
func _(x *github_com_weirlb_weir_l7_exchange.Router) { var _ *crypto_tls.Config = x.Demands }
func _(x *github_com_weirlb_weir_l7_exchange.Router) {
	var _ *github_com_weirlb_weir_l7_exchange.Counters = x.Counters
}
func _(x *github_com_weirlb_weir_l7_exchange.Router) { var _ bool = x.IgnoresPath }
func _(x *github_com_weirlb_weir_l7_exchange.Router) { var _ uint64 = x.Access }
func _(x *github_com_weirlb_weir_l7_exchange.Router) {
	var _ github_com_weirlb_weir_l7_exchange.Observability = x.Observability
}

type _ = github_com_weirlb_weir_l7_exchange.Series

func _(x *github_com_weirlb_weir_l7_exchange.Series) {
	var _ []github_com_weirlb_weir_l7_exchange.RequestSeries = x.Requests
}
func _(x *github_com_weirlb_weir_l7_exchange.Series) {
	var _ []github_com_weirlb_weir_l7_exchange.TLSSeries = x.TLS
}
func _(x *github_com_weirlb_weir_l7_exchange.Series) { var _ int64 = x.Retries }

type _ = github_com_weirlb_weir_l7_exchange.SeriesOptions

func _(x *github_com_weirlb_weir_l7_exchange.SeriesOptions) { var _ bool = x.Entrypoints }
func _(x *github_com_weirlb_weir_l7_exchange.SeriesOptions) { var _ bool = x.Routers }
func _(x *github_com_weirlb_weir_l7_exchange.SeriesOptions) { var _ bool = x.Services }
func _(x *github_com_weirlb_weir_l7_exchange.SeriesOptions) { var _ bool = x.Internals }
func _(x *github_com_weirlb_weir_l7_exchange.SeriesOptions) { var _ []float64 = x.Bounds }

type _ = github_com_weirlb_weir_l7_exchange.Server

func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) github_com_weirlb_weir_l7_exchange.Stats = x.BackendStats
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ = x.BusyClients }
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ = x.CloseBackend }
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(backends map[*github_com_weirlb_weir_upstream.Backend]bool) = x.CloseIdle
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func(d time.Duration) = x.CloseIdleFor }
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ = x.CloseRequests }
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func() = x.Drain }
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(which github_com_weirlb_weir_l7_exchange.Lasting) (stop func()) = x.EndLasting
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ = x.EndRequests }
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func(patience time.Duration) = x.Flush }
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) int64 = x.Idle
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) = x.LeaveSilent
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func() int64 = x.Links }
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func() *log_slog.Logger = x.Log }
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func() int = x.Loops }
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func() *github_com_weirlb_weir_l7_exchange.Counters = x.NewCounters
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(name string, set github_com_weirlb_weir_l7_exchange.EntrypointSettings) *github_com_weirlb_weir_l7_exchange.Entrypoint = x.NewEntrypoint
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(name string, set github_com_weirlb_weir_l7_exchange.EntrypointSettings) *github_com_weirlb_weir_l7_exchange.Entrypoint = x.NewFront
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(name string, t github_com_weirlb_weir_l7_exchange.Target) *github_com_weirlb_weir_l7_exchange.Service = x.NewService
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(service string, key []byte, c github_com_weirlb_weir_l7_exchange.Cookie) (*github_com_weirlb_weir_l7_exchange.Sticky, error) = x.NewSticky
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(children []github_com_weirlb_weir_l7_exchange.Child, sticky *github_com_weirlb_weir_l7_exchange.Sticky) *github_com_weirlb_weir_l7_exchange.Weighted = x.NewWeighted
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func() int64 = x.Panics }
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(since time.Time) []github_com_weirlb_weir_l7_exchange.RecentRequest = x.RecentRequests
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ = x.Requests }
func _(x *github_com_weirlb_weir_l7_exchange.Server) {
	var _ func(t *github_com_weirlb_weir_l7_exchange.Tracing) = x.SetTracing
}
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func() = x.SpillBodies }
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ = x.Stalled }
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func() = x.Terminate }
func _(x *github_com_weirlb_weir_l7_exchange.Server) { var _ func() int64 = x.UpstreamConns }

type _ = github_com_weirlb_weir_l7_exchange.Service

func _(x *github_com_weirlb_weir_l7_exchange.Service) { var _ func() string = x.Name }
func _(x *github_com_weirlb_weir_l7_exchange.Service) {
	var _ func(bounds []float64) github_com_weirlb_weir_l7_exchange.Series = x.Series
}
func _(x *github_com_weirlb_weir_l7_exchange.Service) {
	var _ func(t github_com_weirlb_weir_l7_exchange.Target) = x.Set
}
func _(x *github_com_weirlb_weir_l7_exchange.Service) { var _ func(name string) = x.SetName }
func _(x *github_com_weirlb_weir_l7_exchange.Service) {
	var _ func() github_com_weirlb_weir_l7_exchange.Stats = x.Stats
}

type _ = github_com_weirlb_weir_l7_exchange.SessionStats

func _(x *github_com_weirlb_weir_l7_exchange.SessionStats) { var _ int64 = x.Begun }
func _(x *github_com_weirlb_weir_l7_exchange.SessionStats) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_l7_exchange.SessionStats) { var _ int64 = x.Streams }
func _(x *github_com_weirlb_weir_l7_exchange.SessionStats) { var _ int64 = x.ActiveStreams }
func _(x *github_com_weirlb_weir_l7_exchange.SessionStats) { var _ map[string]int64 = x.Endings }
func _(x *github_com_weirlb_weir_l7_exchange.SessionStats) { var _ map[string]int64 = x.GoAways }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.SkipBusy)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.SkipClient)-(5)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.SkipEncoded)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.SkipNoTransform)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.SkipPart)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.SkipShort)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.SkipType)-(1)]

type _ = github_com_weirlb_weir_l7_exchange.Stats

func _(x *github_com_weirlb_weir_l7_exchange.Stats) { var _ [6]int64 = x.Requests }
func _(x *github_com_weirlb_weir_l7_exchange.Stats) { var _ [16]int64 = x.Buckets }
func _(x *github_com_weirlb_weir_l7_exchange.Stats) { var _ time.Duration = x.Duration }
func _(x *github_com_weirlb_weir_l7_exchange.Stats) { var _ int64 = x.In }
func _(x *github_com_weirlb_weir_l7_exchange.Stats) { var _ int64 = x.Out }
func _(x *github_com_weirlb_weir_l7_exchange.Stats) { var _ int64 = x.Retries }
func _(x *github_com_weirlb_weir_l7_exchange.Stats) { var _ int64 = x.Idle }
func _(x *github_com_weirlb_weir_l7_exchange.Stats) { var _ int64 = x.Dropped }
func _(x *github_com_weirlb_weir_l7_exchange.Stats) { var _ map[string]int64 = x.Calls }

type _ = github_com_weirlb_weir_l7_exchange.Statuses

func _(x *github_com_weirlb_weir_l7_exchange.Statuses) { var _ func(first int, last int) = x.Add }
func _(x *github_com_weirlb_weir_l7_exchange.Statuses) { var _ func(code int) bool = x.Has }

type _ = github_com_weirlb_weir_l7_exchange.Step
type _ = github_com_weirlb_weir_l7_exchange.Sticky
type _ = github_com_weirlb_weir_l7_exchange.Subrequest
type _ = github_com_weirlb_weir_l7_exchange.Successor

func _(x *github_com_weirlb_weir_l7_exchange.Successor) {
	var _ *github_com_weirlb_weir_l7_exchange.Entrypoint = x.Entrypoint
}
func _(x *github_com_weirlb_weir_l7_exchange.Successor) {
	var _ map[uint64][]*github_com_weirlb_weir_upstream.Pool = x.Pools
}
func _(x *github_com_weirlb_weir_l7_exchange.Successor) {
	var _ func(old *github_com_weirlb_weir_upstream.Backend, pools []*github_com_weirlb_weir_upstream.Pool) (*github_com_weirlb_weir_upstream.Pool, *github_com_weirlb_weir_upstream.Backend) = x.Find
}

type _ = github_com_weirlb_weir_l7_exchange.Switch
type _ = github_com_weirlb_weir_l7_exchange.TLSEntrypoint

func _(x *github_com_weirlb_weir_l7_exchange.TLSEntrypoint) { var _ func() = x.Records }
func _(x *github_com_weirlb_weir_l7_exchange.TLSEntrypoint) { var _ = x.Serve }

type _ = github_com_weirlb_weir_l7_exchange.TLSSeries

func _(x *github_com_weirlb_weir_l7_exchange.TLSSeries) { var _ uint16 = x.Version }
func _(x *github_com_weirlb_weir_l7_exchange.TLSSeries) { var _ uint16 = x.Cipher }
func _(x *github_com_weirlb_weir_l7_exchange.TLSSeries) { var _ uint64 = x.Requests }

type _ = github_com_weirlb_weir_l7_exchange.Table

func _(x *github_com_weirlb_weir_l7_exchange.Table) {
	var _ func(req *github_com_weirlb_weir_l7_route.Request) github_com_weirlb_weir_l7_route.Explanation[*github_com_weirlb_weir_l7_exchange.Router] = x.Explain
}
func _(x *github_com_weirlb_weir_l7_exchange.Table) { var _ func(name []byte) bool = x.HasTLSHost }
func _(x *github_com_weirlb_weir_l7_exchange.Table) {
	var _ func(req *github_com_weirlb_weir_l7_route.Request) (r *github_com_weirlb_weir_l7_route.Route[*github_com_weirlb_weir_l7_exchange.Router], ok bool) = x.Match
}
func _(x *github_com_weirlb_weir_l7_exchange.Table) {
	var _ func(names []string, routes []*github_com_weirlb_weir_l7_route.Route[*github_com_weirlb_weir_l7_exchange.Router]) (*github_com_weirlb_weir_l7_route.Table[*github_com_weirlb_weir_l7_exchange.Router], error) = x.Replace
}
func _(x *github_com_weirlb_weir_l7_exchange.Table) *github_com_weirlb_weir_l7_route.Table[*github_com_weirlb_weir_l7_exchange.Router] {
	return x
}

type _ = github_com_weirlb_weir_l7_exchange.Target
type _ = github_com_weirlb_weir_l7_exchange.Tracing
type _ = github_com_weirlb_weir_l7_exchange.TracingOptions

func _(x *github_com_weirlb_weir_l7_exchange.TracingOptions) { var _ float64 = x.Rate }
func _(x *github_com_weirlb_weir_l7_exchange.TracingOptions) { var _ []string = x.SafeQuery }
func _(x *github_com_weirlb_weir_l7_exchange.TracingOptions) { var _ []string = x.RequestHeaders }
func _(x *github_com_weirlb_weir_l7_exchange.TracingOptions) { var _ []string = x.ResponseHeaders }

type _ = github_com_weirlb_weir_l7_exchange.Transport

func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ *crypto_tls.Config = x.TLS }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ int = x.MaxIdle }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ time.Duration = x.IdleTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ int = x.MaxRequests }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ time.Duration = x.ResponseTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) {
	var _ github_com_weirlb_weir_l7_http1.Limits = x.ResponseLimits
}
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ int = x.MaxInterim }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) {
	var _ github_com_weirlb_weir_l7_exchange.HTTP2 = x.HTTP2
}
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ time.Duration = x.PingAfter }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ time.Duration = x.PingTimeout }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ int = x.MaxWindow }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ int = x.FrameRate }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) {
	var _ func(dst []byte, source net_netip.AddrPort, destination net_netip.AddrPort) []byte = x.Greeting
}
func _(x *github_com_weirlb_weir_l7_exchange.Transport) {
	var _ func(greeting []byte, client crypto_tls.ConnectionState) []byte = x.GreetingTLS
}
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ net_netip.Addr = x.Source }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) { var _ func() string = x.Scheme }
func _(x *github_com_weirlb_weir_l7_exchange.Transport) *github_com_weirlb_weir_l7_exchange.Transport {
	return x
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_exchange.Wait)-(2)]

type _ = github_com_weirlb_weir_l7_exchange.Weighted

func _(x *github_com_weirlb_weir_l7_exchange.Weighted) { var _ bool = x.KeepShares }
func _() {
	var _ func(name string, h net_http.Handler) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_exchange.Wrap
}
func _() {
	var _ func(dst []byte, section []byte) []byte = github_com_weirlb_weir_l7_grpcweb.AppendTrailers
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_grpcweb.Binary)-(1)]

func _() { var _ func(src []byte) ([]byte, error) = github_com_weirlb_weir_l7_grpcweb.Decode }

type _ = github_com_weirlb_weir_l7_grpcweb.Encoder

func _(x *github_com_weirlb_weir_l7_grpcweb.Encoder) {
	var _ func(dst []byte, content []byte) []byte = x.Append
}
func _(x *github_com_weirlb_weir_l7_grpcweb.Encoder) { var _ func(dst []byte) []byte = x.Flush }

var _ = &github_com_weirlb_weir_l7_grpcweb.ErrText

type _ = github_com_weirlb_weir_l7_grpcweb.Kind

func _(x *github_com_weirlb_weir_l7_grpcweb.Kind) {
	var _ func(contentType []byte) (media []byte, ok bool) = x.Response
}
func _() {
	var _ func(contentType []byte) github_com_weirlb_weir_l7_grpcweb.Kind = github_com_weirlb_weir_l7_grpcweb.KindOf
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_grpcweb.None)-(0)]

func _() { var _ func(contentType []byte) []byte = github_com_weirlb_weir_l7_grpcweb.Request }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_grpcweb.Text)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Authorization)-(28)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.CacheControl)-(33)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Chunked)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Connection)-(4)]

func _() { var _ func(list []string, name []byte) bool = github_com_weirlb_weir_l7_head.ContainsFold }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.ContentEncoding)-(32)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.ContentLength)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.ContentType)-(31)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Cookie)-(29)]

func _() {
	var _ func(h *github_com_weirlb_weir_l7_head.Head, name string, do func(value []byte) bool) = github_com_weirlb_weir_l7_head.Cookies
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Date)-(34)]

func _() {
	var _ func(a string, b string) bool = github_com_weirlb_weir_l7_head.EqualFold[string, string]
}

var _ = &github_com_weirlb_weir_l7_head.ErrConnect
var _ = &github_com_weirlb_weir_l7_head.ErrFull
var _ = &github_com_weirlb_weir_l7_head.ErrHost
var _ = &github_com_weirlb_weir_l7_head.ErrHostMismatch
var _ = &github_com_weirlb_weir_l7_head.ErrHostMissing
var _ = &github_com_weirlb_weir_l7_head.ErrHostRepeated
var _ = &github_com_weirlb_weir_l7_head.ErrMethod
var _ = &github_com_weirlb_weir_l7_head.ErrMethodLength
var _ = &github_com_weirlb_weir_l7_head.ErrName
var _ = &github_com_weirlb_weir_l7_head.ErrProtected
var _ = &github_com_weirlb_weir_l7_head.ErrStatus
var _ = &github_com_weirlb_weir_l7_head.ErrTarget
var _ = &github_com_weirlb_weir_l7_head.ErrValue

type _ = github_com_weirlb_weir_l7_head.Error

func _(x *github_com_weirlb_weir_l7_head.Error) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_l7_head.Error) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_l7_head.Error) { var _ func() string = x.Error }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Expect)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Forwarded)-(15)]

type _ = github_com_weirlb_weir_l7_head.Framing

func _(x *github_com_weirlb_weir_l7_head.Framing) {
	var _ github_com_weirlb_weir_l7_head.FramingKind = x.Kind
}
func _(x *github_com_weirlb_weir_l7_head.Framing) { var _ int64 = x.Length }
func _(x *github_com_weirlb_weir_l7_head.Framing) { var _ func() bool = x.HasBody }

type _ = github_com_weirlb_weir_l7_head.FramingKind

func _(x *github_com_weirlb_weir_l7_head.FramingKind) { var _ func() string = x.String }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.HTTP10)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.HTTP11)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.HTTP2)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.HTTP2Settings)-(14)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.HTTP3)-(4)]

func _() { var _ func(b []byte, prefix string) bool = github_com_weirlb_weir_l7_head.HasPrefixFold }

type _ = github_com_weirlb_weir_l7_head.Head

func _(x *github_com_weirlb_weir_l7_head.Head) { var _ bool = x.KeepAlive }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ bool = x.ExpectContinue }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ bool = x.Backslashes }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(name string, value string) error = x.Add }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(name string, value []byte) error = x.AddBytes
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() iter.Seq2[[]byte, []byte] = x.All }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(line github_com_weirlb_weir_l7_head.Span, nameEnd uint32, value github_com_weirlb_weir_l7_head.Span) github_com_weirlb_weir_l7_head.Known = x.Append
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(dst []byte) []byte = x.AppendRequest }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(dst []byte) []byte = x.AppendResponse }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() = x.AskTrailers }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.Asked }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.AskedMethod }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() bool = x.AsksTrailers }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(b []byte) = x.Attach }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() error = x.CheckHost }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() (n int) = x.Count }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(name string) error = x.Delete }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(k github_com_weirlb_weir_l7_head.Known) = x.DeleteReceived
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() = x.Detach }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(k github_com_weirlb_weir_l7_head.Known) = x.Discard
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() = x.DiscardClaims }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() = x.DropNominated }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(f github_com_weirlb_weir_l7_head.Framing) = x.Framed
}
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func() github_com_weirlb_weir_l7_head.Framing = x.Framing
}
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(name string) (value []byte, found bool) = x.Get
}
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(k github_com_weirlb_weir_l7_head.Known) bool = x.Has
}
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func() github_com_weirlb_weir_l7_head.Hop = x.Hop
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.Host }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.Hostname }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() = x.Keep }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.Method }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() iter.Seq2[[]byte, []byte] = x.Nominated }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.OriginalMethod }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.OriginalTarget }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.Path }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() error = x.PreferTargetHost }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() (query []byte, present bool) = x.Query }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(line github_com_weirlb_weir_l7_head.Span, method github_com_weirlb_weir_l7_head.Span, target github_com_weirlb_weir_l7_head.Span, v github_com_weirlb_weir_l7_head.Version) error = x.ReadRequest
}
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(line github_com_weirlb_weir_l7_head.Span, code int, reason github_com_weirlb_weir_l7_head.Span, v github_com_weirlb_weir_l7_head.Version) error = x.ReadStatus
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.Reason }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(k github_com_weirlb_weir_l7_head.Known) bool = x.Repeated
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() = x.Reset }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(name string, change func(value []byte) []byte) error = x.Rewrite
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.Scheme }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(name string, value string) error = x.Set }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(name string, value []byte) error = x.SetBytes
}
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(f github_com_weirlb_weir_l7_head.Framing) = x.SetFraming
}
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(hop github_com_weirlb_weir_l7_head.Hop) = x.SetHop
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(host string) error = x.SetHost }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(k github_com_weirlb_weir_l7_head.Known, value []byte) error = x.SetKnown
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(m string) error = x.SetMethod }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(code int, reason string) error = x.SetStatus
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(t string) error = x.SetTarget }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(t []byte) error = x.SetTargetBytes }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(v github_com_weirlb_weir_l7_head.Version) = x.SetVersion
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() = x.Simplify }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() int = x.Size }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(method string, scheme string, authority string, target string, v github_com_weirlb_weir_l7_head.Version) error = x.StartRequest
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() int = x.Status }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() = x.StripHop }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(value []byte) = x.Switch }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.Target }
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func() []byte = x.Upgrade }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func(k github_com_weirlb_weir_l7_head.Known) []byte = x.Value
}
func _(x *github_com_weirlb_weir_l7_head.Head) { var _ func(name string) iter.Seq[[]byte] = x.Values }
func _(x *github_com_weirlb_weir_l7_head.Head) {
	var _ func() github_com_weirlb_weir_l7_head.Version = x.Version
}

type _ = github_com_weirlb_weir_l7_head.Hop

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.HopClose)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.HopDefault)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.HopKeepAlive)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.HopUpgrade)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Host)-(1)]

func _() { var _ func(name []byte) bool = github_com_weirlb_weir_l7_head.IsClaim }
func _() { var _ func(contentType []byte) bool = github_com_weirlb_weir_l7_head.IsGRPC }
func _() { var _ func(value []byte) bool = github_com_weirlb_weir_l7_head.IsPlainOption }
func _() { var _ func(c byte) bool = github_com_weirlb_weir_l7_head.IsSymbol }
func _() { var _ func(s string) bool = github_com_weirlb_weir_l7_head.IsToken[string] }
func _() { var _ func(c byte) bool = github_com_weirlb_weir_l7_head.IsTokenByte }
func _() { var _ func(b []byte) bool = github_com_weirlb_weir_l7_head.IsValue }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.KeepAlive)-(7)]

type _ = github_com_weirlb_weir_l7_head.Known

func _(x *github_com_weirlb_weir_l7_head.Known) { var _ func() string = x.String }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Length)-(1)]

func _() { var _ func(value []byte) iter.Seq[[]byte] = github_com_weirlb_weir_l7_head.List }
func _() {
	var _ func(name string) github_com_weirlb_weir_l7_head.Known = github_com_weirlb_weir_l7_head.Lookup[string]
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.MaxMethod)-(32)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.MaxNominated)-(32)]

func _() { var _ func(contentType []byte) []byte = github_com_weirlb_weir_l7_head.MediaType }
func _() { var _ func(b []byte) (n int, symbol bool) = github_com_weirlb_weir_l7_head.NameLen }
func _() {
	var _ func(status int, reason string, text string) *github_com_weirlb_weir_l7_head.Error = github_com_weirlb_weir_l7_head.NewError
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.None)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Origin)-(35)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Other)-(0)]

func _() { var _ func(b []byte) (n int64, ok bool) = github_com_weirlb_weir_l7_head.ParseLength }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.ProxyAuthenticate)-(11)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.ProxyAuthenticationInfo)-(13)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.ProxyAuthorization)-(12)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.ProxyConnection)-(10)]

func _() { var _ func(err error) (status int, reason string) = github_com_weirlb_weir_l7_head.Refusal }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.SetCookie)-(30)]

type _ = github_com_weirlb_weir_l7_head.Span

func _(x *github_com_weirlb_weir_l7_head.Span) { var _ uint32 = x.Start }
func _(x *github_com_weirlb_weir_l7_head.Span) { var _ uint32 = x.End }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Stream)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.TE)-(8)]

func _() { var _ func(b []byte) (n int, underscore bool) = github_com_weirlb_weir_l7_head.TokenLen }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.TraceParent)-(36)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.TraceState)-(37)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Trailer)-(9)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.TransferEncoding)-(3)]

func _() { var _ func(b []byte) []byte = github_com_weirlb_weir_l7_head.Trim }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.UntilClose)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Upgrade)-(5)]

type _ = github_com_weirlb_weir_l7_head.Version

func _(x *github_com_weirlb_weir_l7_head.Version) { var _ func() string = x.String }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.Via)-(27)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedFor)-(16)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedHost)-(17)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedMethod)-(23)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedPort)-(18)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedPrefix)-(21)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedProto)-(19)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedServer)-(20)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedTLSClientCert)-(24)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedTLSClientCertInfo)-(25)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XForwardedURI)-(22)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_head.XRealIP)-(26)]

func _() { var _ func(dst []byte, data []byte) []byte = github_com_weirlb_weir_l7_http1.AppendChunk }
func _() { var _ func(dst []byte) []byte = github_com_weirlb_weir_l7_http1.AppendChunkEnd }
func _() { var _ func(dst []byte, n int64) []byte = github_com_weirlb_weir_l7_http1.AppendChunkSize }
func _() { var _ func(dst []byte) []byte = github_com_weirlb_weir_l7_http1.AppendLastChunk }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.Blank)-(3)]

type _ = github_com_weirlb_weir_l7_http1.Body

func _(x *github_com_weirlb_weir_l7_http1.Body) {
	var _ func(f github_com_weirlb_weir_l7_head.Framing) = x.Begin
}
func _(x *github_com_weirlb_weir_l7_http1.Body) {
	var _ func(f github_com_weirlb_weir_l7_head.Framing) = x.BeginChecked
}
func _(x *github_com_weirlb_weir_l7_http1.Body) {
	var _ func(f github_com_weirlb_weir_l7_head.Framing) = x.BeginResponse
}
func _(x *github_com_weirlb_weir_l7_http1.Body) { var _ func() int64 = x.Content }
func _(x *github_com_weirlb_weir_l7_http1.Body) { var _ func() bool = x.Done }
func _(x *github_com_weirlb_weir_l7_http1.Body) { var _ func() error = x.End }
func _(x *github_com_weirlb_weir_l7_http1.Body) { var _ func() int64 = x.Left }
func _(x *github_com_weirlb_weir_l7_http1.Body) {
	var _ func(head github_com_weirlb_weir_l7_http1.Limits) = x.LimitTrailers
}
func _(x *github_com_weirlb_weir_l7_http1.Body) {
	var _ func(b []byte) (n int, piece github_com_weirlb_weir_l7_http1.Piece, err error) = x.Next
}
func _(x *github_com_weirlb_weir_l7_http1.Body) {
	var _ func(b []byte) (out []byte, n int, err error) = x.Pass
}
func _(x *github_com_weirlb_weir_l7_http1.Body) { var _ func(b []byte) (n int, err error) = x.Scan }
func _(x *github_com_weirlb_weir_l7_http1.Body) { var _ func(n int64) = x.Skip }
func _() {
	var _ func(h *github_com_weirlb_weir_l7_head.Head) error = github_com_weirlb_weir_l7_http1.CheckAnnounced
}
func _() { var _ func(name []byte) error = github_com_weirlb_weir_l7_http1.CheckTrailerName }

type _ = github_com_weirlb_weir_l7_http1.Chunked

func _(x *github_com_weirlb_weir_l7_http1.Chunked) { var _ func() bool = x.Done }
func _(x *github_com_weirlb_weir_l7_http1.Chunked) {
	var _ func(b []byte) (n int, piece github_com_weirlb_weir_l7_http1.Piece, err error) = x.Next
}
func _(x *github_com_weirlb_weir_l7_http1.Chunked) { var _ func() = x.Reset }
func _()                                           { var _ func(b []byte) []byte = github_com_weirlb_weir_l7_http1.CleanTrailer }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.Data)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.DropAliases)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.DropLookalikes)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.DropUnderscores)-(2)]

func _() { var _ func(name []byte) bool = github_com_weirlb_weir_l7_http1.DropsTrailer }

var _ = &github_com_weirlb_weir_l7_http1.ErrBareLF
var _ = &github_com_weirlb_weir_l7_http1.ErrChunkEnd
var _ = &github_com_weirlb_weir_l7_http1.ErrChunkExcess
var _ = &github_com_weirlb_weir_l7_http1.ErrChunkLength
var _ = &github_com_weirlb_weir_l7_http1.ErrChunkLine
var _ = &github_com_weirlb_weir_l7_http1.ErrChunkSize
var _ = &github_com_weirlb_weir_l7_http1.ErrCoding
var _ = &github_com_weirlb_weir_l7_http1.ErrCodingUnknown
var _ = &github_com_weirlb_weir_l7_http1.ErrCodingVersion
var _ = &github_com_weirlb_weir_l7_http1.ErrExpect
var _ = &github_com_weirlb_weir_l7_http1.ErrFieldName
var _ = &github_com_weirlb_weir_l7_http1.ErrFieldTooLong
var _ = &github_com_weirlb_weir_l7_http1.ErrFieldValue
var _ = &github_com_weirlb_weir_l7_http1.ErrFold
var _ = &github_com_weirlb_weir_l7_http1.ErrHeadTooLong
var _ = &github_com_weirlb_weir_l7_http1.ErrLength
var _ = &github_com_weirlb_weir_l7_http1.ErrLengthCoding
var _ = &github_com_weirlb_weir_l7_http1.ErrLengthRepeated
var _ = &github_com_weirlb_weir_l7_http1.ErrLineTooLong
var _ = &github_com_weirlb_weir_l7_http1.ErrOption
var _ = &github_com_weirlb_weir_l7_http1.ErrRequestLine
var _ = &github_com_weirlb_weir_l7_http1.ErrShort
var _ = &github_com_weirlb_weir_l7_http1.ErrStatusLine
var _ = &github_com_weirlb_weir_l7_http1.ErrTooManyFields
var _ = &github_com_weirlb_weir_l7_http1.ErrTrailer
var _ = &github_com_weirlb_weir_l7_http1.ErrTrailerBytes
var _ = &github_com_weirlb_weir_l7_http1.ErrTrailerName
var _ = &github_com_weirlb_weir_l7_http1.ErrTruncated
var _ = &github_com_weirlb_weir_l7_http1.ErrUnderscore
var _ = &github_com_weirlb_weir_l7_http1.ErrVersion
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.Framing)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.KeepUnderscores)-(1)]

type _ = github_com_weirlb_weir_l7_http1.Limits

func _(x *github_com_weirlb_weir_l7_http1.Limits) { var _ int = x.Line }
func _(x *github_com_weirlb_weir_l7_http1.Limits) { var _ int = x.Head }
func _(x *github_com_weirlb_weir_l7_http1.Limits) { var _ int = x.Fields }
func _(x *github_com_weirlb_weir_l7_http1.Limits) {
	var _ func(response bool) (bytes int, fields int) = x.Trailers
}
func _(x *github_com_weirlb_weir_l7_http1.Limits) {
	var _ func() github_com_weirlb_weir_l7_http1.Limits = x.WithDefaults
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.MaxChunkExcess)-(8192)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.MaxChunkLine)-(256)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.MaxResponseTrailer)-(61440)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.MaxResponseTrailerFields)-(1000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.MaxTrailer)-(8192)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.MaxTrailerFields)-(64)]

type _ = github_com_weirlb_weir_l7_http1.Parser

func _(x *github_com_weirlb_weir_l7_http1.Parser) {
	var _ github_com_weirlb_weir_l7_http1.Limits = x.Limits
}
func _(x *github_com_weirlb_weir_l7_http1.Parser) {
	var _ github_com_weirlb_weir_l7_http1.Underscores = x.Underscores
}
func _(x *github_com_weirlb_weir_l7_http1.Parser) { var _ bool = x.TargetHost }
func _(x *github_com_weirlb_weir_l7_http1.Parser) { var _ bool = x.Backslashes }
func _(x *github_com_weirlb_weir_l7_http1.Parser) {
	var _ func(b []byte, h *github_com_weirlb_weir_l7_head.Head) (n int, err error) = x.Request
}
func _(x *github_com_weirlb_weir_l7_http1.Parser) { var _ func() = x.Reset }
func _(x *github_com_weirlb_weir_l7_http1.Parser) {
	var _ func(b []byte, h *github_com_weirlb_weir_l7_head.Head, method []byte) (n int, err error) = x.Response
}

type _ = github_com_weirlb_weir_l7_http1.Piece

func _() {
	var _ func(h *github_com_weirlb_weir_l7_head.Head, f github_com_weirlb_weir_l7_head.Framing) error = github_com_weirlb_weir_l7_http1.ReadExpect
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.RejectAliases)-(5)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.RejectUnderscores)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http1.Trailer)-(2)]

type _ = github_com_weirlb_weir_l7_http1.Underscores

func _(x *github_com_weirlb_weir_l7_http1.Underscores) {
	var _ func(name []byte) (drop bool, err error) = x.Judge
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Away)-(9)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Broken)-(5)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Cancel)-(8)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Cancelled)-(4)]

type _ = github_com_weirlb_weir_l7_http2.Code

func _(x *github_com_weirlb_weir_l7_http2.Code) { var _ func() string = x.Known }
func _(x *github_com_weirlb_weir_l7_http2.Code) { var _ func() string = x.String }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.CompressionError)-(9)]

type _ = github_com_weirlb_weir_l7_http2.Conn

func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ []byte = x.Out }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, h *github_com_weirlb_weir_l7_head.Head) error = x.Accept
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(h *github_com_weirlb_weir_l7_head.Head) bool = x.AcceptsHead
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() bool = x.AcceptsStreams }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, h *github_com_weirlb_weir_l7_head.Head) = x.Answer
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, h *github_com_weirlb_weir_l7_head.Head, scheme string, end bool) = x.Ask
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream) = x.Blame
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, code github_com_weirlb_weir_l7_http2.Code) = x.Cancel
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func(now time.Time) = x.Clock }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, n int) = x.Consumed
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, p []byte) (n int) = x.Data
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() bool = x.Done }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, trailers []byte) = x.End
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() = x.FinishGoAway }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, n int) int = x.Fits
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() int = x.FreeStreams }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() bool = x.GoingAway }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() bool = x.Greeted }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, h *github_com_weirlb_weir_l7_head.Head, end bool) = x.Head
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() bool = x.Lasting }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() = x.Leave }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() = x.LeaveNow }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() bool = x.Leaving }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() int = x.MaxStreams }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() bool = x.MidHead }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() int = x.Most }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(b []byte) (n int, e github_com_weirlb_weir_l7_http2.Event, err error) = x.Next
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() int = x.Open }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() int = x.PartialHeadBytes }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() = x.Ping }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() = x.Probe }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, h *github_com_weirlb_weir_l7_head.Head) = x.ReadResponse
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() = x.Release }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() time.Duration = x.RequestDelay }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, code github_com_weirlb_weir_l7_http2.Code) = x.Reset
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream) = x.ResetLater
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream) = x.ResetMalformed
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, h *github_com_weirlb_weir_l7_head.Head, scheme string, end bool) = x.SendRequest
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() = x.SendResets }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() int64 = x.SendWindow }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() bool = x.SettingsReceived }
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() int64 = x.Spare }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(o github_com_weirlb_weir_l7_http2.Options, now time.Time) = x.Start
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(o github_com_weirlb_weir_l7_http2.Options, now time.Time) = x.StartClient
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() = x.StartGoAway }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func() iter.Seq[*github_com_weirlb_weir_l7_http2.Stream] = x.Streams
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func() iter.Seq[*github_com_weirlb_weir_l7_http2.Stream] = x.UnprocessedStreams
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func() iter.Seq[*github_com_weirlb_weir_l7_http2.Stream] = x.Unserved
}
func _(x *github_com_weirlb_weir_l7_http2.Conn) { var _ func() int = x.Vacant }
func _(x *github_com_weirlb_weir_l7_http2.Conn) {
	var _ func(s *github_com_weirlb_weir_l7_http2.Stream, n int) int = x.Writable
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.ConnWindow)-(1048576)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.ConnectError)-(10)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Content)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.DefaultFrameRate)-(100)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.DefaultMaxWindow)-(16777216)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.DefaultResetRate)-(250)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.DefaultStreams)-(250)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.EnhanceYourCalm)-(11)]
var _ = &github_com_weirlb_weir_l7_http2.ErrConnectionField
var _ = &github_com_weirlb_weir_l7_http2.ErrEarlyContent
var _ = &github_com_weirlb_weir_l7_http2.ErrLengthMismatch
var _ = &github_com_weirlb_weir_l7_http2.ErrProtocol
var _ = &github_com_weirlb_weir_l7_http2.ErrProtocolUnknown
var _ = &github_com_weirlb_weir_l7_http2.ErrPseudo
var _ = &github_com_weirlb_weir_l7_http2.ErrScheme
var _ = &github_com_weirlb_weir_l7_http2.ErrShort
var _ = &github_com_weirlb_weir_l7_http2.ErrStatus
var _ = &github_com_weirlb_weir_l7_http2.ErrTE
var _ = &github_com_weirlb_weir_l7_http2.ErrTrailerSection
var _ = &github_com_weirlb_weir_l7_http2.ErrUppercase

type _ = github_com_weirlb_weir_l7_http2.Error

func _(x *github_com_weirlb_weir_l7_http2.Error) { var _ github_com_weirlb_weir_l7_http2.Code = x.Code }
func _(x *github_com_weirlb_weir_l7_http2.Error) { var _ string = x.Reason }
func _(x *github_com_weirlb_weir_l7_http2.Error) { var _ func() string = x.Error }

type _ = github_com_weirlb_weir_l7_http2.Event

func _(x *github_com_weirlb_weir_l7_http2.Event) { var _ github_com_weirlb_weir_l7_http2.Kind = x.Kind }
func _(x *github_com_weirlb_weir_l7_http2.Event) {
	var _ *github_com_weirlb_weir_l7_http2.Stream = x.Stream
}
func _(x *github_com_weirlb_weir_l7_http2.Event) { var _ []byte = x.Data }
func _(x *github_com_weirlb_weir_l7_http2.Event) { var _ github_com_weirlb_weir_l7_http2.Code = x.Code }
func _(x *github_com_weirlb_weir_l7_http2.Event) { var _ error = x.Err }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.FlowControlError)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.FrameRoom)-(16393)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.FrameSizeError)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.GoAwayReceived)-(9)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.HTTP11Required)-(13)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.InadequateSecurity)-(12)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.InternalError)-(2)]

type _ = github_com_weirlb_weir_l7_http2.Kind

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.MaxFrame)-(16384)]

type _ = github_com_weirlb_weir_l7_http2.Memory

func _(x github_com_weirlb_weir_l7_http2.Memory) { var _ func(n int) = x.Charge }
func _(x github_com_weirlb_weir_l7_http2.Memory) { var _ func(n int) bool = x.Reserve }
func _(x github_com_weirlb_weir_l7_http2.Memory) { var _ func() bool = x.Scarce }
func _(x github_com_weirlb_weir_l7_http2.Memory) { var _ func(n int) = x.Unreserve }
func _(x interface {
	Charge(n int)
	Reserve(n int) bool
	Scarce() bool
	Unreserve(n int)
}) {
	var _ github_com_weirlb_weir_l7_http2.Memory = x
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.NoError)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Nothing)-(0)]

type _ = github_com_weirlb_weir_l7_http2.Options

func _(x *github_com_weirlb_weir_l7_http2.Options) {
	var _ github_com_weirlb_weir_l7_http1.Limits = x.Limits
}
func _(x *github_com_weirlb_weir_l7_http2.Options) {
	var _ github_com_weirlb_weir_l7_http1.Underscores = x.Underscores
}
func _(x *github_com_weirlb_weir_l7_http2.Options) { var _ int = x.MaxStreams }
func _(x *github_com_weirlb_weir_l7_http2.Options) {
	var _ *github_com_weirlb_weir_l7_http2.StringCache = x.Texts
}
func _(x *github_com_weirlb_weir_l7_http2.Options) { var _ bool = x.Backslashes }
func _(x *github_com_weirlb_weir_l7_http2.Options) { var _ int = x.ResetRate }
func _(x *github_com_weirlb_weir_l7_http2.Options) { var _ int = x.FrameRate }
func _(x *github_com_weirlb_weir_l7_http2.Options) { var _ int = x.MaxWindow }
func _(x *github_com_weirlb_weir_l7_http2.Options) {
	var _ github_com_weirlb_weir_l7_http2.Memory = x.Memory
}

const _ = github_com_weirlb_weir_l7_http2.Preface

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.ProtocolError)-(1)]
var _ = &github_com_weirlb_weir_l7_http2.Reasons
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Refused)-(6)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.RefusedStream)-(7)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.ReplyWindow)-(262144)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Request)-(1)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Response)-(8)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Room)-(7)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.SettingsTimeout)-(4)]

type _ = github_com_weirlb_weir_l7_http2.Stream

func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ uint32 = x.ID }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ any = x.Owner }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ bool = x.Postponed }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ func() bool = x.Blocked }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ func() bool = x.Connects }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ func() bool = x.Ended }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ func() int = x.ExtraWindow }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ func() bool = x.FullyClosed }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ func() bool = x.Gone }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ func() bool = x.LocalClosed }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ func() bool = x.Over }
func _(x *github_com_weirlb_weir_l7_http2.Stream) { var _ func() bool = x.RemoteClosed }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.StreamClosed)-(5)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.StreamError)-(5)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.StreamReset)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.StreamWindow)-(65535)]

type _ = github_com_weirlb_weir_l7_http2.StringCache
type _ = github_com_weirlb_weir_l7_http2.Texts

func _(x *github_com_weirlb_weir_l7_http2.Texts) *github_com_weirlb_weir_l7_http2.StringCache {
	return x
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.Trailers)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_http2.WindowUpdated)-(7)]

func _() {
	var _ func(name string, prefix string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.AddPrefix
}

const _ = github_com_weirlb_weir_l7_middleware.AuthEnvoy
const _ = github_com_weirlb_weir_l7_middleware.AuthNginx

type _ = github_com_weirlb_weir_l7_middleware.AuthProtocol

func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.BasicAuthOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.BasicAuth
}

type _ = github_com_weirlb_weir_l7_middleware.BasicAuthOptions

func _(x *github_com_weirlb_weir_l7_middleware.BasicAuthOptions) {
	var _ *github_com_weirlb_weir_l7_middleware.BasicUsers = x.Users
}
func _(x *github_com_weirlb_weir_l7_middleware.BasicAuthOptions) { var _ string = x.Realm }
func _(x *github_com_weirlb_weir_l7_middleware.BasicAuthOptions) { var _ string = x.HeaderField }
func _(x *github_com_weirlb_weir_l7_middleware.BasicAuthOptions) { var _ bool = x.RemoveHeader }

type _ = github_com_weirlb_weir_l7_middleware.BasicUsers

func _() {
	var _ func(name string, patterns []*regexp.Regexp, status int) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.BlockPath
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.BufferingOptions) (*github_com_weirlb_weir_l7_exchange.Middleware, error) = github_com_weirlb_weir_l7_middleware.Buffering
}

type _ = github_com_weirlb_weir_l7_middleware.BufferingOptions

func _(x *github_com_weirlb_weir_l7_middleware.BufferingOptions) { var _ int64 = x.MaxRequest }
func _(x *github_com_weirlb_weir_l7_middleware.BufferingOptions) { var _ int64 = x.MemRequest }
func _(x *github_com_weirlb_weir_l7_middleware.BufferingOptions) { var _ int64 = x.MaxResponse }
func _(x *github_com_weirlb_weir_l7_middleware.BufferingOptions) { var _ int64 = x.MemResponse }
func _(x *github_com_weirlb_weir_l7_middleware.BufferingOptions) { var _ string = x.RetryExpression }

type _ = github_com_weirlb_weir_l7_middleware.CORSOptions

func _(x *github_com_weirlb_weir_l7_middleware.CORSOptions) { var _ bool = x.Credentials }
func _(x *github_com_weirlb_weir_l7_middleware.CORSOptions) { var _ []string = x.Headers }
func _(x *github_com_weirlb_weir_l7_middleware.CORSOptions) { var _ []string = x.Methods }
func _(x *github_com_weirlb_weir_l7_middleware.CORSOptions) { var _ []string = x.Origins }
func _(x *github_com_weirlb_weir_l7_middleware.CORSOptions) { var _ []*regexp.Regexp = x.OriginRegexps }
func _(x *github_com_weirlb_weir_l7_middleware.CORSOptions) { var _ []string = x.Expose }
func _(x *github_com_weirlb_weir_l7_middleware.CORSOptions) { var _ int = x.MaxAge }
func _(x *github_com_weirlb_weir_l7_middleware.CORSOptions) { var _ bool = x.Vary }
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.CircuitBreakerOptions, loops int, log *log_slog.Logger, now time.Time) (*github_com_weirlb_weir_l7_exchange.Middleware, error) = github_com_weirlb_weir_l7_middleware.CircuitBreaker
}

type _ = github_com_weirlb_weir_l7_middleware.CircuitBreakerOptions

func _(x *github_com_weirlb_weir_l7_middleware.CircuitBreakerOptions) { var _ string = x.Expression }
func _(x *github_com_weirlb_weir_l7_middleware.CircuitBreakerOptions) {
	var _ time.Duration = x.CheckPeriod
}
func _(x *github_com_weirlb_weir_l7_middleware.CircuitBreakerOptions) {
	var _ time.Duration = x.FallbackDuration
}
func _(x *github_com_weirlb_weir_l7_middleware.CircuitBreakerOptions) {
	var _ time.Duration = x.RecoveryDuration
}
func _(x *github_com_weirlb_weir_l7_middleware.CircuitBreakerOptions) { var _ int = x.ResponseCode }
func _(x *github_com_weirlb_weir_l7_middleware.CircuitBreakerOptions) { var _ bool = x.PerRouter }

type _ = github_com_weirlb_weir_l7_middleware.ClientCertOptions

func _(x *github_com_weirlb_weir_l7_middleware.ClientCertOptions) { var _ bool = x.PEM }
func _(x *github_com_weirlb_weir_l7_middleware.ClientCertOptions) { var _ bool = x.Info }
func _(x *github_com_weirlb_weir_l7_middleware.ClientCertOptions) { var _ bool = x.NotAfter }
func _(x *github_com_weirlb_weir_l7_middleware.ClientCertOptions) { var _ bool = x.NotBefore }
func _(x *github_com_weirlb_weir_l7_middleware.ClientCertOptions) { var _ bool = x.SANs }
func _(x *github_com_weirlb_weir_l7_middleware.ClientCertOptions) { var _ bool = x.SerialNumber }
func _(x *github_com_weirlb_weir_l7_middleware.ClientCertOptions) {
	var _ github_com_weirlb_weir_l7_middleware.NameParts = x.Subject
}
func _(x *github_com_weirlb_weir_l7_middleware.ClientCertOptions) {
	var _ github_com_weirlb_weir_l7_middleware.NameParts = x.Issuer
}
func _() { var _ = github_com_weirlb_weir_l7_middleware.ClusterInFlightReq }
func _() { var _ = github_com_weirlb_weir_l7_middleware.ClusterRateLimit }

type _ = github_com_weirlb_weir_l7_middleware.CompressOptions

func _(x *github_com_weirlb_weir_l7_middleware.CompressOptions) { var _ []string = x.Excluded }
func _(x *github_com_weirlb_weir_l7_middleware.CompressOptions) { var _ []string = x.Included }
func _(x *github_com_weirlb_weir_l7_middleware.CompressOptions) { var _ int64 = x.MinBytes }
func _(x *github_com_weirlb_weir_l7_middleware.CompressOptions) { var _ []string = x.Encodings }
func _(x *github_com_weirlb_weir_l7_middleware.CompressOptions) { var _ string = x.Default }

type _ = github_com_weirlb_weir_l7_middleware.Condition

func _(x *github_com_weirlb_weir_l7_middleware.Condition) { var _ = x.Value }
func _(x *github_com_weirlb_weir_l7_middleware.Condition) { var _ = x.Equals }
func _(x *github_com_weirlb_weir_l7_middleware.Condition) { var _ []byte = x.Prefix }
func _(x *github_com_weirlb_weir_l7_middleware.Condition) { var _ *regexp.Regexp = x.Pattern }
func _(x *github_com_weirlb_weir_l7_middleware.Condition) { var _ []net_netip.Prefix = x.Networks }
func _(x *github_com_weirlb_weir_l7_middleware.Condition) { var _ bool = x.Not }
func _(x *github_com_weirlb_weir_l7_middleware.Condition) { var _ bool = x.AnyLine }
func _(x *github_com_weirlb_weir_l7_middleware.Condition) { var _ bool = x.AnyItem }
func _() {
	var _ func(name string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.ContentType
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.CrowdSecOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.CrowdSec
}

type _ = github_com_weirlb_weir_l7_middleware.CrowdSecOptions

func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ = x.Stream }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ = x.Live }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ time.Duration = x.CacheTime }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ int = x.MaxFailures }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ = x.AppSec }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ bool = x.AllowUnreachable }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ bool = x.AllowFailure }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ []net_netip.Prefix = x.Allowed }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ []net_netip.Prefix = x.Proxies }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ string = x.ClientHeader }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) {
	var _ *html_template.Template = x.Page
}
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ string = x.TraceHeader }
func _(x *github_com_weirlb_weir_l7_middleware.CrowdSecOptions) { var _ string = x.RemediationHeader }
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.DigestAuthOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.DigestAuth
}

type _ = github_com_weirlb_weir_l7_middleware.DigestAuthOptions

func _(x *github_com_weirlb_weir_l7_middleware.DigestAuthOptions) {
	var _ *github_com_weirlb_weir_l7_middleware.DigestUsers = x.Users
}
func _(x *github_com_weirlb_weir_l7_middleware.DigestAuthOptions) { var _ string = x.Realm }
func _(x *github_com_weirlb_weir_l7_middleware.DigestAuthOptions) { var _ string = x.HeaderField }
func _(x *github_com_weirlb_weir_l7_middleware.DigestAuthOptions) { var _ bool = x.RemoveHeader }

type _ = github_com_weirlb_weir_l7_middleware.DigestUsers

func _() {
	var _ func(names ...string) func(*github_com_weirlb_weir_l7_head.Head) = github_com_weirlb_weir_l7_middleware.DropIdentity
}
func _() {
	var _ func(name string, refused github_com_weirlb_weir_l7_route.Encoded) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.EncodedCharacters
}

type _ = github_com_weirlb_weir_l7_middleware.Encoders

func _(x *github_com_weirlb_weir_l7_middleware.Encoders) {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.CompressOptions) *github_com_weirlb_weir_l7_exchange.Middleware = x.Compress
}
func _(x *github_com_weirlb_weir_l7_middleware.Encoders) { var _ func(loop int) int = x.InUse }

var _ = &github_com_weirlb_weir_l7_middleware.ErrKey
var _ = &github_com_weirlb_weir_l7_middleware.ErrUser

func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.ErrorPagesOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.ErrorPages
}

type _ = github_com_weirlb_weir_l7_middleware.ErrorPagesOptions

func _(x *github_com_weirlb_weir_l7_middleware.ErrorPagesOptions) {
	var _ github_com_weirlb_weir_l7_exchange.Statuses = x.Statuses
}
func _(x *github_com_weirlb_weir_l7_middleware.ErrorPagesOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.StatusRewrite = x.Rewrites
}
func _(x *github_com_weirlb_weir_l7_middleware.ErrorPagesOptions) {
	var _ *github_com_weirlb_weir_l7_exchange.Service = x.Service
}
func _(x *github_com_weirlb_weir_l7_middleware.ErrorPagesOptions) { var _ string = x.Query }
func _(x *github_com_weirlb_weir_l7_middleware.ErrorPagesOptions) { var _ []string = x.Headers }
func _(x *github_com_weirlb_weir_l7_middleware.ErrorPagesOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.NamedTemplate = x.SetHeaders
}
func _(x *github_com_weirlb_weir_l7_middleware.ErrorPagesOptions) { var _ bool = x.PageStatus }

type _ = github_com_weirlb_weir_l7_middleware.FieldEdit

func _(x *github_com_weirlb_weir_l7_middleware.FieldEdit) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7_middleware.FieldEdit) { var _ string = x.Value }
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.ForwardAuth
}

type _ = github_com_weirlb_weir_l7_middleware.ForwardAuthOptions

func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ *net_url.URL = x.Address }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ *crypto_tls.Config = x.TLS }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ int64 = x.MaxHeaderBytes }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ bool = x.TrustForwarded }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ []string = x.RequestHeaders }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) {
	var _ []string = x.ResponseHeaders
}
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) {
	var _ *regexp.Regexp = x.ResponsePattern
}
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ []string = x.Cookies }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ string = x.UserField }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ bool = x.KeepLocation }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ bool = x.KeepMethod }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ bool = x.TellBody }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ int64 = x.MaxTold }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ string = x.Signin }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ = x.AddressTemplate }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ = x.SigninTemplate }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.NamedTemplate = x.SetHeaders
}
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) { var _ string = x.Method }
func _(x *github_com_weirlb_weir_l7_middleware.ForwardAuthOptions) {
	var _ github_com_weirlb_weir_l7_middleware.AuthProtocol = x.Protocol
}
func _() {
	var _ func(name string, origins []string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.GRPCWeb
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.GeoBlockOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.GeoBlock
}

type _ = github_com_weirlb_weir_l7_middleware.GeoBlockOptions

func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ = x.Rules }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ string = x.SourceHeader }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ = x.Database }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ = x.Service }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ bool = x.AllowTimeout }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ bool = x.AllowFailure }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ []*regexp.Regexp = x.Excluded }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ string = x.CountryHeader }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_l7_middleware.GeoBlockOptions) { var _ string = x.Redirect }
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.HandlerOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.Handler
}

type _ = github_com_weirlb_weir_l7_middleware.HandlerOptions

func _(x *github_com_weirlb_weir_l7_middleware.HandlerOptions) {
	var _ func(w net_http.ResponseWriter, r *net_http.Request, user string) = x.Serve
}
func _(x *github_com_weirlb_weir_l7_middleware.HandlerOptions) { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7_middleware.HandlerOptions) { var _ time.Duration = x.Timeout }
func _()                                                       { var _ = github_com_weirlb_weir_l7_middleware.HashBy }

type _ = github_com_weirlb_weir_l7_middleware.HeaderRewrite

func _(x *github_com_weirlb_weir_l7_middleware.HeaderRewrite) { var _ string = x.Header }
func _(x *github_com_weirlb_weir_l7_middleware.HeaderRewrite) {
	var _ github_com_weirlb_weir_l7_middleware.Rewrite = x.Rewrite
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.HeadersOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.Headers
}

type _ = github_com_weirlb_weir_l7_middleware.HeadersOptions

func _(x *github_com_weirlb_weir_l7_middleware.HeadersOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.Request
}
func _(x *github_com_weirlb_weir_l7_middleware.HeadersOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.Response
}
func _(x *github_com_weirlb_weir_l7_middleware.HeadersOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.AddRequest
}
func _(x *github_com_weirlb_weir_l7_middleware.HeadersOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.AddResponse
}
func _(x *github_com_weirlb_weir_l7_middleware.HeadersOptions) {
	var _ github_com_weirlb_weir_l7_middleware.CORSOptions = x.CORS
}
func _(x *github_com_weirlb_weir_l7_middleware.HeadersOptions) {
	var _ github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions = x.Security
}
func _() {
	var _ func(name string, ranges []net_netip.Prefix, rejectStatus int) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.IPAllowList
}
func _() {
	var _ func(name string, ranges []net_netip.Prefix, rejectStatus int, by github_com_weirlb_weir_l7_middleware.IPStrategy) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.IPAllowListBy
}
func _() {
	var _ func(name string, ranges []net_netip.Prefix, rejectStatus int, by github_com_weirlb_weir_l7_middleware.IPStrategy) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.IPDenyList
}

type _ = github_com_weirlb_weir_l7_middleware.IPStrategy

func _(x *github_com_weirlb_weir_l7_middleware.IPStrategy) { var _ int = x.Depth }
func _(x *github_com_weirlb_weir_l7_middleware.IPStrategy) { var _ []net_netip.Prefix = x.Excluded }
func _(x *github_com_weirlb_weir_l7_middleware.IPStrategy) { var _ int = x.IPv6Subnet }
func _(x *github_com_weirlb_weir_l7_middleware.IPStrategy) { var _ bool = x.TrustedProxies }
func _() {
	var _ func(name string, amount int, by github_com_weirlb_weir_l7_middleware.SourceCriterion) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.InFlightReq
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.JWTOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.JWT
}

type _ = github_com_weirlb_weir_l7_middleware.JWTKey

func _(x *github_com_weirlb_weir_l7_middleware.JWTKey) { var _ string = x.ID }
func _(x *github_com_weirlb_weir_l7_middleware.JWTKey) { var _ string = x.Algorithm }
func _(x *github_com_weirlb_weir_l7_middleware.JWTKey) { var _ []byte = x.Secret }
func _(x *github_com_weirlb_weir_l7_middleware.JWTKey) { var _ crypto.PublicKey = x.Public }

type _ = github_com_weirlb_weir_l7_middleware.JWTOptions

func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.JWTKey = x.Keys
}
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ string = x.KeySetURL }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ time.Duration = x.Refresh }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ []string = x.Algorithms }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ string = x.Issuer }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ []string = x.Audience }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ time.Duration = x.Leeway }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ bool = x.AllowNoExpiry }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.Required
}
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.Forward
}
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ string = x.Header }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ string = x.Cookie }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ string = x.Query }
func _(x *github_com_weirlb_weir_l7_middleware.JWTOptions) { var _ bool = x.RemoveToken }
func _() {
	var _ func(name string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.Missing
}

type _ = github_com_weirlb_weir_l7_middleware.NameParts

func _(x *github_com_weirlb_weir_l7_middleware.NameParts) { var _ bool = x.CommonName }
func _(x *github_com_weirlb_weir_l7_middleware.NameParts) { var _ bool = x.Country }
func _(x *github_com_weirlb_weir_l7_middleware.NameParts) { var _ bool = x.DomainComponent }
func _(x *github_com_weirlb_weir_l7_middleware.NameParts) { var _ bool = x.Locality }
func _(x *github_com_weirlb_weir_l7_middleware.NameParts) { var _ bool = x.Organization }
func _(x *github_com_weirlb_weir_l7_middleware.NameParts) { var _ bool = x.OrganizationalUnit }
func _(x *github_com_weirlb_weir_l7_middleware.NameParts) { var _ bool = x.Province }
func _(x *github_com_weirlb_weir_l7_middleware.NameParts) { var _ bool = x.SerialNumber }

type _ = github_com_weirlb_weir_l7_middleware.NamedTemplate

func _(x *github_com_weirlb_weir_l7_middleware.NamedTemplate) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7_middleware.NamedTemplate) { var _ = x.Value }
func _() {
	var _ func(lines []string) (*github_com_weirlb_weir_l7_middleware.BasicUsers, error) = github_com_weirlb_weir_l7_middleware.NewBasicUsers
}
func _() {
	var _ func(lines []string) (*github_com_weirlb_weir_l7_middleware.DigestUsers, error) = github_com_weirlb_weir_l7_middleware.NewDigestUsers
}
func _() {
	var _ func(loops int) github_com_weirlb_weir_l7_middleware.Encoders = github_com_weirlb_weir_l7_middleware.NewEncoders
}
func _() {
	var _ func(text []byte) (crypto.PublicKey, error) = github_com_weirlb_weir_l7_middleware.ParseJWTKey
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.ClientCertOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.PassTLSClientCert
}
func _() {
	var _ func(name string, average int, burst int, period time.Duration, now time.Time) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.RateLimit
}
func _() {
	var _ func(name string, average int, burst int, period time.Duration, by github_com_weirlb_weir_l7_middleware.SourceCriterion, now time.Time) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.RateLimitBy
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.RealIPOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.RealIP
}

type _ = github_com_weirlb_weir_l7_middleware.RealIPOptions

func _(x *github_com_weirlb_weir_l7_middleware.RealIPOptions) { var _ string = x.Header }
func _(x *github_com_weirlb_weir_l7_middleware.RealIPOptions) { var _ []net_netip.Prefix = x.Trusted }
func _(x *github_com_weirlb_weir_l7_middleware.RealIPOptions) { var _ bool = x.TrustCloudflare }
func _(x *github_com_weirlb_weir_l7_middleware.RealIPOptions) { var _ bool = x.CloudflareScheme }
func _() {
	var _ func(name string, expression *regexp.Regexp, replacement string, permanent bool) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.RedirectRegex
}
func _() {
	var _ func(name string, expression *regexp.Regexp, replacement string, by github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.RedirectRegexBy
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.RedirectScheme
}

type _ = github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions

func _(x *github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions) { var _ string = x.Scheme }
func _(x *github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions) { var _ int = x.Port }
func _(x *github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions) { var _ bool = x.Permanent }
func _(x *github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_l7_middleware.RedirectSchemeOptions) { var _ bool = x.SameURL }
func _() {
	var _ func(name string, path string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.ReplacePath
}
func _() {
	var _ func(name string, expression *regexp.Regexp, replacement string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.ReplacePathRegex
}

type _ = github_com_weirlb_weir_l7_middleware.Replacement

func _(x *github_com_weirlb_weir_l7_middleware.Replacement) { var _ = x.From }
func _(x *github_com_weirlb_weir_l7_middleware.Replacement) { var _ *regexp.Regexp = x.Pattern }
func _(x *github_com_weirlb_weir_l7_middleware.Replacement) { var _ = x.To }
func _() {
	var _ func(name string, header string, trust bool) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.RequestID
}

type _ = github_com_weirlb_weir_l7_middleware.RequestRule

func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) {
	var _ []github_com_weirlb_weir_l7_middleware.Condition = x.When
}
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) {
	var _ []github_com_weirlb_weir_l7_middleware.NamedTemplate = x.Set
}
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) {
	var _ []github_com_weirlb_weir_l7_middleware.NamedTemplate = x.Headers
}
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) {
	var _ []github_com_weirlb_weir_l7_middleware.NamedTemplate = x.AddHeaders
}
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) { var _ = x.Rewrite }
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) { var _ int = x.Status }
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) { var _ = x.Redirect }
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) { var _ = x.Body }
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) { var _ string = x.ContentType }
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) { var _ bool = x.Reroute }
func _(x *github_com_weirlb_weir_l7_middleware.RequestRule) { var _ bool = x.Last }

type _ = github_com_weirlb_weir_l7_middleware.ResponseRule

func _(x *github_com_weirlb_weir_l7_middleware.ResponseRule) {
	var _ []github_com_weirlb_weir_l7_middleware.Condition = x.When
}
func _(x *github_com_weirlb_weir_l7_middleware.ResponseRule) {
	var _ []github_com_weirlb_weir_l7_middleware.Replacement = x.Location
}
func _(x *github_com_weirlb_weir_l7_middleware.ResponseRule) {
	var _ []github_com_weirlb_weir_l7_middleware.Replacement = x.CookieDomain
}
func _(x *github_com_weirlb_weir_l7_middleware.ResponseRule) {
	var _ []github_com_weirlb_weir_l7_middleware.Replacement = x.CookiePath
}
func _(x *github_com_weirlb_weir_l7_middleware.ResponseRule) {
	var _ []github_com_weirlb_weir_l7_middleware.Replacement = x.CookieAttributes
}
func _(x *github_com_weirlb_weir_l7_middleware.ResponseRule) {
	var _ []github_com_weirlb_weir_l7_middleware.NamedTemplate = x.Headers
}
func _(x *github_com_weirlb_weir_l7_middleware.ResponseRule) {
	var _ []github_com_weirlb_weir_l7_middleware.NamedTemplate = x.AddHeaders
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.RetryOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.Retry
}

type _ = github_com_weirlb_weir_l7_middleware.RetryOptions

func _(x *github_com_weirlb_weir_l7_middleware.RetryOptions) { var _ int = x.Attempts }
func _(x *github_com_weirlb_weir_l7_middleware.RetryOptions) { var _ time.Duration = x.InitialInterval }
func _(x *github_com_weirlb_weir_l7_middleware.RetryOptions) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_l7_middleware.RetryOptions) { var _ time.Duration = x.AttemptTimeout }
func _(x *github_com_weirlb_weir_l7_middleware.RetryOptions) {
	var _ github_com_weirlb_weir_l7_exchange.Statuses = x.Statuses
}
func _(x *github_com_weirlb_weir_l7_middleware.RetryOptions) { var _ int64 = x.MaxBody }
func _(x *github_com_weirlb_weir_l7_middleware.RetryOptions) { var _ bool = x.IgnoreNetworkErrors }
func _(x *github_com_weirlb_weir_l7_middleware.RetryOptions) { var _ bool = x.AnyMethod }

type _ = github_com_weirlb_weir_l7_middleware.Rewrite

func _(x *github_com_weirlb_weir_l7_middleware.Rewrite) { var _ *regexp.Regexp = x.Pattern }
func _(x *github_com_weirlb_weir_l7_middleware.Rewrite) { var _ []byte = x.Replacement }
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.RewriteBodyOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.RewriteBody
}

type _ = github_com_weirlb_weir_l7_middleware.RewriteBodyOptions

func _(x *github_com_weirlb_weir_l7_middleware.RewriteBodyOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.Rewrite = x.Rewrites
}
func _(x *github_com_weirlb_weir_l7_middleware.RewriteBodyOptions) { var _ []string = x.Methods }
func _(x *github_com_weirlb_weir_l7_middleware.RewriteBodyOptions) { var _ []string = x.ContentTypes }
func _(x *github_com_weirlb_weir_l7_middleware.RewriteBodyOptions) { var _ int = x.MaxBody }
func _(x *github_com_weirlb_weir_l7_middleware.RewriteBodyOptions) { var _ bool = x.KeepLastModified }
func _() {
	var _ func(name string, request []github_com_weirlb_weir_l7_middleware.HeaderRewrite, response []github_com_weirlb_weir_l7_middleware.HeaderRewrite) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.RewriteHeaders
}
func _() {
	var _ func(name string, o github_com_weirlb_weir_l7_middleware.RulesOptions) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.Rules
}

type _ = github_com_weirlb_weir_l7_middleware.RulesOptions

func _(x *github_com_weirlb_weir_l7_middleware.RulesOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.RequestRule = x.Request
}
func _(x *github_com_weirlb_weir_l7_middleware.RulesOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.ResponseRule = x.Response
}
func _(x *github_com_weirlb_weir_l7_middleware.RulesOptions) { var _ bool = x.ReroutePoint }

type _ = github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions

func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) {
	var _ []string = x.AllowedHosts
}
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ []string = x.HostHeaders }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) {
	var _ []github_com_weirlb_weir_l7_middleware.FieldEdit = x.SecureHeaders
}
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ int = x.STSSeconds }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ bool = x.STSSubdomains }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ bool = x.STSPreload }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ bool = x.STSAlways }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ bool = x.FrameDeny }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ string = x.FrameOptions }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ bool = x.NoSniff }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ bool = x.XSSFilter }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ string = x.XSSProtection }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ string = x.Policy }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) {
	var _ string = x.PolicyReportOnly
}
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ string = x.PublicKey }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ string = x.Referrer }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ string = x.Permissions }
func _(x *github_com_weirlb_weir_l7_middleware.SecurityHeaderOptions) { var _ bool = x.Development }

type _ = github_com_weirlb_weir_l7_middleware.SourceCriterion

func _(x *github_com_weirlb_weir_l7_middleware.SourceCriterion) { var _ bool = x.Host }
func _(x *github_com_weirlb_weir_l7_middleware.SourceCriterion) { var _ string = x.Header }
func _(x *github_com_weirlb_weir_l7_middleware.SourceCriterion) {
	var _ github_com_weirlb_weir_l7_middleware.IPStrategy = x.IP
}
func _(x *github_com_weirlb_weir_l7_middleware.SourceCriterion) { var _ bool = x.PerRouter }

type _ = github_com_weirlb_weir_l7_middleware.StatusRewrite

func _(x *github_com_weirlb_weir_l7_middleware.StatusRewrite) { var _ int = x.First }
func _(x *github_com_weirlb_weir_l7_middleware.StatusRewrite) { var _ int = x.Last }
func _(x *github_com_weirlb_weir_l7_middleware.StatusRewrite) { var _ int = x.To }
func _() {
	var _ func(name string, prefixes []string) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.StripPrefix
}
func _() {
	var _ func(name string, expressions []*regexp.Regexp) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.StripPrefixRegex
}
func _() {
	var _ func(name string, total time.Duration) *github_com_weirlb_weir_l7_exchange.Middleware = github_com_weirlb_weir_l7_middleware.Timeout
}
func _() { var _ func(path string) string = github_com_weirlb_weir_l7_route.Argument }

type _ = github_com_weirlb_weir_l7_route.Encoded

func _(x *github_com_weirlb_weir_l7_route.Encoded) { var _ func(path []byte) bool = x.In }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_route.EncodedBackslash)-(2)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_route.EncodedHash)-(32)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_route.EncodedPercent)-(8)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_route.EncodedQuestionMark)-(16)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_route.EncodedSemicolon)-(4)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_l7_route.EncodedSlash)-(1)]
var _ = &github_com_weirlb_weir_l7_route.ErrEncoded
var _ = &github_com_weirlb_weir_l7_route.ErrEscape
var _ = &github_com_weirlb_weir_l7_route.ErrNeverMatches
var _ = &github_com_weirlb_weir_l7_route.ErrPathByte
var _ = &github_com_weirlb_weir_l7_route.ErrPathStart
var _ = &github_com_weirlb_weir_l7_route.ErrTraversal

func _() {
	var _ func(raw []byte, accept func(path []byte) bool) bool = github_com_weirlb_weir_l7_route.EveryReading
}

type _ = github_com_weirlb_weir_l7_route.Explanation[string]

func _(x *github_com_weirlb_weir_l7_route.Explanation[string]) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_l7_route.Explanation[string]) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_l7_route.Explanation[string]) {
	var _ *github_com_weirlb_weir_l7_route.Route[string] = x.Winner
}
func _(x *github_com_weirlb_weir_l7_route.Explanation[string]) { var _ string = x.Why }
func _(x *github_com_weirlb_weir_l7_route.Explanation[string]) {
	var _ []github_com_weirlb_weir_l7_route.RouteResult[string] = x.Verdicts
}

type _ = github_com_weirlb_weir_l7_route.Finding

func _(x *github_com_weirlb_weir_l7_route.Finding) { var _ = x.Matcher }
func _(x *github_com_weirlb_weir_l7_route.Finding) { var _ bool = x.Held }
func _(x *github_com_weirlb_weir_l7_route.Finding) { var _ string = x.Saw }
func _(x *github_com_weirlb_weir_l7_route.Finding) { var _ func() string = x.String }
func _(x *github_com_weirlb_weir_l7_route.Finding) *github_com_weirlb_weir_l7_route.MatcherResult {
	return x
}

type _ = github_com_weirlb_weir_l7_route.Headers

func _(x github_com_weirlb_weir_l7_route.Headers) {
	var _ func(name string, match func(value []byte) bool) bool = x.Any
}
func _(x interface {
	Any(name string, match func(value []byte) bool) bool
}) {
	var _ github_com_weirlb_weir_l7_route.Headers = x
}
func _() { var _ func(path []byte) bool = github_com_weirlb_weir_l7_route.LeavesRoot }

type _ = github_com_weirlb_weir_l7_route.MatcherResult

func _(x *github_com_weirlb_weir_l7_route.MatcherResult) { var _ = x.Matcher }
func _(x *github_com_weirlb_weir_l7_route.MatcherResult) { var _ bool = x.Held }
func _(x *github_com_weirlb_weir_l7_route.MatcherResult) { var _ string = x.Saw }
func _(x *github_com_weirlb_weir_l7_route.MatcherResult) { var _ func() string = x.String }
func _() {
	var _ func(routes []*github_com_weirlb_weir_l7_route.Route[string]) (*github_com_weirlb_weir_l7_route.Table[string], error) = github_com_weirlb_weir_l7_route.NewTable[string]
}
func _() {
	var _ func(raw []byte) (path []byte, changed bool, err error) = github_com_weirlb_weir_l7_route.NormalizePath
}

type _ = github_com_weirlb_weir_l7_route.Normalizer

func _(x *github_com_weirlb_weir_l7_route.Normalizer) { var _ bool = x.KeepEmpty }
func _(x *github_com_weirlb_weir_l7_route.Normalizer) {
	var _ github_com_weirlb_weir_l7_route.Encoded = x.Refuse
}
func _(x *github_com_weirlb_weir_l7_route.Normalizer) { var _ string = x.Semicolon }
func _(x *github_com_weirlb_weir_l7_route.Normalizer) {
	var _ func(raw []byte) (path []byte, ok bool) = x.AsSent
}
func _(x *github_com_weirlb_weir_l7_route.Normalizer) {
	var _ func(raw []byte) (path []byte, hiddenDots bool, err error) = x.Lenient
}
func _(x *github_com_weirlb_weir_l7_route.Normalizer) {
	var _ func(raw []byte) (path []byte, changed bool, err error) = x.Path
}
func _(x *github_com_weirlb_weir_l7_route.Normalizer) {
	var _ func(raw []byte) (query []byte, changed bool) = x.Query
}

type _ = github_com_weirlb_weir_l7_route.Request

func _(x *github_com_weirlb_weir_l7_route.Request) { var _ []byte = x.Host }
func _(x *github_com_weirlb_weir_l7_route.Request) { var _ []byte = x.Path }
func _(x *github_com_weirlb_weir_l7_route.Request) { var _ []byte = x.RawQuery }
func _(x *github_com_weirlb_weir_l7_route.Request) { var _ []byte = x.Method }
func _(x *github_com_weirlb_weir_l7_route.Request) {
	var _ github_com_weirlb_weir_l7_route.Headers = x.Headers
}
func _(x *github_com_weirlb_weir_l7_route.Request) { var _ net_netip.Addr = x.Client }
func _(x *github_com_weirlb_weir_l7_route.Request) { var _ bool = x.TLS }
func _(x *github_com_weirlb_weir_l7_route.Request) { var _ bool = x.RawPath }
func _(x *github_com_weirlb_weir_l7_route.Request) { var _ func() []byte = x.Hostname }

type _ = github_com_weirlb_weir_l7_route.Route[string]

func _(x *github_com_weirlb_weir_l7_route.Route[string]) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_l7_route.Route[string]) { var _ = x.Rule }
func _(x *github_com_weirlb_weir_l7_route.Route[string]) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_l7_route.Route[string]) { var _ int = x.Rank }
func _(x *github_com_weirlb_weir_l7_route.Route[string]) { var _ bool = x.TLS }
func _(x *github_com_weirlb_weir_l7_route.Route[string]) { var _ string = x.Value }

type _ = github_com_weirlb_weir_l7_route.RouteResult[string]

func _(x *github_com_weirlb_weir_l7_route.RouteResult[string]) {
	var _ *github_com_weirlb_weir_l7_route.Route[string] = x.Route
}
func _(x *github_com_weirlb_weir_l7_route.RouteResult[string]) { var _ bool = x.Matched }
func _(x *github_com_weirlb_weir_l7_route.RouteResult[string]) { var _ bool = x.OtherTLS }
func _(x *github_com_weirlb_weir_l7_route.RouteResult[string]) {
	var _ []github_com_weirlb_weir_l7_route.MatcherResult = x.Findings
}
func _(x *github_com_weirlb_weir_l7_route.RouteResult[string]) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_l7_route.Table[string]

func _(x *github_com_weirlb_weir_l7_route.Table[string]) {
	var _ func(req *github_com_weirlb_weir_l7_route.Request) github_com_weirlb_weir_l7_route.Explanation[string] = x.Explain
}
func _(x *github_com_weirlb_weir_l7_route.Table[string]) { var _ func(name []byte) bool = x.HasTLSHost }
func _(x *github_com_weirlb_weir_l7_route.Table[string]) {
	var _ func(req *github_com_weirlb_weir_l7_route.Request) (r *github_com_weirlb_weir_l7_route.Route[string], ok bool) = x.Match
}
func _(x *github_com_weirlb_weir_l7_route.Table[string]) {
	var _ func(names []string, routes []*github_com_weirlb_weir_l7_route.Route[string]) (*github_com_weirlb_weir_l7_route.Table[string], error) = x.Replace
}

type _ = github_com_weirlb_weir_l7_route.Verdict[string]

func _(x *github_com_weirlb_weir_l7_route.Verdict[string]) {
	var _ *github_com_weirlb_weir_l7_route.Route[string] = x.Route
}
func _(x *github_com_weirlb_weir_l7_route.Verdict[string]) { var _ bool = x.Matched }
func _(x *github_com_weirlb_weir_l7_route.Verdict[string]) { var _ bool = x.OtherTLS }
func _(x *github_com_weirlb_weir_l7_route.Verdict[string]) {
	var _ []github_com_weirlb_weir_l7_route.MatcherResult = x.Findings
}
func _(x *github_com_weirlb_weir_l7_route.Verdict[string]) { var _ func() string = x.String }
func _(x *github_com_weirlb_weir_l7_route.Verdict[string]) *github_com_weirlb_weir_l7_route.RouteResult[string] {
	return x
}

type _ = github_com_weirlb_weir_server.Build

func _(x *github_com_weirlb_weir_server.Build) { var _ string = x.Version }
func _(x *github_com_weirlb_weir_server.Build) { var _ string = x.Commit }
func _() {
	var _ func(cfg *github_com_weirlb_weir_config.Config) error = github_com_weirlb_weir_server.Check
}
func _() {
	var _ func(cfg *github_com_weirlb_weir_config.Config) []github_com_weirlb_weir_server.HostFinding = github_com_weirlb_weir_server.CheckHost
}
func _() {
	var _ func(cfg *github_com_weirlb_weir_config.Config, from github_com_weirlb_weir_config.Loader) []github_com_weirlb_weir_server.HostFinding = github_com_weirlb_weir_server.CheckServiceFiles
}
func _() {
	var _ func(middlewares map[string]github_com_weirlb_weir_server.MiddlewareFactory, cfg *github_com_weirlb_weir_config.Config) error = github_com_weirlb_weir_server.CheckWith
}
func _() {
	var _ func(cfg *github_com_weirlb_weir_config.Config, q github_com_weirlb_weir_server.Question) ([]github_com_weirlb_weir_server.Route, error) = github_com_weirlb_weir_server.Explain
}

type _ = github_com_weirlb_weir_server.HostFinding

func _(x *github_com_weirlb_weir_server.HostFinding) { var _ string = x.Text }
func _(x *github_com_weirlb_weir_server.HostFinding) { var _ string = x.Mend }
func _(x *github_com_weirlb_weir_server.HostFinding) *github_com_weirlb_weir_server.HostFinding {
	return x
}

type _ = github_com_weirlb_weir_server.Log

func _(x *github_com_weirlb_weir_server.Log) { var _ *log_slog.Logger = x.Logger }
func _(x *github_com_weirlb_weir_server.Log) { var _ func(msg string, args ...any) = x.Debug }
func _(x *github_com_weirlb_weir_server.Log) {
	var _ func(ctx context.Context, msg string, args ...any) = x.DebugContext
}
func _(x *github_com_weirlb_weir_server.Log) {
	var _ func(ctx context.Context, level log_slog.Level) bool = x.Enabled
}
func _(x *github_com_weirlb_weir_server.Log) { var _ func(msg string, args ...any) = x.Error }
func _(x *github_com_weirlb_weir_server.Log) {
	var _ func(ctx context.Context, msg string, args ...any) = x.ErrorContext
}
func _(x *github_com_weirlb_weir_server.Log) { var _ func() log_slog.Handler = x.Handler }
func _(x *github_com_weirlb_weir_server.Log) { var _ func(msg string, args ...any) = x.Info }
func _(x *github_com_weirlb_weir_server.Log) {
	var _ func(ctx context.Context, msg string, args ...any) = x.InfoContext
}
func _(x *github_com_weirlb_weir_server.Log) {
	var _ func(ctx context.Context, level log_slog.Level, msg string, args ...any) = x.Log
}
func _(x *github_com_weirlb_weir_server.Log) {
	var _ func(ctx context.Context, level log_slog.Level, msg string, attrs ...log_slog.Attr) = x.LogAttrs
}
func _(x *github_com_weirlb_weir_server.Log) { var _ func(msg string, args ...any) = x.Warn }
func _(x *github_com_weirlb_weir_server.Log) {
	var _ func(ctx context.Context, msg string, args ...any) = x.WarnContext
}
func _(x *github_com_weirlb_weir_server.Log) { var _ func(args ...any) *log_slog.Logger = x.With }
func _(x *github_com_weirlb_weir_server.Log) { var _ func(name string) *log_slog.Logger = x.WithGroup }

type _ = github_com_weirlb_weir_server.Maker

func _(x *github_com_weirlb_weir_server.Maker) *github_com_weirlb_weir_server.MiddlewareFactory {
	return x
}

type _ = github_com_weirlb_weir_server.MiddlewareFactory

func _(x *github_com_weirlb_weir_server.MiddlewareFactory) *github_com_weirlb_weir_server.MiddlewareFactory {
	return x
}
func _() {
	var _ func(o github_com_weirlb_weir_server.Options) *github_com_weirlb_weir_server.Server = github_com_weirlb_weir_server.New
}
func _() {
	var _ func(w io.Writer) *github_com_weirlb_weir_server.Log = github_com_weirlb_weir_server.NewLog
}

type _ = github_com_weirlb_weir_server.Options

func _(x *github_com_weirlb_weir_server.Options) {
	var _ *github_com_weirlb_weir_config.Config = x.Config
}
func _(x *github_com_weirlb_weir_server.Options) {
	var _ func() (*github_com_weirlb_weir_config.Config, error) = x.Load
}
func _(x *github_com_weirlb_weir_server.Options) { var _ bool = x.Watch }
func _(x *github_com_weirlb_weir_server.Options) { var _ <-chan os.Signal = x.Signals }
func _(x *github_com_weirlb_weir_server.Options) { var _ *github_com_weirlb_weir_server.Log = x.Log }
func _(x *github_com_weirlb_weir_server.Options) { var _ github_com_weirlb_weir_server.Build = x.Build }
func _(x *github_com_weirlb_weir_server.Options) { var _ log_slog.Handler = x.LogHandler }
func _(x *github_com_weirlb_weir_server.Options) {
	var _ map[string]github_com_weirlb_weir_server.MiddlewareFactory = x.Middlewares
}
func _(x *github_com_weirlb_weir_server.Options) { var _ string = x.StateDir }
func _(x *github_com_weirlb_weir_server.Options) { var _ string = x.Instance }
func _(x *github_com_weirlb_weir_server.Options) { var _ int = x.SpareAdminPorts }

type _ = github_com_weirlb_weir_server.Question

func _(x *github_com_weirlb_weir_server.Question)                                         { var _ *net_url.URL = x.URL }
func _(x *github_com_weirlb_weir_server.Question)                                         { var _ string = x.Method }
func _(x *github_com_weirlb_weir_server.Question)                                         { var _ net_http.Header = x.Header }
func _(x *github_com_weirlb_weir_server.Question)                                         { var _ net_netip.Addr = x.Client }
func _(x *github_com_weirlb_weir_server.Question)                                         { var _ string = x.Entrypoint }
func _(x *github_com_weirlb_weir_server.Question) *github_com_weirlb_weir_server.Question { return x }
func _() {
	var _ func(module string, createConfig func() *string, newHandler func(ctx context.Context, next net_http.Handler, config *string, name string) (net_http.Handler, error)) = github_com_weirlb_weir_server.RegisterPlugin[string, net_http.Handler]
}

type _ = github_com_weirlb_weir_server.Route

func _(x *github_com_weirlb_weir_server.Route) { var _ string = x.Entrypoint }
func _(x *github_com_weirlb_weir_server.Route) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_server.Route) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_server.Route) { var _ string = x.Router }
func _(x *github_com_weirlb_weir_server.Route) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_server.Route) { var _ []string = x.Middlewares }
func _(x *github_com_weirlb_weir_server.Route) { var _ []string = x.Below }
func _(x *github_com_weirlb_weir_server.Route) { var _ string = x.Why }
func _(x *github_com_weirlb_weir_server.Route) {
	var _ []github_com_weirlb_weir_server.RouteVerdict = x.Verdicts
}
func _(x *github_com_weirlb_weir_server.Route) *github_com_weirlb_weir_server.Route { return x }

type _ = github_com_weirlb_weir_server.RouteVerdict

func _(x *github_com_weirlb_weir_server.RouteVerdict) { var _ string = x.Router }
func _(x *github_com_weirlb_weir_server.RouteVerdict) { var _ string = x.Rule }
func _(x *github_com_weirlb_weir_server.RouteVerdict) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_server.RouteVerdict) { var _ bool = x.Matched }
func _(x *github_com_weirlb_weir_server.RouteVerdict) { var _ string = x.Finding }
func _(x *github_com_weirlb_weir_server.RouteVerdict) *github_com_weirlb_weir_server.RouteVerdict {
	return x
}
func _() {
	var _ func(from github_com_weirlb_weir_config.Loader, o github_com_weirlb_weir_server.Options) (err error) = github_com_weirlb_weir_server.Serve
}

type _ = github_com_weirlb_weir_server.Server

func _(x *github_com_weirlb_weir_server.Server) {
	var _ func(parts github_com_weirlb_weir_admin.Part, f github_com_weirlb_weir_admin.Filter) *github_com_weirlb_weir_admin.State = x.FilteredState
}
func _(x *github_com_weirlb_weir_server.Server) { var _ func() []string = x.NotReady }
func _(x *github_com_weirlb_weir_server.Server) { var _ func() <-chan struct{} = x.Ready }
func _(x *github_com_weirlb_weir_server.Server) { var _ func(ctx context.Context) error = x.Reload }
func _(x *github_com_weirlb_weir_server.Server) { var _ func(ctx context.Context) error = x.Run }
func _(x *github_com_weirlb_weir_server.Server) {
	var _ func(ctx context.Context, want github_com_weirlb_weir_admin.SetPrimary) (github_com_weirlb_weir_admin.Ordered, error) = x.SetPrimary
}
func _(x *github_com_weirlb_weir_server.Server) {
	var _ func() *github_com_weirlb_weir_admin.State = x.State
}
func _(x *github_com_weirlb_weir_server.Server) {
	var _ func(parts github_com_weirlb_weir_admin.Part) *github_com_weirlb_weir_admin.State = x.StateOf
}

type _ = github_com_weirlb_weir_sni.Alert

func _(x *github_com_weirlb_weir_sni.Alert) { var _ func(dst []byte) []byte = x.Append }
func _(x *github_com_weirlb_weir_sni.Alert) { var _ func() string = x.String }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertAccessDenied)-(49)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertDecodeError)-(50)]

func _() {
	var _ func(err error) github_com_weirlb_weir_sni.Alert = github_com_weirlb_weir_sni.AlertFor
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertHandshakeFailure)-(40)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertIllegalParameter)-(47)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertInternalError)-(80)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertNoApplicationProtocol)-(120)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertProtocolVersion)-(70)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertRecordOverflow)-(22)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertUnexpectedMessage)-(10)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.AlertUnrecognizedName)-(112)]

type _ = github_com_weirlb_weir_sni.Builder[string]

func _(x *github_com_weirlb_weir_sni.Builder[string]) {
	var _ func(kind github_com_weirlb_weir_sni.Kind, name string, value string) error = x.Add
}
func _(x *github_com_weirlb_weir_sni.Builder[string]) {
	var _ func() *github_com_weirlb_weir_sni.Table[string] = x.Build
}
func _(x *github_com_weirlb_weir_sni.Builder[string]) {
	var _ func(kind github_com_weirlb_weir_sni.Kind, name string) (*string, error) = x.Slot
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.Default)-(4)]
var _ = &github_com_weirlb_weir_sni.ErrMalformed
var _ = &github_com_weirlb_weir_sni.ErrNotTLS
var _ = &github_com_weirlb_weir_sni.ErrSSLv2
var _ = &github_com_weirlb_weir_sni.ErrShort
var _ = &github_com_weirlb_weir_sni.ErrTooLarge
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.Exact)-(1)]

type _ = github_com_weirlb_weir_sni.Hello

func _(x *github_com_weirlb_weir_sni.Hello) { var _ []byte = x.ServerName }
func _(x *github_com_weirlb_weir_sni.Hello) { var _ bool = x.ECH }
func _(x *github_com_weirlb_weir_sni.Hello) { var _ func() iter.Seq[[]byte] = x.ALPN }
func _(x *github_com_weirlb_weir_sni.Hello) { var _ func(protocol string) bool = x.HasALPN }
func _(x *github_com_weirlb_weir_sni.Hello) { var _ func() (highest uint16) = x.MaxVersion }
func _(x *github_com_weirlb_weir_sni.Hello) { var _ func() iter.Seq[uint16] = x.Versions }
func _(x *github_com_weirlb_weir_sni.Hello) {
	var _ func(protocols ...string) github_com_weirlb_weir_sni.Hello = x.WithALPN
}
func _(x *github_com_weirlb_weir_sni.Hello) {
	var _ func() *github_com_weirlb_weir_sni.Hello = x.WithRawName
}
func _(x *github_com_weirlb_weir_sni.Hello) {
	var _ func(name string) github_com_weirlb_weir_sni.Hello = x.WithSentName
}

type _ = github_com_weirlb_weir_sni.Kind

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.MaxHello)-(32768)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.MaxRecords)-(256)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.MaxStream)-(34048)]

func _() {
	var _ func() *github_com_weirlb_weir_sni.Builder[string] = github_com_weirlb_weir_sni.NewBuilder[string]
}
func _() {
	var _ func(b []byte) (github_com_weirlb_weir_sni.Hello, error) = github_com_weirlb_weir_sni.Parse
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.Regexp)-(3)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.Subdomains)-(5)]

type _ = github_com_weirlb_weir_sni.Table[string]

func _(x *github_com_weirlb_weir_sni.Table[string]) {
	var _ func(name []byte) (value string, ok bool) = x.First
}
func _(x *github_com_weirlb_weir_sni.Table[string]) {
	var _ func(name []byte) iter.Seq[string] = x.Lookup
}
func _(x *github_com_weirlb_weir_sni.Table[string]) {
	var _ func(names []string, update func(name string, old string) (string, bool)) (*github_com_weirlb_weir_sni.Table[string], error) = x.Update
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_sni.Wildcard)-(2)]

type _ = github_com_weirlb_weir_upstream.Backend

func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() int64 = x.Active }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func(in int64, out int64) = x.AddBytes }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func(took time.Duration) = x.AddConnect }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func(timedOut bool) = x.AddConnectFailure }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func(took time.Duration) = x.AddFirstByte }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() net_netip.AddrPort = x.Addr }
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func() github_com_weirlb_weir_upstream.Latencies = x.ConnectLatencies
}
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() bool = x.Draining }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() bool = x.Ejected }
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func() github_com_weirlb_weir_upstream.Endpoint = x.Endpoint
}
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func() github_com_weirlb_weir_upstream.Latencies = x.FirstByteLatencies
}
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func() github_com_weirlb_weir_upstream.Health = x.Health
}
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() uint64 = x.ID }
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func() github_com_weirlb_weir_upstream.Key = x.Key
}
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() int64 = x.Peak }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() bool = x.PortClosed }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() int64 = x.Reserved }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func(since time.Time) = x.SetAwaited }
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func(on bool, now time.Time) = x.SetDraining
}
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func(e github_com_weirlb_weir_upstream.Endpoint) = x.SetEndpoint
}
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func(h github_com_weirlb_weir_upstream.Health, now time.Time) = x.SetHealth
}
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func(since time.Time) = x.SetInService }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func(rank int) = x.SetLastResort }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func(service string) = x.SetService }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() = x.SetSilent }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func(suspect bool) = x.SetSuspect }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() = x.SetUnproven }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() bool = x.Silent }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() bool = x.Stalled }
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func() github_com_weirlb_weir_upstream.BackendStats = x.Stats
}
func _(x *github_com_weirlb_weir_upstream.Backend) {
	var _ func() github_com_weirlb_weir_upstream.Status = x.Status
}
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() bool = x.Suspect }
func _(x *github_com_weirlb_weir_upstream.Backend) { var _ func() time.Time = x.SuspendedAt }

type _ = github_com_weirlb_weir_upstream.BackendStats

func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ int64 = x.Active }
func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ uint64 = x.Connections }
func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ uint64 = x.ConnectFailures }
func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ uint64 = x.ConnectTimeouts }
func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ uint64 = x.BytesIn }
func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ uint64 = x.BytesOut }
func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ int64 = x.Ejections }
func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ int = x.FailureStreak }
func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ time.Duration = x.LastConnect }
func _(x *github_com_weirlb_weir_upstream.BackendStats) { var _ time.Duration = x.FirstByte }

type _ = github_com_weirlb_weir_upstream.Balancer

func _(x github_com_weirlb_weir_upstream.Balancer) {
	var _ func(key uint64, skip github_com_weirlb_weir_upstream.ExcludedBackends) *github_com_weirlb_weir_upstream.Backend = x.Pick
}
func _(x interface {
	Pick(key uint64, skip github_com_weirlb_weir_upstream.ExcludedBackends) *github_com_weirlb_weir_upstream.Backend
}) {
	var _ github_com_weirlb_weir_upstream.Balancer = x
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_upstream.BriefSilence)-(2000000000)]

type _ = github_com_weirlb_weir_upstream.Child

func _(x *github_com_weirlb_weir_upstream.Child) {
	var _ github_com_weirlb_weir_upstream.Chooser = x.Chooser
}
func _(x *github_com_weirlb_weir_upstream.Child) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_upstream.Child) { var _ string = x.Name }
func _() {
	var _ func(c github_com_weirlb_weir_upstream.Chooser, key uint64, tried []*github_com_weirlb_weir_upstream.Backend) *github_com_weirlb_weir_upstream.Pool = github_com_weirlb_weir_upstream.ChooseUntried
}

type _ = github_com_weirlb_weir_upstream.Chooser

func _(x github_com_weirlb_weir_upstream.Chooser) {
	var _ func(key uint64) (*github_com_weirlb_weir_upstream.Pool, bool) = x.Choose
}
func _(x interface {
	Choose(key uint64) (*github_com_weirlb_weir_upstream.Pool, bool)
}) {
	var _ github_com_weirlb_weir_upstream.Chooser = x
}

type _ = github_com_weirlb_weir_upstream.ConnResults

func _(x *github_com_weirlb_weir_upstream.ConnResults) { var _ int = x.Failures }
func _(x *github_com_weirlb_weir_upstream.ConnResults) { var _ time.Time = x.Failed }
func _(x *github_com_weirlb_weir_upstream.ConnResults) { var _ time.Time = x.Served }

type _ = github_com_weirlb_weir_upstream.ConnectOptions

func _(x *github_com_weirlb_weir_upstream.ConnectOptions) { var _ time.Duration = x.Timeout }
func _(x *github_com_weirlb_weir_upstream.ConnectOptions) { var _ int = x.Retries }
func _(x *github_com_weirlb_weir_upstream.ConnectOptions) { var _ int = x.SameServer }
func _(x *github_com_weirlb_weir_upstream.ConnectOptions) { var _ bool = x.NoResend }
func _(x *github_com_weirlb_weir_upstream.ConnectOptions) { var _ bool = x.AwaitSilent }

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_upstream.Down)-(2)]

type _ = github_com_weirlb_weir_upstream.Endpoint

func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ net_netip.AddrPort = x.Addr }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ int = x.Priority }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ string = x.Name }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ int = x.MaxConnections }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ uint16 = x.CheckPort }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ uint32 = x.Position }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ string = x.Host }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ string = x.Path }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ string = x.Zone }
func _(x *github_com_weirlb_weir_upstream.Endpoint) { var _ func() string = x.ServerName }

var _ = &github_com_weirlb_weir_upstream.ErrFull
var _ = &github_com_weirlb_weir_upstream.ErrNoBackend
var _ = &github_com_weirlb_weir_upstream.ErrQueueFull

type _ = github_com_weirlb_weir_upstream.ExcludedBackends

func _(x *github_com_weirlb_weir_upstream.ExcludedBackends) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) bool = x.Add
}
func _(x *github_com_weirlb_weir_upstream.ExcludedBackends) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) bool = x.Has
}

type _ = github_com_weirlb_weir_upstream.Failover

func _(x *github_com_weirlb_weir_upstream.Failover) {
	var _ github_com_weirlb_weir_upstream.Chooser = x.Service
}
func _(x *github_com_weirlb_weir_upstream.Failover) {
	var _ github_com_weirlb_weir_upstream.Chooser = x.Fallback
}
func _(x *github_com_weirlb_weir_upstream.Failover) {
	var _ func(key uint64) (*github_com_weirlb_weir_upstream.Pool, bool) = x.Choose
}

const _ = github_com_weirlb_weir_upstream.First
const _ = github_com_weirlb_weir_upstream.HRW

func _() {
	var _ func(c github_com_weirlb_weir_upstream.Chooser, p *github_com_weirlb_weir_upstream.Pool) bool = github_com_weirlb_weir_upstream.HasAlternative
}
func _() {
	var _ func(c github_com_weirlb_weir_upstream.Chooser) bool = github_com_weirlb_weir_upstream.HasPreferred
}

type _ = github_com_weirlb_weir_upstream.HashKey

func _(x *github_com_weirlb_weir_upstream.HashKey) { var _ func() bool = x.Valid }

type _ = github_com_weirlb_weir_upstream.Health

func _(x *github_com_weirlb_weir_upstream.Health) { var _ func() string = x.String }

type _ = github_com_weirlb_weir_upstream.HighestRandomWeight

func _(x *github_com_weirlb_weir_upstream.HighestRandomWeight) {
	var _ func(key uint64) (*github_com_weirlb_weir_upstream.Pool, bool) = x.Choose
}

type _ = github_com_weirlb_weir_upstream.Key

func _(x *github_com_weirlb_weir_upstream.Key) { var _ string = x.Service }
func _(x *github_com_weirlb_weir_upstream.Key) { var _ net_netip.AddrPort = x.Addr }
func _(x *github_com_weirlb_weir_upstream.Key) { var _ func() string = x.String }
func _() {
	var _ func(k github_com_weirlb_weir_upstream.HashKey, client net_netip.AddrPort, sni string) uint64 = github_com_weirlb_weir_upstream.KeyOf[string]
}

type _ = github_com_weirlb_weir_upstream.Latencies

func _(x *github_com_weirlb_weir_upstream.Latencies) {
	var _ func(m *github_com_weirlb_weir_upstream.Latencies) = x.Add
}
func _(x *github_com_weirlb_weir_upstream.Latencies) {
	var _ func(share float64) time.Duration = x.Quantile
}
func _(x *github_com_weirlb_weir_upstream.Latencies) {
	var _ func(shares ...float64) []time.Duration = x.Quantiles
}
func _(x *github_com_weirlb_weir_upstream.Latencies) {
	var _ func(earlier *github_com_weirlb_weir_upstream.Latencies) (d github_com_weirlb_weir_upstream.Latencies) = x.Since
}

type _ = github_com_weirlb_weir_upstream.LatencyCounters

func _(x *github_com_weirlb_weir_upstream.LatencyCounters) { var _ func(d time.Duration) = x.Add }
func _(x *github_com_weirlb_weir_upstream.LatencyCounters) {
	var _ func() (l github_com_weirlb_weir_upstream.Latencies) = x.Load
}

const _ = github_com_weirlb_weir_upstream.LeastConn
const _ = github_com_weirlb_weir_upstream.LeastTime
const _ = github_com_weirlb_weir_upstream.Maglev

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_upstream.MaxEjectionTime)-(300000000000)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_upstream.MaxWeight)-(65535)]

func _() { var _ func(service string) uint64 = github_com_weirlb_weir_upstream.NameID }
func _() {
	var _ func(service string, e github_com_weirlb_weir_upstream.Endpoint) *github_com_weirlb_weir_upstream.Backend = github_com_weirlb_weir_upstream.NewBackend
}
func _() {
	var _ func(s github_com_weirlb_weir_upstream.Strategy, set []github_com_weirlb_weir_upstream.WeightedBackend, cursor *sync_atomic.Uint64) github_com_weirlb_weir_upstream.Balancer = github_com_weirlb_weir_upstream.NewBalancer
}
func _() {
	var _ func(children []github_com_weirlb_weir_upstream.Child) github_com_weirlb_weir_upstream.Chooser = github_com_weirlb_weir_upstream.NewHighestRandomWeight
}
func _() {
	var _ func(service string, notify func(*github_com_weirlb_weir_upstream.Backend)) *github_com_weirlb_weir_upstream.Pool = github_com_weirlb_weir_upstream.NewPool
}
func _() {
	var _ func(children []github_com_weirlb_weir_upstream.Child) *github_com_weirlb_weir_upstream.Weighted = github_com_weirlb_weir_upstream.NewWeighted
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_upstream.NumLatencyBuckets)-(82)]

type _ = github_com_weirlb_weir_upstream.Options

func _(x *github_com_weirlb_weir_upstream.Options) {
	var _ github_com_weirlb_weir_upstream.Strategy = x.Strategy
}
func _(x *github_com_weirlb_weir_upstream.Options) {
	var _ github_com_weirlb_weir_upstream.HashKey = x.HashKey
}
func _(x *github_com_weirlb_weir_upstream.Options) {
	var _ github_com_weirlb_weir_upstream.PassiveOptions = x.Passive
}
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.IgnorePort }
func _(x *github_com_weirlb_weir_upstream.Options) {
	var _ github_com_weirlb_weir_upstream.StickTable = x.Stick
}
func _(x *github_com_weirlb_weir_upstream.Options) { var _ time.Duration = x.SlowStart }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ int = x.PanicThreshold }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.Probed }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.Stateless }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ time.Duration = x.HoldFor }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ time.Time = x.HeldUntil }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.Discovering }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.ActiveStandby }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.Switching }
func _(x *github_com_weirlb_weir_upstream.Options) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Active
}
func _(x *github_com_weirlb_weir_upstream.Options) {
	var _ github_com_weirlb_weir_upstream.ConnectOptions = x.Connect
}
func _(x *github_com_weirlb_weir_upstream.Options) {
	var _ github_com_weirlb_weir_upstream.QueueOptions = x.Queue
}
func _(x *github_com_weirlb_weir_upstream.Options) { var _ int = x.ProxyProtocol }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ *crypto_tls.Config = x.TLS }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.MySQL }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.Database }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ *crypto_rsa.PrivateKey = x.PasswordKey }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ int = x.Responses }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.CloseOnDown }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.KeepPort }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ time.Duration = x.Rebalance }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ time.Duration = x.ResponseTimeout }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.TFTP }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ uint8 = x.ProxyTLVs }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ net_netip.Addr = x.Source }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.Datagrams }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.ProbedByRequest }
func _(x *github_com_weirlb_weir_upstream.Options) {
	var _ *github_com_weirlb_weir_upstream.Zones = x.Zones
}
func _(x *github_com_weirlb_weir_upstream.Options) { var _ bool = x.Postgres }
func _(x *github_com_weirlb_weir_upstream.Options) { var _ func() bool = x.UsesKey }

const _ = github_com_weirlb_weir_upstream.P2C

type _ = github_com_weirlb_weir_upstream.PassiveOptions

func _(x *github_com_weirlb_weir_upstream.PassiveOptions) { var _ int = x.MaxFailedAttempts }
func _(x *github_com_weirlb_weir_upstream.PassiveOptions) { var _ time.Duration = x.FailureWindow }
func _(x *github_com_weirlb_weir_upstream.PassiveOptions) { var _ time.Duration = x.EjectionTime }
func _(x *github_com_weirlb_weir_upstream.PassiveOptions) { var _ int = x.MaxEjectionPercent }
func _(x *github_com_weirlb_weir_upstream.PassiveOptions) { var _ bool = x.EjectLast }

const _ = github_com_weirlb_weir_upstream.Payload

type _ = github_com_weirlb_weir_upstream.PayloadRange

func _(x *github_com_weirlb_weir_upstream.PayloadRange) { var _ int = x.Offset }
func _(x *github_com_weirlb_weir_upstream.PayloadRange) { var _ int = x.Length }
func _(x *github_com_weirlb_weir_upstream.PayloadRange) { var _ func(datagram []byte) uint64 = x.KeyOf }

type _ = github_com_weirlb_weir_upstream.Placed

func _(x *github_com_weirlb_weir_upstream.Placed) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_upstream.Placed) { var _ uint64 = x.Key }

type _ = github_com_weirlb_weir_upstream.Pool

func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(key uint64, tried []*github_com_weirlb_weir_upstream.Backend, now time.Time) (*github_com_weirlb_weir_upstream.Backend, error) = x.Acquire
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) error = x.AcquireBackend
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(now time.Time) *github_com_weirlb_weir_upstream.Backend = x.AcquireMoved
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(key uint64, tried []*github_com_weirlb_weir_upstream.Backend, now time.Time) (*github_com_weirlb_weir_upstream.Backend, error) = x.AcquireTentatively
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) error = x.AcquireThis
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func(now time.Time) bool = x.AllowReconnect }
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func(now time.Time) bool = x.AllowRetry }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(now time.Time) bool = x.AllowRetryAfterRefusal
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) = x.Answered
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) bool = x.AnswersProbes
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func() = x.AssumeTwoWay }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, client net_netip.AddrPort, now time.Time) = x.Avoid
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, client net_netip.AddrPort, now time.Time) (since time.Time, avoided bool) = x.Avoided
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func() []*github_com_weirlb_weir_upstream.Backend = x.Backends
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, sent time.Time) = x.Bypassed
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) time.Time = x.BypassedAt
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(w *github_com_weirlb_weir_upstream.Waiter) bool = x.Cancel
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(uint64) (*github_com_weirlb_weir_upstream.Pool, bool) = x.Choose
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) github_com_weirlb_weir_upstream.ConnResults = x.ConnResults
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) = x.Connected
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) = x.Failed
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, widely bool, now time.Time) = x.FailedQueries
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) time.Time = x.FailedQueriesAt
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) bool = x.FailsWidely
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(id uint64) *github_com_weirlb_weir_upstream.Backend = x.Find
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) = x.FlowAnswered
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) = x.FlowOpened
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func() []*github_com_weirlb_weir_upstream.Backend = x.Former
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func() bool = x.HasUsable }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func() map[net_netip.AddrPort]net_netip.AddrPort = x.HashAddrs
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func() bool = x.Held }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) time.Time = x.IgnoredFlowsAt
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func() []github_com_weirlb_weir_upstream.WeightedBackend = x.InUse
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) bool = x.IsStandby
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func() bool = x.Moving }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) bool = x.NoRoute
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) = x.Occupy
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(suspect func(*github_com_weirlb_weir_upstream.Backend)) = x.OnFirstFailure
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func(f func()) = x.OnHold }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func() github_com_weirlb_weir_upstream.Options = x.Options
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(began time.Time, queued time.Time, now time.Time) time.Duration = x.Patience
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, since time.Time) bool = x.Quiet
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, since time.Time) bool = x.QuietAlone
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(to []*github_com_weirlb_weir_upstream.Backend) *github_com_weirlb_weir_upstream.Rebalance = x.Rebalance
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) = x.Refused
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) = x.Release
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(key uint64, tried []*github_com_weirlb_weir_upstream.Backend, b *github_com_weirlb_weir_upstream.Backend) = x.Remember
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, n int64) = x.Reserve
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) = x.Responded
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) = x.Resume
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func() string = x.Service }
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func(service string) = x.SetService }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) github_com_weirlb_weir_upstream.ConnResults = x.Sight
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func() bool = x.Sound }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) net_netip.Addr = x.Source
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) = x.Stalled
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func() github_com_weirlb_weir_upstream.PoolStats = x.Stats
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, now time.Time) = x.Succeeded
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func(since time.Time) bool = x.SucceededSince }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(refused []*github_com_weirlb_weir_upstream.Backend, now time.Time) bool = x.Suspend
}
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func() (sum uint64, ok bool) = x.TableSum }
func _(x *github_com_weirlb_weir_upstream.Pool) { var _ func() bool = x.TwoWay }
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend, since time.Time, now time.Time) = x.Unanswered
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(o github_com_weirlb_weir_upstream.Options, backends []*github_com_weirlb_weir_upstream.Backend, now time.Time) (next time.Time) = x.Update
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) bool = x.Uses
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(w *github_com_weirlb_weir_upstream.Waiter) error = x.Wait
}
func _(x *github_com_weirlb_weir_upstream.Pool) {
	var _ func(suspect func(*github_com_weirlb_weir_upstream.Backend)) = x.Watch
}

type _ = github_com_weirlb_weir_upstream.PoolStats

func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ int = x.Backends }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ int = x.Usable }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ int = x.InUse }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ int = x.Tier }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ bool = x.Panic }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ int64 = x.Waiting }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ uint64 = x.QueueOverflows }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ uint64 = x.Retries }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ uint64 = x.RetriesRefused }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ bool = x.Switching }
func _(x *github_com_weirlb_weir_upstream.PoolStats) { var _ bool = x.Refusing }
func _() {
	var _ func(c github_com_weirlb_weir_upstream.Chooser) []*github_com_weirlb_weir_upstream.Pool = github_com_weirlb_weir_upstream.Pools
}

type _ = github_com_weirlb_weir_upstream.QueueOptions

func _(x *github_com_weirlb_weir_upstream.QueueOptions) { var _ int = x.Limit }
func _(x *github_com_weirlb_weir_upstream.QueueOptions) { var _ int = x.MaxBytes }
func _(x *github_com_weirlb_weir_upstream.QueueOptions) { var _ time.Duration = x.Timeout }

const _ = github_com_weirlb_weir_upstream.Random

type _ = github_com_weirlb_weir_upstream.Rebalance

func _(x *github_com_weirlb_weir_upstream.Rebalance) {
	var _ func(c github_com_weirlb_weir_upstream.Placed) bool = x.Move
}
func _(x *github_com_weirlb_weir_upstream.Rebalance) {
	var _ func(open map[*github_com_weirlb_weir_upstream.Backend]int) = x.Plan
}
func _(x *github_com_weirlb_weir_upstream.Rebalance) {
	var _ func() (ended int, surplus int) = x.Progress
}
func _(x *github_com_weirlb_weir_upstream.Rebalance) {
	var _ func(c github_com_weirlb_weir_upstream.Placed) bool = x.Select
}
func _(x *github_com_weirlb_weir_upstream.Rebalance) { var _ func() = x.Stop }
func _(x *github_com_weirlb_weir_upstream.Rebalance) { var _ func() = x.Undo }

const _ = github_com_weirlb_weir_upstream.SNI

func _() {
	var _ func(key uint64, service uint64, weight int) float64 = github_com_weirlb_weir_upstream.Score
}

type _ = github_com_weirlb_weir_upstream.Share

func _(x *github_com_weirlb_weir_upstream.Share) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_upstream.Share) { var _ int = x.Weight }
func _(x *github_com_weirlb_weir_upstream.Share) *github_com_weirlb_weir_upstream.WeightedBackend {
	return x
}
func _() { var _ func(addr net_netip.AddrPort) string = github_com_weirlb_weir_upstream.Show }

type _ = github_com_weirlb_weir_upstream.Sight

func _(x *github_com_weirlb_weir_upstream.Sight) { var _ int = x.Failures }
func _(x *github_com_weirlb_weir_upstream.Sight) { var _ time.Time = x.Failed }
func _(x *github_com_weirlb_weir_upstream.Sight) { var _ time.Time = x.Served }
func _(x *github_com_weirlb_weir_upstream.Sight) *github_com_weirlb_weir_upstream.ConnResults {
	return x
}

type _ = github_com_weirlb_weir_upstream.Skip

func _(x *github_com_weirlb_weir_upstream.Skip) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) bool = x.Add
}
func _(x *github_com_weirlb_weir_upstream.Skip) {
	var _ func(b *github_com_weirlb_weir_upstream.Backend) bool = x.Has
}
func _(x *github_com_weirlb_weir_upstream.Skip) *github_com_weirlb_weir_upstream.ExcludedBackends {
	return x
}
func _() {
	var _ func(source net_netip.Addr, server net_netip.AddrPort) net_netip.Addr = github_com_weirlb_weir_upstream.SourceFor
}

const _ = github_com_weirlb_weir_upstream.SourceIP
const _ = github_com_weirlb_weir_upstream.SourceIPPort

type _ = github_com_weirlb_weir_upstream.Status

func _(x *github_com_weirlb_weir_upstream.Status) {
	var _ github_com_weirlb_weir_upstream.Endpoint = x.Endpoint
}
func _(x *github_com_weirlb_weir_upstream.Status) {
	var _ github_com_weirlb_weir_upstream.Health = x.Health
}
func _(x *github_com_weirlb_weir_upstream.Status) { var _ bool = x.Silent }
func _(x *github_com_weirlb_weir_upstream.Status) { var _ bool = x.Suspect }
func _(x *github_com_weirlb_weir_upstream.Status) { var _ bool = x.Unproven }
func _(x *github_com_weirlb_weir_upstream.Status) { var _ bool = x.Draining }
func _(x *github_com_weirlb_weir_upstream.Status) { var _ int = x.LastResort }
func _(x *github_com_weirlb_weir_upstream.Status) { var _ time.Time = x.Since }
func _(x *github_com_weirlb_weir_upstream.Status) { var _ time.Time = x.EjectedUntil }
func _(x *github_com_weirlb_weir_upstream.Status) { var _ int64 = x.Ejections }
func _(x *github_com_weirlb_weir_upstream.Status) { var _ func() bool = x.Ejected }
func _(x *github_com_weirlb_weir_upstream.Status) { var _ func() string = x.ServerName }

type _ = github_com_weirlb_weir_upstream.StickTable

func _(x github_com_weirlb_weir_upstream.StickTable) {
	var _ func(key uint64) (server uint64) = x.Lookup
}
func _(x github_com_weirlb_weir_upstream.StickTable) {
	var _ func(key uint64, old uint64, server uint64) bool = x.Swap
}
func _(x interface {
	Lookup(key uint64) (server uint64)
	Swap(key uint64, old uint64, server uint64) bool
}) {
	var _ github_com_weirlb_weir_upstream.StickTable = x
}
func _() {
	var _ func() (all []github_com_weirlb_weir_upstream.Strategy) = github_com_weirlb_weir_upstream.Strategies
}

type _ = github_com_weirlb_weir_upstream.Strategy

func _(x *github_com_weirlb_weir_upstream.Strategy) { var _ func() bool = x.Hashes }
func _(x *github_com_weirlb_weir_upstream.Strategy) {
	var _ func() github_com_weirlb_weir_upstream.Traits = x.Traits
}
func _(x *github_com_weirlb_weir_upstream.Strategy) { var _ func() bool = x.Valid }

type _ = github_com_weirlb_weir_upstream.Traits

func _(x *github_com_weirlb_weir_upstream.Traits) { var _ bool = x.Hashes }
func _(x *github_com_weirlb_weir_upstream.Traits) { var _ bool = x.CountsConnections }
func _(x *github_com_weirlb_weir_upstream.Traits) { var _ bool = x.Ordered }
func _(x *github_com_weirlb_weir_upstream.Traits) { var _ bool = x.HTTPOnly }
func _(x *github_com_weirlb_weir_upstream.Traits) { var _ bool = x.Kernel }
func _()                                          { var _ func(weights []int) []int32 = github_com_weirlb_weir_upstream.Turns }
func _()                                          { var _ func(path string) net_netip.AddrPort = github_com_weirlb_weir_upstream.UnixAddr }
func _() {
	var _ func(addr net_netip.AddrPort) (path string, ok bool) = github_com_weirlb_weir_upstream.UnixPath
}

var _ = [1]struct{}{}[int64(github_com_weirlb_weir_upstream.Unknown)-(0)]
var _ = [1]struct{}{}[int64(github_com_weirlb_weir_upstream.Up)-(1)]

func _() {
	var _ func(c github_com_weirlb_weir_upstream.Chooser) bool = github_com_weirlb_weir_upstream.Usable
}

const _ = github_com_weirlb_weir_upstream.WRR

type _ = github_com_weirlb_weir_upstream.Waiter

func _(x *github_com_weirlb_weir_upstream.Waiter) { var _ uint64 = x.Key }
func _(x *github_com_weirlb_weir_upstream.Waiter) {
	var _ []*github_com_weirlb_weir_upstream.Backend = x.Tried
}
func _(x *github_com_weirlb_weir_upstream.Waiter) { var _ int = x.Bytes }
func _(x *github_com_weirlb_weir_upstream.Waiter) {
	var _ func(*github_com_weirlb_weir_upstream.Backend) = x.Grant
}

type _ = github_com_weirlb_weir_upstream.Weighted

func _(x *github_com_weirlb_weir_upstream.Weighted) {
	var _ func(key uint64) (*github_com_weirlb_weir_upstream.Pool, bool) = x.Choose
}

type _ = github_com_weirlb_weir_upstream.WeightedBackend

func _(x *github_com_weirlb_weir_upstream.WeightedBackend) {
	var _ *github_com_weirlb_weir_upstream.Backend = x.Backend
}
func _(x *github_com_weirlb_weir_upstream.WeightedBackend) { var _ int = x.Weight }

type _ = github_com_weirlb_weir_upstream.ZoneNetwork

func _(x *github_com_weirlb_weir_upstream.ZoneNetwork) { var _ net_netip.Prefix = x.Prefix }
func _(x *github_com_weirlb_weir_upstream.ZoneNetwork) { var _ string = x.Zone }

type _ = github_com_weirlb_weir_upstream.Zones

func _(x *github_com_weirlb_weir_upstream.Zones) { var _ string = x.Local }
func _(x *github_com_weirlb_weir_upstream.Zones) {
	var _ []github_com_weirlb_weir_upstream.ZoneNetwork = x.Networks
}
func _(x *github_com_weirlb_weir_upstream.Zones) { var _ int = x.MinHealthyPercent }
func _(x *github_com_weirlb_weir_upstream.Zones) {
	var _ func(e github_com_weirlb_weir_upstream.Endpoint) string = x.Of
}
