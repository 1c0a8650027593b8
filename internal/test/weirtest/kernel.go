package weirtest

import (
	"fmt"
	"os"
	"testing"
)

// KernelAtLeast reports whether the running Linux has at least a version. A test uses it instead of the product's own
// detection, so that a fallback for old kernels cannot pass on a new one.
func KernelAtLeast(t testing.TB, major, minor int) bool {
	t.Helper()
	release, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		t.Fatal(err)
	}
	var hasMajor, hasMinor int
	if _, err := fmt.Sscanf(string(release), "%d.%d", &hasMajor, &hasMinor); err != nil {
		t.Fatalf("kernel release %q: %v", release, err)
	}
	return hasMajor > major || (hasMajor == major && hasMinor >= minor)
}
