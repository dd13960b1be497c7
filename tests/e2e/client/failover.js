/** A watch, a mirror and a lock on a cluster whose members are killed one after the other. */
import { connect } from '../../../dist/client/index.js';
import { startCluster } from '../../harness/cluster.js';
import { processScope } from '../../harness/scope.js';
import { surely } from './sure-changes.js';

const rounds = 2;
const putsInRound = 100;
/** On a busy machine, an election takes long. Nothing here is judged by its time. */
const patient = { dialTimeoutMs: 180_000, requestTimeoutMs: 180_000 };

/** Resolves to a list of what went wrong. */
export async function failover(kind) {
  const cluster = await startCluster(processScope, { programs: [kind, kind, kind] });
  const { members, urls } = cluster;
  const [writer, reader] = [connect(urls, patient), connect(urls, patient)];
  const watch = reader.watch({ prefix: 'put/' }, { revision: 1 });
  const mirror = reader.mirror({ prefix: 'put/' });
  await mirror.ready;
  const seen = textsUntilLast(watch);
  const ends = { isOver: false };
  const holders = [contend(urls, ends), contend(urls, ends)];
  const firstTurn = reader.watch('holder', { revision: 1 }).next();

  for (let round = 0; round < rounds; round++) {
    const victim = members[round % members.length];
    for (let i = 0; i < putsInRound; i++) {
      if (i === putsInRound / 4) await victim.stop('SIGKILL');
      // Nobody knows whether a put was applied whose answer is lost. The watch must agree with the history either way.
      await writer.put(`put/${i % 10}`, `${round} ${i}`).catch(() => {});
    }
    await victim.start().ready();
  }
  await firstTurn;
  ends.isOver = true;
  await Promise.all(holders);
  const { revision } = await surely(() => writer.put('put/last', 'last'));
  await mirror.reached(revision);

  const wrongs = [];
  const history = await textsUntilLast(writer.watch({ prefix: 'put/' }, { revision: 1 }));
  if ((await seen).join('\n') !== history.join('\n')) wrongs.push('the watch differs from the history');
  const { pairs } = await writer.list({ prefix: 'put/' });
  const isSame = pairs.every(({ key, modRevision }) => mirror.get(key)?.modRevision === modRevision);
  if (!isSame || pairs.length !== mirror.size) wrongs.push('the mirror differs from the keys');
  const tokens = (await valuesOf(writer, 'holder')).map(Number);
  if (tokens.some((token, i) => i > 0 && token <= tokens[i - 1])) wrongs.push('a lock had two holders');
  console.log(`  ${history.length} changes and ${tokens.length} turns, while ${rounds} members were killed`);
  await Promise.all([writer.close(), reader.close()]);
  await cluster.stop('SIGKILL');
  return wrongs;
}

async function textsUntilLast(watch) {
  const texts = [];
  for await (const { revision, key, pair } of watch) {
    texts.push(`${revision} ${key} ${pair?.text()}`);
    if (key === 'put/last') break;
  }
  return texts;
}

/** Writes its token whenever it holds the lock. Locks that are lost while a member is dead are part of the exercise. */
async function contend(urls, ends) {
  const etcd = connect(urls, patient);
  while (!ends.isOver) {
    let lock;
    try {
      lock = await etcd.lock('lock', { ttlSeconds: 5 });
      const token = etcd.at('holder').put(`${lock.fencingToken}`);
      await etcd.txn().if(lock.held).then(token).commit();
    } catch {}
    // If it cannot be released, it ends with its lease.
    await lock?.release().catch(() => {});
  }
  await etcd.close();
}

/** Returns all values that a key has had. */
async function valuesOf(etcd, key) {
  const values = [];
  const { modRevision } = await etcd.get(key);
  for await (const { pair, revision } of etcd.watch(key, { revision: 1 })) {
    values.push(pair?.text());
    if (revision === modRevision) break;
  }
  return values;
}
