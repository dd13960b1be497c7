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
  const socket = join(dir, 'notify');
  const supervisor = spawn('python3', ['-c', receiver, socket], { stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => supervisor.kill());
  const lines = createInterface({ input: supervisor.stdout })[Symbol.asyncIterator]();
  equal((await lines.next()).value, 'listening');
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

const deployments = { systemd, compose };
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
