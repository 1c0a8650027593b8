package nft

import (
	"sync"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// manyElements is the size from which a transaction is sent with muted monitors. While any socket listens, the kernel
// allocates a page for the notification about each element, which costs several times as much as the element.
const manyElements = 4096

// monitors has the *netlink.Conn of every Host's monitor as a key.
var monitors sync.Map

// muteMonitors stops all notifications to this process. After unmute, each Host checks all its tables.
func muteMonitors() (unmute func()) {
	var muted []*netlink.Conn
	for key := range monitors.Range {
		if m := key.(*netlink.Conn); m.LeaveGroup(unix.NFNLGRP_NFTABLES) == nil {
			muted = append(muted, m)
		}
	}
	return func() {
		for _, m := range muted { // these calls fail only after Close
			_ = m.JoinGroup(unix.NFNLGRP_NFTABLES)
			_ = m.SetReadDeadline(time.Now())
		}
	}
}
