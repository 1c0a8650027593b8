// Package trace reads and writes W3C Trace Context, the headers that pass trace ids between programs.
//
// It follows the Recommendation (https://www.w3.org/TR/trace-context/), and Level 2 for the flag of random trace ids.
// Headers may contain any bytes. Reading and writing them does not allocate.
package trace
