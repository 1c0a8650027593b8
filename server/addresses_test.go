package server

import (
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/vip"
)

func TestAddressLimits(t *testing.T) {
	if config.MaxClusterAddresses != vip.MaxAddresses {
		t.Errorf("config allows %d virtual addresses, package vip %d", config.MaxClusterAddresses, vip.MaxAddresses)
	}
}
