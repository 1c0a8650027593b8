//go:build slim

package flavor

// Name is the flavor of this build.
const Name = "slim"
