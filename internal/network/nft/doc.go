// Package nft loads nftables tables, protects them from firewall reloads, and restores them. It also has the
// expressions that several rule sets share.
//
// A caller describes what a table should hold (Contents), and Table.Load sends the difference to the kernel. All tables
// of a Host share one socket for transactions, and one for notifications.
package nft
