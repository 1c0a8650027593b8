package nft

import (
	"errors"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	// retryInterval is how often a table that is still lost is restored.
	retryInterval = time.Second
	// monitorBuffer holds the notifications of a typical transaction. After an overflow, all tables are checked.
	monitorBuffer = 1 << 20
)

// watch starts the goroutine that restores tables, unless it is running.
func (h *Host) watch() error {
	if h.monitor != nil {
		return nil
	}
	monitor, err := netlink.Dial(unix.NETLINK_NETFILTER, &netlink.Config{Groups: 1 << (unix.NFNLGRP_NFTABLES - 1)})
	if err != nil {
		return err
	}
	_ = monitor.SetReadBuffer(monitorBuffer) // the default only overflows sooner
	h.monitor = monitor
	monitors.Store(monitor, nil)
	go h.run(monitor)
	return nil
}

// unwatch undoes watch.
func (h *Host) unwatch() {
	if h.monitor != nil {
		monitors.Delete(h.monitor)
		_ = h.monitor.Close()
		h.monitor = nil
	}
}

// run restores tables until the monitor is closed.
func (h *Host) run(monitor *netlink.Conn) {
	var lost []*Table
	for {
		messages, err := monitor.Receive()
		if errors.Is(err, unix.ENOBUFS) {
			_ = drain(monitor) // until its queue is empty, the kernel drops notifications without another error
		}
		suspects, open := h.suspects(monitor, messages, err)
		if !open {
			return
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			lost = nil                               // they are among the suspects
			_ = monitor.SetReadDeadline(time.Time{}) // fails only after Close
		} else if err != nil && !errors.Is(err, unix.ENOBUFS) {
			time.Sleep(retryInterval) // the error may persist
		}
		for _, t := range suspects {
			if t.restore() || slices.Contains(lost, t) {
				continue
			}
			if len(lost) == 0 {
				_ = monitor.SetReadDeadline(time.Now().Add(retryInterval))
			}
			lost = append(lost, t)
		}
	}
}

// suspects returns the tables that notifications refer to, or all tables if notifications may be missing.
func (h *Host) suspects(monitor *netlink.Conn, messages []netlink.Message, failed error) (all []*Table, open bool) {
	names := make(map[string]bool)
	for _, m := range messages {
		switch m.Header.Type {
		case messageType(unix.NFT_MSG_DELTABLE), messageType(unix.NFT_MSG_DELRULE), messageType(unix.NFT_MSG_NEWRULE):
			names[tableOf(m)] = true
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if failed != nil || len(names) > 0 {
		all = slices.Collect(maps.Keys(h.loaded))
	}
	return slices.DeleteFunc(all, func(t *Table) bool { return failed == nil && !names[t.Name()] }), h.monitor == monitor
}

// restore loads what is lost of the table. It returns false if the table may still be lost.
func (t *Table) restore() (done bool) {
	h := t.host
	h.mu.Lock()
	want := make(map[*part]*Contents)
	for _, p := range t.parts {
		if h.isLost(p) {
			want[p] = p.loaded
		}
	}
	var err error
	if len(want) > 0 && t.options.OnLoss == nil {
		err = t.load(want)
	}
	h.mu.Unlock()
	switch {
	case len(want) == 0:
		return true
	case t.options.OnLoss != nil:
		t.options.OnLoss()
		return false
	case h.Log == nil:
	case err != nil:
		h.Log.Error("another program has removed the nftables rules, and loading them again has failed; retrying",
			"table", t.Name(), "error", err)
	default:
		h.Log.Warn("another program has removed the nftables rules; loading them again", "table", t.Name())
	}
	return err == nil
}
