/** Workloads of an indexed collection: alone, with records that are older than its indexes, and in transactions. */
import { type Etcd, EtcdError, UniqueIndexError } from '../../../client/index.js';
import { counter, queue } from '../../../recipes/index.js';
import type { Fact } from '../../../server/fixtures/naive-store.js';
import {
  type Applications,
  findMisreport,
  type Outcome,
  outcomeOf,
  untilApplied,
  type Workload,
} from '../applications.js';
import { sleep } from '../runtime.js';

interface User {
  readonly email: string;
  readonly tags: readonly string[];
}

const indexes = { email: { by: ({ email }: User) => email, unique: true }, tags: { by: ({ tags }: User) => tags } };
const usersOf = (etcd: Etcd) => etcd.collection('users/', undefined, { indexes });
const userOf = ({ value }: Fact): User => JSON.parse(value ?? '');
const keyOf = ({ key }: Fact) => key.slice('users/'.length);

/** The keys under a prefix at any revision, even a compacted one. */
function keysAt(run: Applications, prefix: string, revision: number): Fact[] {
  const changes = run.changes(prefix).filter(({ main }) => main <= revision);
  const latest = [...new Map(changes.map((change) => [change.key, change])).values()];
  return latest.filter(({ value }) => value !== undefined).sort((a, b) => (a.key < b.key ? -1 : 1));
}

export const indexedCollections: Workload = (run) => {
  const { random } = run;
  const { store } = run.deployment.model;
  const randomUser = () => ({ email: `e${random.below(8)}`, tags: ['x', 'y', 'z'].filter(() => random.oneIn(2)) });
  let isSeeded = false;
  run.start(run.all[0], async (etcd) => {
    const [plain, seeded] = [etcd.collection<User>('users/'), etcd.at('seeded')];
    const puts = [0, 1, 2].map((at) => plain.at(`k${at}`).put({ email: `e${at}`, tags: ['x'] }));
    await untilApplied(() =>
      etcd
        .txn()
        .if(seeded.version.equals(0))
        .then(seeded.put(''), ...puts)
        .commit(),
    );
    isSeeded = true;
  });

  async function write(etcd: Etcd): Promise<unknown> {
    const [users, key, limits] = [usersOf(etcd), `k${random.below(6)}`, run.randomLimits()];
    const expiring = { ...limits, ttlSeconds: random.oneIn(3) ? 3 : undefined };
    const call = random.pick<() => Promise<unknown>>([
      () => users.put(key, randomUser(), expiring),
      () => users.put(key, randomUser(), expiring),
      () => users.create(key, randomUser(), expiring),
      () => users.update(key, (old) => old && { ...randomUser(), email: old.value.email }, expiring),
      () => users.attach(key, undefined, limits),
      () => users.delete(random.oneIn(4) ? random.pick([{ from: key }, { prefix: '' }]) : key, limits),
      () => users.buildIndexes(limits).catch(failUnlessOrdinary),
    ]);
    return call().catch((cause) => (cause instanceof UniqueIndexError ? undefined : Promise.reject(cause)));
  }
  const failUnlessOrdinary = (cause: unknown) => run.check('uniqueIndex', cause instanceof EtcdError, `${cause}`);

  async function find(etcd: Etcd): Promise<void> {
    const [tag, from] = [random.pick(['x', 'y', 'z']), store.revision];
    const pairs = await usersOf(etcd).find('tags', tag, run.randomLimits());
    const found = `${pairs.map(({ key, modRevision }) => [key, modRevision])}`;
    const matchesAt = (revision: number) => {
      const records = keysAt(run, 'users/', revision).filter((record) => userOf(record).tags.includes(tag));
      return `${records.map((record) => [keyOf(record), record.main])}` === found;
    };
    const revisions = Array.from({ length: store.revision - from + 1 }, (_, at) => from + at);
    run.check('indexLookup', revisions.some(matchesAt), `'${tag}' found ${found}`);
  }

  for (const application of run.all)
    run.loop(application, 'an indexed collection', async (etcd) => {
      while (!isSeeded) await sleep(100);
      await Promise.all([write(etcd), write(etcd), find(etcd)]);
    });
  checkHistory(run);
};

