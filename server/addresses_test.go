package server

import (
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/vip"
)

func TestAddressLimits(t *testing.T) {
	if config.MaxVirtualIPs != vip.MaxAddresses {
		t.Errorf("config allows %d virtual addresses, package vip %d", config.MaxVirtualIPs, vip.MaxAddresses)
	}
}
