// Package released checks that programs written for released versions of weir still compile, and that the Go API grows
// only where it is meant to.
//
// The directory testdata records what releases offer: the exported Go API, the metrics, the stored files, the columns
// of piped tables and the exit codes. Its README lists the tests that use them, and explains how to add a release.
package released
