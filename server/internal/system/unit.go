package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// unit has the properties of weir's systemd service. It is nil if there is no such service.
type unit map[string]string

func systemctl(args ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "systemctl", args...).Output() // empty without systemd
	return string(out)
}

func findUnit() unit {
	u := parseUnit(systemctl("show", "weir.service", "--property=LoadState,MainPID,User,Group,SupplementaryGroups,"+
		"AmbientCapabilities,CapabilityBoundingSet,RestrictAddressFamilies"))
	if u["LoadState"] != "loaded" {
		return nil
	}
	return u
}

func parseUnit(properties string) unit {
	u := make(unit)
	for line := range strings.Lines(properties) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		u[name] = value
	}
	return u
}

func (u unit) user() string { return cmp.Or(u["User"], "root") }

// grants reports whether the service has a capability, such as cap_net_admin.
func (u unit) grants(capability string) bool {
	if u.user() == "root" {
		return strings.Contains(u["CapabilityBoundingSet"], capability)
	}
	return strings.Contains(u["AmbientCapabilities"], capability)
}

// credentials returns the service's user and groups. The first group is the primary one.
func (u unit) credentials() (uid int, groups []int, err error) {
	account, err := user.Lookup(u.user())
	if err != nil {
		return 0, nil, err
	}
	memberships, err := account.GroupIds()
	if err != nil {
		return 0, nil, err
	}
	names := strings.Fields(cmp.Or(u["Group"], account.Gid) + " " + u["SupplementaryGroups"])
	for _, name := range append(names, memberships...) {
		if group, err := user.LookupGroup(name); err == nil {
			name = group.Gid
		}
		id, err := strconv.Atoi(name)
		if err != nil {
			return 0, nil, user.UnknownGroupError(name)
		}
		groups = append(groups, id)
	}
	uid, err = strconv.Atoi(account.Uid)
	return uid, groups, err
}

// impersonate calls f while the whole process has the service's user and groups and, if the service is running, its
// mounts. The working directory stays the same. The process must run as root.
func (u unit) impersonate(f func()) (err error) {
	uid, groups, err := u.credentials()
	if err != nil {
		return err
	}
	gid := os.Getegid()
	ownGroups, err := os.Getgroups()
	if err != nil {
		return err
	}
	root, err := os.Open("/")
	if err != nil {
		return err
	}
	defer root.Close()
	if syscall.Chroot("/proc/"+u["MainPID"]+"/root") == nil {
		defer func() { err = errors.Join(err, syscall.Chroot(fmt.Sprint("/proc/self/fd/", root.Fd()))) }()
	}
	defer func() { err = errors.Join(err, syscall.Seteuid(0), syscall.Setegid(gid), syscall.Setgroups(ownGroups)) }()
	if err := errors.Join(syscall.Setgroups(groups), syscall.Setegid(groups[0]), syscall.Seteuid(uid)); err != nil {
		return err
	}
	f()
	return nil
}
