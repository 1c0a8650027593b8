//go:build !slim && !full && !alldns

package flavor

// Name is the flavor of this build.
const Name = "default"
