// Package versioninfo has weir's version number.
package versioninfo

// Number is the version that binaries, packages, images and charts report. CONTRIBUTING.md says when it changes.
const Number = "0.7.0"
