// Package middleware contains weir's built-in HTTP middlewares. A file is named after the middleware's key in the
// configuration, with a suffix where one needs several files. They use the exported API of package exchange, like
// middlewares from outside; in addition they set access-log reasons (internal/telemetry/accesslog) and share rate and concurrency
// limits (internal/limit).
package middleware
