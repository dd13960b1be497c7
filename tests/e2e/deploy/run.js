/**
 * `node tests/e2e/deploy/run.js`: starts members from the npm package as the files for systemd and Compose say. They must
 * become ready and form their clusters. `tests/e2e/release` runs the image, and `tests/e2e/helm` the manifests for Kubernetes.
 */
import { equal, match } from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parse } from 'yaml';
import { root } from '../../../tools/run.js';
import { waitFor } from '../../harness/wait.js';
import { Machines } from './machines.js';

const work = mkdtempSync(join(tmpdir(), 'quorate-deploy-'));
const machines = new Machines(work);
const read = (name) => readFileSync(join(root, 'deploy', name), 'utf8');
const prefix = join(work, 'global');
const program = [join(prefix, 'bin', 'quorate')];

function install() {
  const options = { stdio: ['ignore', 'ignore', 'inherit'] };
  equal(spawnSync(process.execPath, [join(root, 'tools', 'pack.js'), work], options).status, 0);
  const args = ['install', '--global', '--ignore-scripts', '--prefix', prefix, join(work, 'quorate.tgz')];
  equal(spawnSync('npm', args, options).status, 0);
}

/** The service with `deploy/quorate.yaml` as its configuration file. */
async function systemd() {
  const [, command] = /^ExecStart=(\S+)/m.exec(read('quorate.service'));
  const settings = read('quorate.default').replace('#ETCD_CONFIG_FILE', 'ETCD_CONFIG_FILE');
  const variables = Object.fromEntries([...settings.matchAll(/^(\w+)=(.*)$/gm)].map(([, ...entry]) => entry));

  const dir = machines.dirOf('service');
  mkdirSync(join(dir, 'etc'));
  writeFileSync(join(dir, 'etc', 'quorate.yaml'), await machines.moved('service', read('quorate.yaml')));
  const { socket, lines } = await superviseOn('service');
  const member = await machines.start('service', [join(prefix, 'bin', command)], {
    ...variables,
    NOTIFY_SOCKET: socket,
  });
  const { value: message } = await lines.next();
  match(message, /\bREADY=1\b/);
  match(message, new RegExp(`MAINPID=${member.child.pid}\\b`));
  // Once it is ready, it serves.
  await machines.checkCluster(['service']);
  await machines.stop([member]);
}

/** Three services with the cluster settings of `deploy/quorate.default`, each started when the one before it waits. */
async function units() {
  const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
  const settings = [
    ...read('quorate.default').matchAll(/^#?(ETCD_(?:DATA_DIR|NAME|\w+_URLS|INITIAL_CLUSTER))=(.*)$/gm),
  ];
  const members = [];
  const notices = [];
  for (const [i, host] of hosts.entries()) {
    // Here, both client URLs would be the same port.
    const ownValue = (name, value) =>
      name === 'ETCD_INITIAL_CLUSTER'
        ? value
        : value
            .split(',')[0]
            .replace('10.0.0.1', host)
            .replace(/^m1$/, `m${i + 1}`);
    const variables = Object.fromEntries(settings.map(([, name, value]) => [name, ownValue(name, value)]));
    const { socket, lines } = await superviseOn(host);
    const member = await machines.start(host, program, { ...variables, NOTIFY_SOCKET: socket });
    members.push(member);
    notices.push(lines.next());
    if (host === hosts.at(-1)) break;
    await waitFor(`${host} to wait for m3`, () => /"waiting-for":.*"m3 \(/.test(readFileSync(member.log, 'utf8')));
    equal(await Promise.race([...notices, 'none is ready']), 'none is ready');
  }
  for (const { value } of await Promise.all(notices)) match(value, /\bREADY=1\b/);
  await machines.checkCluster(hosts);
  await machines.stop(members);
}

/** Returns the notification socket of a service on `host`, and the messages that arrive there. */
async function superviseOn(host) {
  const socket = join(machines.dirOf(host), 'notify');
  const supervisor = spawn('python3', ['-c', receiver, socket], { stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => supervisor.kill());
  const lines = createInterface({ input: supervisor.stdout })[Symbol.asyncIterator]();
  equal((await lines.next()).value, 'listening');
  return { socket, lines };
}

/** Stands for systemd, because Node has no unix datagram sockets. Prints each message as one line. */
const receiver = `
import socket, sys
inbox = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
inbox.bind(sys.argv[1])
print("listening", flush=True)
while True: print(*inbox.recv(4096).decode().split(), flush=True)
`;

async function compose() {
  const { services } = parse(read('compose.yaml'), { merge: true });
  const hosts = Object.keys(services).filter((name) => services[name].image === 'quorate');
  const members = [];
  for (const host of hosts) {
    members.push(await machines.start(host, [...program, ...services[host].command], services[host].environment));
  }
  for (const host of hosts) await machines.answer(host, 2379, '/readyz');
  await machines.checkCluster(hosts);
  const targets = parse(read('compose/prometheus.yaml')).scrape_configs.flatMap((job) =>
    job.static_configs.flatMap((config) => config.targets),
  );
  equal(targets.length, hosts.length);
  for (const target of targets) {
    match(await machines.answer(...target.split(':'), '/metrics'), /^etcd_server_has_leader 1$/m);
  }
  await machines.stop(members);
}

const deployments = { systemd, units, compose };
try {
  install();
  for (const [name, check] of Object.entries(deployments)) {
    await check();
    console.log(`${name}: works`);
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
process.exit(0);
