#!/bin/sh
# The first process of a machine of systemd_machines.py: becomes systemd in new namespaces, with only Millrace's units.
#
#   boot.sh DISK INSTALLED
#
# The machine sees this system's /usr and /etc under the files of INSTALLED. It writes only to the folder DISK.
set -eu
[ $$ = 1 ] || { echo "boot.sh: only systemd_machines.py may run this" >&2; exit 2; }
disk=$1 installed=$2
mkdir -p "$disk/rootfs"
mount --bind "$disk/rootfs" "$disk/rootfs"
cd "$disk/rootfs"
mkdir -p dev proc run sys tmp var/tmp var/log old
for folder in usr etc; do
    mkdir -p $folder "$disk/$folder" "$disk/$folder.work" "$installed/$folder"
    mount -t overlay none $folder \
        -o "lowerdir=$installed/$folder:/$folder,upperdir=$disk/$folder,workdir=$disk/$folder.work"
done
for folder in bin sbin lib lib64; do ln -sfn usr/$folder $folder; done
mount -t proc none proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro none sys
# The options of cgroup2 are global, so they are repeated.
mount -t cgroup2 -o "$(findmnt --first-only --noheadings --output FS-OPTIONS --types cgroup2)" none sys/fs/cgroup
mount -t tmpfs -o mode=755 none run
mount -t tmpfs -o mode=755 none dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev/
mkdir dev/pts dev/shm
mount -t devpts -o newinstance none dev/pts
ln -s pts/ptmx dev/ptmx
cp --remove-destination /etc/hosts etc/hosts
pivot_root . old
umount --lazy /old
mount --make-rshared /

units=/etc/systemd/system
if [ ! -f /var/log/services ]; then
    rm -rf $units /etc/millrace
    mkdir -p $units/service.d
    for target in sysinit basic multi-user; do echo '[Unit]' >$units/$target.target; done
    printf '[Service]\nStandardOutput=append:/var/log/services\n' >$units/service.d/log.conf
    systemd-sysusers millrace.conf
    systemd-tmpfiles --create millrace.conf
    : >/var/log/services
fi
exec env -i container=other SYSTEMD_UNIT_PATH=$units:/usr/local/lib/systemd/system SYSTEMD_GENERATOR_PATH=/old \
    setpriv --bounding-set=-sys_boot,-sys_module,-sys_time /lib/systemd/systemd --unit=multi-user.target
