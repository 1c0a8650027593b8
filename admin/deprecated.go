package admin

// These names are kept for programs that were written for earlier releases.

// Weir is the former name of StateSource.
//
// Deprecated: use StateSource.
type Weir = StateSource
