// @ts-check
/** The disk and the kernel of the virtual machine: Debian 12 with systemd and containerd. They are built once, in `tmp/`. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cached, sha256, writeFile, writeLink } from '../../../tools/release/files.js';

export const guestAddress = '10.0.0.1';
export const hostAddress = '10.0.0.254';
export const shellPort = 23;
/** Where the guest finds the files that a test gives it. */
export const filesFolder = '/opt/test';

const packages = [
  ...['linux-image-cloud-amd64', 'systemd', 'systemd-sysv', 'dbus', 'adduser', 'procps', 'iproute2', 'socat', 'curl'],
  ...['containerd', 'runc', 'containernetworking-plugins', 'iptables', 'openssl', 'xfsprogs', 'btrfs-progs'],
];

/** Runs one script for each connection. It also works as process 1, for a machine that must boot quickly. */
const shell = `#!/bin/sh -e
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin HOME=/root
if [ $$ = 1 ]; then mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev || true; fi
modprobe -a virtio_pci virtio_net virtio_blk
mkdir -p ${filesFolder}
mount -o ro /dev/vda ${filesFolder}
ip -batch - <<END
link set lo up
link set eth0 up
address add ${guestAddress}/24 dev eth0
route add default via ${hostAddress}
END
exec socat -t 3600 TCP-LISTEN:${shellPort},bind=${guestAddress},fork,reuseaddr EXEC:bash,nofork,stderr
`;
const files = {
  'usr/local/sbin/test-shell': shell,
  'etc/systemd/system/test-shell.service':
    '[Unit]\nBefore=network.target\n[Service]\nExecStart=/usr/local/sbin/test-shell\n',
  'etc/hostname': 'cp1\n',
  'etc/hosts': `127.0.0.1 localhost\n${guestAddress} cp1\n`,
  'etc/resolv.conf': '',
  'etc/apt/sources.list': '',
};
/** These cost much time under emulation, and no test needs them. */
const maskedUnits = [
  ...['systemd-udev-trigger.service', 'serial-getty@.service', 'getty.target', 'systemd-logind.service'],
  ...['timers.target', 'e2scrub_reap.service', 'ldconfig.service'],
];

/** @type {(value: unknown) => string} */
const hashOf = (value) => sha256(JSON.stringify(value)).slice(0, 12);

/** @type {(program: string, ...args: string[]) => void} */
export const execute = (program, ...args) =>
  void execFileSync(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });

/** The first call needs the network. */
export function guestImage() {
  const folder = cached(`guest-${hashOf([packages, files, maskedUnits])}`, (empty) => {
    const debian = cached(`guest-debian-${hashOf(packages)}`, (target) =>
      execute('debootstrap', '--variant=minbase', `--include=${packages}`, 'bookworm', target),
    );
    const tree = join(empty, 'tree');
    execute('cp', '--archive', '--link', debian, tree);
    configure(tree);
    copyFileSync(join(tree, 'vmlinuz'), join(empty, 'kernel'));
    execute('mkfs.ext4', '-q', '-d', tree, join(empty, 'disk'), '12G');
    rmSync(tree, { recursive: true });
  });
  return { kernel: join(folder, 'kernel'), disk: join(folder, 'disk') };
}

/** @param {string} tree */
function configure(tree) {
  const units = join(tree, 'etc/systemd/system');
  for (const [path, content] of Object.entries(files)) {
    // The file may be a hard link into the cache.
    rmSync(join(tree, path), { force: true });
    writeFile(join(tree, path), content, content === shell ? 0o755 : 0o644);
  }
  for (const unit of maskedUnits) writeLink(join(units, unit), '/dev/null');
  writeLink(join(units, 'multi-user.target.wants/test-shell.service'), '../test-shell.service');
  rmSync(join(units, 'multi-user.target.wants/containerd.service'));
  rmSync(join(tree, 'var/cache/apt'), { recursive: true });
}
