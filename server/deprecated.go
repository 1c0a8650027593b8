package server

// Maker is the former name of MiddlewareFactory.
//
// Deprecated: use MiddlewareFactory.
type Maker = MiddlewareFactory
