/**
 * `node bench/transactions.ts [--seconds 4] [--processes 32] [--servers quorate,etcd]`
 *
 * Times the client's calls that read before they write, on a cluster of three members: from one process, and from many
 * that contend for one key. Then times paging and counting through an index.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { connect, type Etcd } from '../dist/client/index.js';
import { counter, queue } from '../dist/recipes/index.js';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '4' },
    processes: { type: 'string', default: '32' },
    servers: { type: 'string', default: 'quorate,etcd' },
    /** Makes this process one of the contenders. */
    urls: { type: 'string' },
  },
});
if (![values.seconds, values.processes].every((text) => /^[1-9]\d*$/.test(text))) {
  console.error('--seconds and --processes must be positive whole numbers');
  process.exit(2);
}

const byEmail = { email: { by: (account: { email: string }) => account.email, unique: true } };

const loads: Record<string, (etcd: Etcd, id: string) => Promise<unknown>> = {
  signup(etcd, id) {
    const account = etcd.collection('accounts/', undefined, { indexes: byEmail }).at(id);
    const operations = [account.put({ email: id }), queue(etcd, 'mails').adding(id), counter(etcd, 'signups').adding()];
    return etcd
      .txn()
      .if(account.version.equals(0))
      .then(...operations)
      .commit();
  },
  'counter.adding': (etcd) => etcd.txn().then(counter(etcd, 'added').adding()).commit(),
  update: (etcd) => etcd.update('updated', (old) => `${Number(old?.text() ?? 0) + 1}`),
};

interface Report {
  readonly timesMs: number[];
  failures: number;
}

let calls = 0;

async function repeat(etcd: Etcd, load: string): Promise<Report> {
  const report: Report = { timesMs: [], failures: 0 };
  for (const endMs = performance.now() + 1000 * Number(values.seconds); performance.now() < endMs;) {
    const startMs = performance.now();
    await loads[load]?.(etcd, `${process.pid}-${calls++}`).catch(() => report.failures++);
    report.timesMs.push(performance.now() - startMs);
  }
  return report;
}

async function timeLoads(server: string, urls: string): Promise<void> {
  const children = Array.from({ length: Number(values.processes) }, () =>
    fork(import.meta.filename, ['--urls', urls, '--seconds', values.seconds]),
  );
  await Promise.all(children.map((child) => once(child, 'message')));
  for (const load of Object.keys(loads))
    for (const contenders of [children.slice(0, 1), children]) {
      const startMs = performance.now();
      for (const child of contenders) child.send(load);
      const reports: Report[] = await Promise.all(contenders.map(async (child) => (await once(child, 'message'))[0]));
      const times = reports.flatMap(({ timesMs }) => timesMs).sort((a, b) => a - b);
      const figures = [
        `${Math.round((1000 * times.length) / (performance.now() - startMs))} calls/s`,
        `median ${times[times.length >> 1]?.toFixed(1)} ms`,
        `slowest ${times.at(-1)?.toFixed(0)} ms`,
        `at least ${Math.min(...reports.map(({ timesMs }) => timesMs.length))} calls each`,
        `${reports.reduce((sum, { failures }) => sum + failures, 0)} failed`,
      ];
      console.log(`${server} ${load}, ${contenders.length} processes: ${figures.join(', ')}`);
    }
  for (const child of children) child.kill();
}

async function timeLookUps(server: string, etcd: Etcd): Promise<void> {
  const [total, perTxn] = [10_000, 50];
  const users = etcd.collection('users/', undefined, {
    indexes: { team: { by: (user: { team: string }) => user.team } },
  });
  await users.buildIndexes();
  for (let from = 0; from < total; from += perTxn) {
    const puts = Array.from({ length: perTxn }, (_, at) => users.at(`${from + at}`).put({ team: 'a' }));
    await etcd
      .txn()
      .then(...puts)
      .commit();
  }
  const time = async (name: string, work: () => Promise<unknown>) => {
    const startMs = performance.now();
    await work();
    console.log(`${server} ${name}, ${total} records: ${Math.round(performance.now() - startMs)} ms`);
  };
  await time('find in pages of 100', async () => {
    let after: string | undefined;
    do after = (await users.find('team', 'a', { limit: 100, after })).at(-1)?.key;
    while (after !== undefined);
  });
  await time('countBy', () => users.countBy('team', 'a'));
}

if (values.urls !== undefined) {
  const etcd = connect(values.urls);
  await etcd.get('ready');
  process.on('message', async (load: string) => process.send?.(await repeat(etcd, load)));
  process.on('disconnect', () => process.exit());
  process.send?.('ready');
} else {
  const { startCluster } = await import('../tests/harness/cluster.js');
  const { processScope } = await import('../tests/harness/scope.js');
  for (const server of values.servers.split(',')) {
    const cluster = await startCluster(processScope, { programs: [server, server, server] });
    await using etcd = connect(cluster.urls);
    await timeLoads(server, cluster.urls.join());
    await timeLookUps(server, etcd);
    await Promise.all(cluster.members.map((member) => member.stop()));
  }
  process.exit();
}
