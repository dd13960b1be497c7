/**
 * `node tests/differential/metrics/alerts.js`: members get into the troubles that we have alerts for, and Prometheus must
 * notice. Afterwards every metric of the alerts and of the dashboard must have existed, and have changed.
 */
import { equal } from 'node:assert/strict';
import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { Cluster, KV, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { dashboard } from '../../../tools/docs/dashboard.js';
import { Client } from '../../harness/client.js';
import { startCluster } from '../../harness/cluster.js';
import { outputOf } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { startLoneMember } from './lone-member.js';
import { raiseAlarm, useEverything } from './ordinary-use.js';
import { Prometheus } from './prometheus.js';

const folder = join(root, 'deploy', 'prometheus');
const rulesFile = join(folder, 'alerts.yml');
await outputOf(['promtool', 'check', 'rules', '--lint-fatal', rulesFile]);
await outputOf(['promtool', 'test', 'rules', join(folder, 'alerts.test.yml')]);

/** These do not change while a member runs, change for too short a time, or exist only while something is wrong. */
const constant = new Set([
  'process_max_fds',
  'etcd_server_quota_backend_bytes',
  'quorate_quota_unlimited',
  'quorate_is_replica',
  'etcd_server_is_learner',
  'etcd_server_id',
  'quorate_heap_limit_bytes',
  'quorate_state_memory_budget_bytes',
  'etcd_debugging_mvcc_slow_watcher_total',
  'etcd_debugging_server_alarms',
  'quorate_process_memory_limit_bytes',
  'quorate_disk_size_bytes',
  'quorate_repair_in_progress',
  'quorate_repairs_total',
  'quorate_hash_mismatches_total',
  'quorate_scrub_damaged_files_total',
  'quorate_scrub_last_completed_timestamp_seconds',
  'quorate_backup_enabled',
  'quorate_backup_verify_interval_seconds',
]);
/** Only `promtool` tests these. They need a member near its end, a small disk, service discovery, a replica, or much time. */
const uncaused = [
  'QuorateHeapAlmostFull',
  'QuorateDataOutgrowsMemory',
  'QuorateMemoryAlmostFull',
  'QuorateDiskAlmostFull',
  'EtcdClusterMissing',
  'QuorateRepairStuck',
  'QuorateDamageFound',
  'QuorateHashMismatch',
  'QuorateScrubOverdue',
  'QuorateReplicaCutOff',
  'QuorateReplicaBehind',
];

const work = tempDir(processScope);
const quotaBytes = 8 << 20;
/** A common limit. This process has it, too, and can open enough connections nevertheless. */
const descriptors = 1024;
const connections = 900;
// The programs that start from now on inherit the limit. Node would raise a soft one.
await outputOf(['prlimit', `--pid=${process.pid}`, `--nofile=${descriptors}:${descriptors}`]);
const quotasFile = join(work, 'quotas.yaml');
writeFileSync(quotasFile, 'rules: [{ prefix: "", liveBytes: 1GB, warnOnly: true }]');
const cluster = await startCluster(processScope, {
  env: { NODE_OPTIONS: `--require "${join(root, 'tests', 'harness', 'slow-disk.cjs')}"` },
  flags: [`--quota-backend-bytes=${quotaBytes}`, `--quotas-file=${quotasFile}`],
});
const { members } = cluster;
const lone = await startLoneMember();
const prometheus = await Prometheus.start(work, rulesFile, {
  quorate: members.map(({ port }) => port),
  'quorate-lone': [lone.metricsPort],
});

/** A request may fail, because the leader may be changing. */
const useAll = async () => {
  for (const { port } of members)
    await useEverything(port).catch(({ message }) => console.log(`  while member ${port} is used: ${message}`));
  await sleep(100);
};
const expressions = dashboard.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => filledIn(expr)));
for (const expression of expressions) await prometheus.has(expression, useAll);
console.log(`  all ${expressions.length} queries of the dashboard have results`);

