// Package l7 is weir's HTTP side. Its code is in the packages below:
//
//	exchange    a request and its response: routed, past the middlewares, to a backend and back
//	middleware  the middlewares that weir has, one file each
//	route       which router takes a request
//	head        the head of a request or a response, parsed in place
//	http1       HTTP/1.1 messages
//	http2       HTTP/2 connections
//	grpcweb     messages of gRPC-Web
package l7
