// Package clustertest has only tests: they disturb clusters of real weir processes. The clusters mostly wait, so their tests run
// beside those of the other packages.
package clustertest
