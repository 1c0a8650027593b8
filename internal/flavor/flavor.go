// Package flavor names the build of weir: slim, default or full.
//
// The build tag slim omits the large optional libraries. A package that uses such a library has a file *_slim.go, whose
// functions return the error of Missing.
package flavor

import "fmt"

// Slim reports whether this is the slim build.
const Slim = Name == "slim"

// Hint says how to get a part that the slim build omits.
const Hint = "use the default build: install the package, image or archive weir, or run make build"

// Omits returns the message for a part that the slim build omits.
func Omits(part string) string { return "the slim build of weir does not include " + part }

// Missing returns an error with the message of Omits and with Hint.
func Missing(part string) error { return fmt.Errorf("%s (%s)", Omits(part), Hint) }
