// Package vm tests the Debian package and the nftables rules in a virtual machine with systemd, on several kernels, and
// the arm64 binary under emulation. Run it with `make test-vm`. It keeps its images in the user's cache directory, under
// weir-vm.
package vm
