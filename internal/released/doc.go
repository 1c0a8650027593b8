// Package released holds the exported Go API of released versions of weir: it uses every exported identifier as a program of
// somebody else's would. As long as it compiles, such programs do. Nothing imports it.
//
// Each release adds a file, written in a checkout of that release:
//
//	go run internal/released/generate/main.go VERSION > internal/released/VERSION.go
//
// The directory testdata holds the files that released versions store, for tests in the packages that read them.
package released
