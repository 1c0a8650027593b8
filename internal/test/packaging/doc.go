// Package packaging tests the packages, the image, the Helm chart and the container examples. All of its tests need
// root and have the build tag "system".
package packaging
