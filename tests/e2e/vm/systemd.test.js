// Proves: under a real systemd, the manual's commands move a member from Debian's unit and from etcd's own unit to
// Quorate and back, and our package upgrades from the last release and is removed, all without a loss.
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { basename } from 'node:path';
import { after } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { shellBlocksOf } from '../../harness/manual.js';
import { goProgram } from '../../harness/programs.js';
import { debFile, debianEtcdPackages } from '../../harness/release-artifacts.js';
import { guestAddress } from '../../harness/vm/image.js';
import { VirtualMachine } from '../../harness/vm/machine.js';
import { lastReleasedPackage, upstreamUnit } from './inputs.js';
import { dataCheck, step, withClient } from './steps.js';

const deb = basename(debFile);
const files = {
  [deb]: debFile,
  'released.deb': lastReleasedPackage(),
  'etcd-server.deb': debianEtcdPackages().find((path) => path.includes('etcd-server')),
  'etcd-3.5': goProgram('etcd-3.5'),
  'etcd-3.7': goProgram('etcd'),
  'etcd.service': upstreamUnit(),
};
const vm = await new VirtualMachine({ after }, { files }).boot();
const url = `http://${guestAddress}:2379`;
const settings = ['ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379', `ETCD_ADVERTISE_CLIENT_URLS=${url}`];
const addSettings = (path) => `printf '%s\\n' ${settings.join(' ')} >>${path}`;
const moving = shellBlocksOf('moving.md');
const follow = (heading, dataDir) =>
  vm.shell(`DATA_DIR=${dataDir}; export ETCDCTL_COMMAND_TIMEOUT=1m ETCDCTL_DIAL_TIMEOUT=1m
    editor() { ${addSettings('$1')}; }
    ${moving.get(heading).join('')}`);
const property = (unit, name) => vm.shell(`systemctl show --value --property=${name} ${unit}`);
const dropIn = async (name, lines) => {
  await vm.write(`/etc/systemd/system/etcd.service.d/${name}.conf`, ['[Service]', ...lines].join('\n'));
  await vm.shell('systemctl daemon-reload');
};
let checkData;

/** systemd must have seen the first attempt succeed. */
async function runs(unit, program) {
  await vm.shell('systemctl is-system-running --wait || true');
  deepEqual([await property(unit, 'ActiveState'), await property(unit, 'NRestarts')], ['active', '0']);
  equal(basename(await vm.shell(`readlink /proc/${await property(unit, 'MainPID')}/exe`)), program);
  await checkData();
}

step('our package upgrades from the last release', async () => {
  checkData = dataCheck(url);
  await vm.shell(`dpkg -i released.deb; ${addSettings('/etc/default/quorate')}; systemctl enable --now quorate`);
  await runs('quorate', 'quorate');
  await vm.shell(`dpkg -i ${deb}`);
  await runs('quorate', 'quorate');
  equal(await property('quorate', 'NotifyAccess'), 'main');
});

step('removing it stops the member, and keeps the data', async () => {
  await vm.shell('dpkg --purge quorate; mv /var/lib/quorate/member /root');
  notEqual((await vm.run('pgrep quorate')).code, 0);
});

const debianDir = '/var/lib/etcd/default';

step("a member of Debian's etcd-server moves in", async () => {
  checkData = dataCheck(url);
  await vm.shell(`${addSettings('/etc/default/etcd')}; dpkg --force-confold -i etcd-server.deb`);
  await runs('etcd', 'etcd');
  await follow('Under systemd', debianDir);
  await runs('etcd', 'quorate');
  await vm.reboot();
  await runs('etcd', 'quorate');
});

step('copying member/snap/db fails', async () => {
  notEqual((await vm.run(`cp ${debianDir}/member/snap/db /root/backup.db`)).code, 0);
  match((await vm.run(`quorateutl snapshot status ${debianDir}/member/snap/db`)).output, /quoratectl snapshot save/);
});

step("an upgrade of our package restarts etcd's unit", async () => {
  await vm.shell(`dpkg -i ${deb}`);
  await runs('etcd', 'quorate');
});

step('it goes back, to etcd 3.5', async () => {
  await vm.shell('install etcd-3.5 /usr/bin/etcd');
  await follow('Back under systemd', debianDir);
  await runs('etcd', 'etcd');
});

step("our unit takes over, and purging etcd's package then deletes nothing", async () => {
  await follow("Switch to Quorate's unit", debianDir);
  await vm.shell('dpkg --purge etcd-server');
  await vm.reboot();
  await runs('quorate', 'quorate');
  await vm.shell('systemctl disable --now quorate');
});

step("a member under etcd's own unit moves in, although that takes longer than the start's timeout", async (t) => {
  checkData = dataCheck(url);
  await vm.shell(`useradd --system --no-user-group etcd; install -d -m 700 -o etcd /var/lib/etcd
    install etcd-3.7 /usr/bin/etcd; cp --remove-destination etcd.service /etc/systemd/system`);
  await dropIn('local', [`Environment=${settings.join(' ')}`, 'MemoryDenyWriteExecute=yes']);
  await vm.shell('systemctl enable --now etcd');
  await runs('etcd', 'etcd');
  await withClient(url, async (etcd) => {
    for (let i = 0; i < 16; i++) await etcd.put(`/large/${i}`, 'x'.repeat(1 << 20));
  });
  // The conversion writes these keys and a copy of the log, 80 MB in all.
  await dropIn('slow', ['TimeoutStartSec=45', 'IOWriteBandwidthMax=/dev/nvme0n1 1500K']);
  await follow('Under systemd', '/var/lib/etcd');
  const secondsOf = async (name) => Number(await property('etcd', `${name}TimestampMonotonic`)) / 1e6;
  const seconds = (await secondsOf('ActiveEnter')) - (await secondsOf('ExecMainStart'));
  t.diagnostic(`the start took ${Math.round(seconds)} s`);
  ok(seconds > 45);
  await dropIn('slow', ['WatchdogSec=15']);
  await runs('etcd', 'quorate');
  await vm.reboot();
  await runs('etcd', 'quorate');
});

step('the watchdog restarts only a member that hangs', async () => {
  await sleep(20_000);
  await runs('etcd', 'quorate');
  await vm.shell('systemctl kill --signal=STOP etcd');
  await vm.waitFor('the restart', async () => (await property('etcd', 'NRestarts')) === '1', 3000);
  await checkData();
  await dropIn('slow', []);
});

step('etcd refuses the converted directory, but takes the export', async () => {
  const { code, output } = await vm.run(
    'systemctl stop etcd; timeout 60 runuser -u etcd -- etcd --data-dir /var/lib/etcd',
  );
  equal(code, 2);
  match(output, /failed to open database/);
  await follow('Back under systemd', '/var/lib/etcd');
  await vm.shell('dpkg --remove quorate');
  await runs('etcd', 'etcd');
});