const caused = [];
await trouble(['EtcdLeaderChangesOften'], moveLeader);
// These change so briefly that Prometheus may miss it.
await prometheus.has(hasChanged('etcd_server_is_leader'), () => moveLeader().catch(() => sleep(100)));
await prometheus.has(hasChanged('etcd_debugging_mvcc_watcher_total'), useAll);
await trouble(['QuorateLoopDelayed', 'EtcdPeerSlow'], standStill);
slowDown(200);
await trouble(['EtcdDiskSlow'], () => put(members[0].port, 1));
slowDown(0);
await trouble(['QuorateConnectionsRefused', 'EtcdDescriptorsAlmostUsedUp'], connectOften);
await trouble(['QuorateMemberRepaired'], once(damageCatalog));
await trouble(['EtcdDatabaseAlmostFull', 'EtcdNoSpace'], fill);
await trouble(
  ['EtcdCorrupt'],
  once(() => raiseAlarm(members[0].port, 'CORRUPT')),
);
await trouble(
  ['EtcdMemberDown'],
  once(() => members[2].stop('SIGKILL')),
);
await trouble(
  ['EtcdNoLeader', 'EtcdQuorumLost'],
  once(() => members[1].stop('SIGKILL')),
);
// A full member refuses a put before it is proposed, but not a deletion.
await trouble(['EtcdProposalsFail'], () => remove(members[0].port));
await trouble(
  ['QuorateTenantNearLimit'],
  once(() => writeFileSync(quotasFile, 'rules: [{ prefix: "", liveBytes: 1, warnOnly: true }]')),
);
await trouble(
  ['QuorateQuotasFileUnusable'],
  once(() => writeFileSync(quotasFile, 'rules: [')),
);
await trouble(
  ['QuorateCertificateExpiresSoon'],
  once(() => lone.expireIn(10)),
);
await trouble(
  ['QuorateCertificateExpires'],
  once(() => lone.expireIn(1)),
);
await trouble(['QuorateBackupFailing', 'QuorateBackupStale', 'QuorateBackupUnverified'], once(lone.loseStore));

const rules = parse(readFileSync(rulesFile, 'utf8')).groups.flatMap((group) => group.rules);
equal(
  [...caused, ...uncaused].sort().join(),
  rules
    .map(({ alert }) => alert)
    .sort()
    .join(),
);
const metrics = new Set([...expressions, ...rules.map(({ expr }) => expr)].flatMap(metricsOf));
for (const metric of metrics)
  await prometheus.has(constant.has(metric) ? `count_over_time(${metric}[1h])` : hasChanged(metric));
console.log(`  all ${metrics.size} metrics of the dashboard and the alerts exist and change`);

console.log(`alerts: ${rules.length} passed, 0 failed`);
process.exit(0);

/** Each write to a member's disk takes this much longer. */
function slowDown(ms) {
  for (const { dataDir } of members) writeFileSync(`${dataDir}.slow`, String(ms));
}

function hasChanged(metric) {
  return `changes(${metric}[1h]) > 0`;
}

/** Repeats `cause` until each of the alerts fires. It may fail, because an earlier trouble may not be over yet. */
async function trouble(alerts, cause) {
  for (const alert of alerts) {
    await prometheus.fires(alert, async () => {
      await cause().catch(({ message }) => console.log(`  while ${alert} is caused: ${message}`));
      await sleep(100);
    });
    caused.push(alert);
    console.log(`  ${alert} fires`);
  }
}

function once(cause) {
  let isCaused = false;
  return async () => {
    if (!isCaused) await cause();
    isCaused = true;
  };
}

async function moveLeader() {
  const { port } = await cluster.leader();
  const client = await Client.connect(port);
  const { header, leader } = await client.call(Maintenance.method.status, {});
  const { members: all } = await client.call(Cluster.method.memberList, {});
  const target = all.find(({ ID }) => ID !== leader);
  if (header.memberId === leader)
    await client.call(Maintenance.method.moveLeader, { targetID: target.ID }).catch(() => {});
  client.close();
}

async function damageCatalog() {
  await members[2].stop();
  truncateSync(join(members[2].dataDir, 'member', 'snap', 'values', 'catalog'), 4100);
  await members[2].start().ready();
}

/** Freezes a member in the middle of its work: its network and its clients seem slow. */
async function standStill() {
  const [member] = members;
  const written = put(member.port, 1000);
  member.pause();
  await sleep(500);
  member.resume();
  await written;
}

async function connectOften() {
  const sockets = Array.from({ length: connections }, () =>
    connect(members[0].port, '127.0.0.1').on('error', () => {}),
  );
  await sleep(3000);
  for (const socket of sockets) socket.destroy();
}

/** Writes new keys until the quota is reached. */
function fill() {
  return put(members[0].port, quotaBytes / 64);
}

async function put(port, bytes) {
  const client = await Client.connect(port);
  const key = new TextEncoder().encode(`${Math.random()}`);
  // In some troubles it is refused.
  await client.call(KV.method.put, { key, value: new Uint8Array(bytes) }).catch(() => {});
  client.close();
}

async function remove(port) {
  const client = await Client.connect(port);
  await client.call(KV.method.deleteRange, { key: new TextEncoder().encode('a') }).catch(() => {});
  client.close();
}

/** Does what Grafana does with the reader's choice. */
function filledIn(expression) {
  return expression.replaceAll('$__rate_interval', '1m').replaceAll(/\$(job|instance)/g, '.+');
}

function metricsOf(expression) {
  return expression.replaceAll(/\{.*?\}/g, '').match(/\b(etcd_|grpc_server_|process_|quorate_|up\b)\w*/g) ?? [];
}