/** A signup creates a user, adds a mail, and counts both. The worker that sends the mail tags the user, and counts too. */
export const signups: Workload = (run) => {
  const { random } = run;
  const outcomes: Outcome[] = [];
  const unlessDuplicate = (cause: unknown) => (cause instanceof UniqueIndexError ? undefined : Promise.reject(cause));
  async function signUp(etcd: Etcd): Promise<void> {
    const at = outcomes.push('unknown') - 1;
    // Neighbouring calls often want the same key, or the same address.
    const [key, email] = [`k${at + random.below(3)};`, `e${at + random.below(3)}`];
    const [user, count] = [usersOf(etcd).at(key), counter(etcd, 'signups')];
    const [put, mail] = [user.put({ email, tags: [`call ${at};`] }), queue(etcd, 'welcome').adding(key)];
    const txn = etcd.txn().if(user.version.equals(0)).then(put, count.adding(3), mail, count.adding(-2));
    const commit = txn.else(user.get()).commit(run.randomLimits()).catch(unlessDuplicate);
    outcomes[at] = await outcomeOf(commit);
    if (outcomes[at] !== 'applied') return;
    const done = await commit;
    if (!done?.succeeded) outcomes[at] = 'rejected';
    const isRight = done
      ? done.succeeded || done.results[0] !== undefined
      : run.changes('users/').some((record) => userOf(record).email === email);
    run.check('oneTransaction', isRight, `signup ${at} failed without a reason`);
  }
  for (const application of run.all)
    run.loop(application, 'a signup', (etcd) => Promise.all([signUp(etcd), random.oneIn(4) && signUp(etcd)]));
  run.start(run.all[0], async (etcd) => {
    const users = usersOf(etcd);
    const worker = queue(etcd, 'welcome').work(
      async (mail) => {
        const { email } = (await untilApplied(() => users.get(mail.text())))?.value ?? { email: '' };
        await mail.done(users.at(mail.text()).put({ email, tags: ['sent'] }), counter(etcd, 'sent').adding());
      },
      { attempts: 1000, backoff: () => 500 },
    );
    worker.on('error', () => {});
  });
  const tagged = (tag: string) => run.changes('users/').filter(({ value }) => value?.includes(tag));
  const miscount = (name: string, records: Fact[]) => {
    const counts = `${run.changes(name).map(({ value, main }) => `${value}@${main}`)}`;
    return counts !== `${records.map(({ main }, at) => `${at + 1}@${main}`)}` && `'${name}' was ${counts}`;
  };
  const lacksMail = ({ main }: Fact) => !run.changes('welcome/ready/').some((mail) => mail.main === main);
  run.eventually('oneTransaction', () => findMisreport(outcomes, (at) => tagged(`call ${at};`).length));
  run.eventually('oneTransaction', () => miscount('signups', tagged('call')) || miscount('sent', tagged('sent')));
  run.eventually('oneTransaction', () => tagged('call').some(lacksMail) && 'a user has no mail');
  run.eventually('oneTransaction', () => tagged('call').length !== tagged('sent').length && 'a mail was not sent once');
  checkHistory(run);
};

/** Checks each revision that changed a record or an entry. */
function checkHistory(run: Applications): void {
  const revisions = () => [...new Set(run.changes('users').map(({ main }) => main))];
  const firstProblem = (problemAt: (revision: number) => string | false) => () =>
    revisions().map(problemAt).find(Boolean) ?? false;
  const duplicateAt = (revision: number) => {
    const emails = keysAt(run, 'users/', revision).map((record) => userOf(record).email);
    return new Set(emails).size < emails.length && `revision ${revision} has ${emails}`;
  };
  const mismatchAt = (revision: number) => {
    const expected = keysAt(run, 'users/', revision).flatMap((record) => {
      const { email, tags } = userOf(record);
      const terms = [`email/"${email}"`, ...tags.map((tag) => `tags/"${tag}"`)];
      return terms.map((term) => `users#index/${term}/${keyOf(record)} ${record.lease}`);
    });
    const keys = keysAt(run, 'users#index/', revision);
    const entries = keys.filter(({ key }) => key.includes('"')).map(({ key, lease }) => `${key} ${lease}`);
    const isBuilt = (entry: string) => keys.some(({ key }) => !key.endsWith('/') && entry.startsWith(`${key}/`));
    const wrong = entries.find((entry) => !expected.includes(entry));
    const missing = expected.find((entry) => isBuilt(entry) && !entries.includes(entry));
    return (wrong ?? missing) !== undefined && `revision ${revision} ${wrong ? `has ${wrong}` : `lacks ${missing}`}`;
  };
  run.eventually('uniqueIndex', firstProblem(duplicateAt));
  run.eventually('indexEntries', firstProblem(mismatchAt));
}
