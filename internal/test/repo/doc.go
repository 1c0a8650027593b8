// Package repo tests the repository as a whole: the imports between packages, the manual, and the monitoring files.
package repo
