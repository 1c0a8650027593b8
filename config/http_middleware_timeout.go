package config

// RequestTimeout limits the time of whole requests.
type RequestTimeout struct {
	Total Duration `yaml:"total" need:"true" min:"1ms" provider:"yes" doc:"Maximum time from the head of a request to the end of its response, further attempts included; 504 if there is no response then."`
}
