// Package stamp is a plugin with Traefik's interface, for the test of weir build.
package stamp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
)

// Config has the options.
type Config struct {
	HeaderName string
	Numbers    []int
}

// CreateConfig returns the defaults.
func CreateConfig() *Config { return &Config{HeaderName: "X-Stamp"} }

// New returns a middleware that adds its name and numbers to requests.
func New(_ context.Context, next http.Handler, c *Config, name string) (http.Handler, error) {
	if len(c.Numbers) == 0 {
		return nil, errors.New("numbers are missing")
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set(c.HeaderName, fmt.Sprint(name, c.Numbers))
		next.ServeHTTP(w, r)
	}), nil
}
