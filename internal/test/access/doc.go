// Package access tests that no configuration mistake and no other tenant opens a protected route, with every provider.
package access
