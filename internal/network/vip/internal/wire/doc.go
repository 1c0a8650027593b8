// Package wire encodes what the nodes tell each other about virtual IPs. Nodes of the previous release must understand it.
package wire
