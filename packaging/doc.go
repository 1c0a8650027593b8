// Package packaging has the files of weir's packages, which packaging/dist puts together.
package packaging
