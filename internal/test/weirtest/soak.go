package weirtest

import "os"

// Soak reports whether tests run as `make soak` asks for: with all seeds, sizes and combinations.
// Otherwise they run a fixed selection of them with the same checks.
func Soak() bool { return os.Getenv("WEIR_SOAK") != "" }
