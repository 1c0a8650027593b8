package server

import (
	"cmp"
	"log/slog"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/versioninfo"
)

// setDefaults completes the options, except for the configuration.
func (o *Options) setDefaults() {
	o.Build.Version = cmp.Or(o.Build.Version, versioninfo.Number)
	if o.LogHandler == nil {
		o.LogHandler = slog.Default().Handler()
	}
	if o.Log == nil {
		o.Log = logTo(o.LogHandler)
	}
}

// emptyConfig serves nothing. Its admin endpoint has a free port, so that several servers can use it at once.
func emptyConfig() *config.Config {
	cfg, err := config.Parse("empty.yaml", []byte(`admin: {address: "127.0.0.1:0"}`))
	if err != nil {
		panic(err) // the text is constant
	}
	return cfg
}
