package config

// Log configures the log of the process.
type Log struct {
	Level    string `yaml:"level" enum:"debug|info|warn|error" also:"trace=debug|fatal=error|panic=error" doc:"Minimum level of the messages to log."`
	Format   string `yaml:"format" enum:"text|json" also:"common=text" doc:"Log format. text writes key=value pairs. json writes one JSON object per line."`
	Failures bool   `yaml:"failures" doc:"Logs requests, connections and flows that weir or a server failed to serve, at most ten per second."`
	Path     string `yaml:"path" secret:"no" doc:"File to write the log to. SIGUSR1 reopens the file. Default: standard error, which also receives the messages from before the configuration is read."`
}

func (l *Log) setDefaults() { *l = Log{Level: "info", Format: "text", Failures: true} }
