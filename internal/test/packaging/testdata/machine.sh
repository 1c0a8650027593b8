#!/bin/sh
# Boots systemd as on a machine of its own: in new namespaces, with a Debian root directory ($2) that stays as it is below an overlay.
# $1 is an empty directory, $3 the name of the control group. unshare(1) must have made the mount namespace.
set -eu
dir=$1 lower=$2 group=$3

groups=/sys/fs/cgroup
[ -d "$groups/unified" ] && groups=$groups/unified
mkdir "$groups/$group"
echo $$ >"$groups/$group/cgroup.procs"

mount -t tmpfs tmpfs "$dir"
mkdir "$dir/upper" "$dir/work" "$dir/root"
mount -t overlay overlay -o "lowerdir=$lower,upperdir=$dir/upper,workdir=$dir/work,volatile" "$dir/root"
cd "$dir/root"
rm -f usr/sbin/policy-rc.d
rm -f var/lib/man-db/auto-update # else dpkg indexes the manual pages each time
for d in tmp run dev; do mount -t tmpfs -o mode=755 tmpfs "$d"; done
chmod 1777 tmp
for d in null zero full random urandom tty; do
	touch "dev/$d"
	mount --bind "/dev/$d" "dev/$d"
done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
# The new namespaces are for what is started from here on: /proc, /sys and the control groups show those.
exec unshare --uts --ipc --net --pid --cgroup --fork --kill-child sh -eu -c '
	mount -t proc proc proc
	mount --bind proc/sys proc/sys
	mount -o remount,bind,ro proc/sys
	mount -t sysfs -o ro sysfs sys
	mount -t cgroup2 cgroup2 sys/fs/cgroup
	hostname machine
	ip link set lo up
	exec chroot . env -i container=weirtest PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --unit=sysinit.target --log-target=console --show-status=no
'
