// Proves: in every call of the client's and the recipes' references, an option takes effect or throws, and one object
// of options can go to all of them.
import { deepEqual, ok } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { checkCallOptions } from '../base/call-options.js';
import * as client from '../client/index.js';
import { startTestedClient } from '../host/fixtures/member.js';
import * as recipes from './index.js';

const generator = new URL('../../tools/docs/generated-pages.js', import.meta.url).href;
const { generatedPages } = (await import(generator)) as { generatedPages: ReadonlyMap<string, string> };
const { member, access } = await startTestedClient();

interface Signature {
  readonly owner: string;
  /** Undefined for a function. */
  readonly method: string | undefined;
  readonly parameters: readonly string[];
}

/** Lists the calls that take options. The references are generated, so they include every new call. */
function signaturesOf(page: string): Signature[] {
  const text = generatedPages.get(`docs/reference/${page}-reference.md`);
  ok(text !== undefined, page);
  return text.split(/^### /m).flatMap((section) => {
    const owner = section.slice(0, section.indexOf('\n'));
    return [...section.matchAll(/^(?:- `(\w+)|function \w+)(?:<.*?>)?\((.*)/gm)].flatMap(([, method, rest = '']) => {
      let flat = rest.replaceAll('=>', '');
      for (let before = ''; flat !== before; flat = flat.replace(/\([^()]*\)|<[^<>]*>|\{[^{}]*\}/, '_')) before = flat;
      const parameters = flat
        .slice(0, flat.indexOf(')'))
        .split(', ')
        .map((each) => each.replace(/\??:.*/, ''));
      return parameters.some((name) => name === 'options' || name === 'limits') ? { owner, method, parameters } : [];
    });
  });
}

const never = () => new Promise<never>(() => {});
const indexes = { a: { by: (value: string) => value } };
const rate = { limit: 10, intervalMs: 1000 };
const acquire = (etcd: client.Etcd) => new client.WaitQueue(etcd, 'w').wait('', {});

/** Makes an instance of each class. */
const subjects: Record<string, (etcd: client.Etcd) => unknown> = {
  Etcd: (etcd) => etcd,
  Namespace: (etcd) => etcd,
  Collection: (etcd) => etcd.collection('c/'),
  IndexedCollection: (etcd) => etcd.collection<string>('c/', undefined, { indexes }),
  Mirror: (etcd) => etcd.mirror('a').on('error', () => {}),
  KeyRef: (etcd) => etcd.at('a'),
  RangeRef: (etcd) => etcd.at({ prefix: 'a' }),
  Stm: (etcd) => etcd.stm((stm) => stm),
  Txn: (etcd) => ({
    commit: (options: object) => etcd.txn().then(etcd.at('a').put(''), etcd.at('b').get()).commit(options),
  }),
  Watch: (etcd) => etcd.watch('a'),
  Lease: (etcd) => etcd.lease(60),
  Leases: (etcd) => etcd.leases,
  Election: (etcd) => etcd.election('e'),
  Leadership: (etcd) => etcd.election('e').campaign(''),
  LockHandle: (etcd) => etcd.lock('l'),
  WaitQueue: (etcd) => new client.WaitQueue(etcd, 'w'),
  WaitQueueEntry: async (etcd) => (await acquire(etcd)).entry,
  Acquired: acquire,
  Auth: (etcd) => etcd.auth,
  Cluster: (etcd) => etcd.cluster,
  Maintenance: (etcd) => etcd.maintenance,
  History: (etcd) => etcd.history,
  Queue: (etcd) => recipes.queue(etcd, 'q'),
  QueueWorker: (etcd) =>
    recipes
      .queue(etcd, 'q')
      .work(never)
      .on('error', () => {}),
  Item: async (etcd) => {
    await recipes.queue(etcd, 'q').add('');
    return recipes.queue(etcd, 'q').take();
  },
  FailedItem: async (etcd) => {
    const jobs = recipes.queue(etcd, 'q');
    await jobs.add('');
    await using _ = jobs.work(() => Promise.reject(new Error('failed')), { attempts: 1 }).on('error', () => {});
    for (;;) for await (const item of jobs.failed()) return item;
  },
  Counter: (etcd) => recipes.counter(etcd, 'c'),
  RateLimiter: (etcd) => recipes.rateLimiter(etcd, 'r', rate),
  Task: (etcd) => recipes.tasks(etcd, 't').task('a'),
  Tasks: (etcd) => recipes.tasks(etcd, 't'),
  Worker: (etcd) => recipes.tasks(etcd, 't').work(never),
  AssignedTask: async (etcd) => {
    await recipes.tasks(etcd, 't').submit('');
    return new Promise((resolve) => recipes.tasks(etcd, 't').work((task) => never().finally(resolve(task) as never)));
  },
  Topic: (etcd) => recipes.topic(etcd, 't'),
  Instances: (etcd) => recipes.service(etcd, 's').instances(),
  Roster: (etcd) => recipes.service(etcd, 's').instances(),
  Service: (etcd) => recipes.service(etcd, 's'),
  Presence: (etcd) => recipes.service(etcd, 's').register('a'),
  Schedule: (etcd) => recipes.schedule(etcd, 's', '@daily', never),
  Fleet: (etcd) => recipes.fleet(etcd, 'f'),
  Heartbeat: (etcd) => recipes.fleet(etcd, 'f').join('a', () => 1),
  Barrier: (etcd) => recipes.barrier(etcd, 'b'),
  BarrierEntry: (etcd) => recipes.doubleBarrier(etcd, 'b', 1).enter(),
  DoubleBarrier: (etcd) => recipes.doubleBarrier(etcd, 'b', 1),
  GoPriorityQueue: (etcd) => recipes.goPriorityQueue(etcd, 'q'),
  GoQueue: (etcd) => recipes.goQueue(etcd, 'q'),
  ReadWriteLock: (etcd) => recipes.readWriteLock(etcd, 'l'),
  Semaphore: (etcd) => recipes.semaphore(etcd, 's', 1),
};

/** The argument for a parameter of this name. */
function argumentFor(name: string, { owner, method }: Signature, etcd: client.Etcd): unknown {
  if (name === 'etcd' || (name === 'keys' && method === undefined)) return etcd;
  if (name === 'values' || name === 'peerUrls' || (name === 'keys' && method === 'getMany')) return ['a'];
  if (name === 'lease' || name === 'memberId' || (name === 'id' && ['Leases', 'Cluster'].includes(owner))) return 7n;
  if (['revision', 'amount', 'by', 'cost', 'ttlSeconds', 'priority'].includes(name)) return 5;
  if (['change', 'handler', 'call', 'work', 'state', 'find', 'lead', 'condition'].includes(name))
    return async () => 'a';
  const others: Record<string, unknown> = {
    ref: etcd.at('a'),
    revisions: [5],
    time: new Date(0),
    old: { key: 'a', modRevision: 1 },
    seen: { key: 'a', createRevision: 1, revision: 1 },
    schema: undefined,
    when: '@daily',
    access: 'read',
    action: 'validate',
    _: { memberId: 7n, kind: 'noSpace' },
  };
  return name in others ? others[name] : 'a';
}

const required: Record<string, object> = {
  'Namespace.collection': { indexes },
  rateLimiter: rate,
  'Item.postpone': { delayMs: 1 },
};

const nameOf = ({ owner, method }: Signature) => (method === undefined ? owner : `${owner}.${method}`);

/** Returns the `TypeError` that the call throws before it sends a request, if any. */
async function rejectionOf(signature: Signature, options: object): Promise<TypeError | undefined> {
  const { owner, method, parameters } = signature;
  let onRequest: (() => void) | undefined;
  // Hold the call's requests back, so that it cannot change the cluster's users or members.
  const hold: client.Interceptor = (next) => (call) => {
    if (onRequest === undefined) return next(call);
    onRequest();
    return never();
  };
  await using etcd = client.connect(member.clientUrl, {
    ...access,
    namespace: `${randomUUID()}/`,
    interceptors: [hold],
  });
  ok(method === undefined || owner in subjects, `this test cannot make a ${owner}`);
  const subject = method === undefined ? { ...client, ...recipes } : await subjects[owner]?.(etcd);
  const args = parameters.map((name) =>
    /^(options|limits)$/.test(name)
      ? { ...required[nameOf(signature)], ...options }
      : argumentFor(name, signature, etcd),
  );
  const call = async () => {
    const result = (await Reflect.apply(Reflect.get(subject as object, method ?? owner), subject, args)) as
      | Partial<EventEmitter & AsyncIterator<unknown>>
      | undefined;
    result?.on?.('error', () => {});
    await result?.next?.();
  };
  return new Promise((resolve) => {
    // Checks come before the first request, and need no timer or I/O.
    onRequest = () => setImmediate(() => resolve(undefined));
    call().catch((cause) => resolve(cause instanceof TypeError ? cause : undefined));
    setImmediate(() => resolve(undefined));
  });
}

// `Caller` is what a program implements, and `connect` has a test of its own.
const signatures = ['client', 'recipes'].flatMap(signaturesOf).filter(({ owner }) => !/^(Caller|connect)$/.test(owner));

/** Returns the calls that do not reject the option `name`. */
async function ignoring(name: string, value: unknown, calls: readonly Signature[]): Promise<string[]> {
  const found = [];
  for (const call of calls)
    if (!(await rejectionOf(call, { [name]: value }))?.message.includes(`'${name}'`))
      found.push(`${nameOf(call)}: ${name}`);
  return found;
}

test('every call rejects a name that no call takes', async () => {
  ok(signatures.length > 100);
  deepEqual(await ignoring('label', 5, signatures), []);
});

test('every option in the references is known to the other calls', () => {
  const pages = ['client', 'recipes'].map((page) => generatedPages.get(`docs/reference/${page}-reference.md`) ?? '');
  const sections = pages
    .flatMap((page) => page.split(/^### /m))
    .filter((it) => /^(?!Connect|Etcd)\w+Options?\n/.test(it));
  const inline = pages.flatMap((page) => [...page.matchAll(/options\??: [^)\n]*?\{ readonly (\w+)/g)]);
  const names = [...sections.flatMap((it) => [...it.matchAll(/^- `(\w+)/gm)]), ...inline].map(([, name = '']) => name);
  ok(names.length > 60);
  for (const name of names) checkCallOptions({ [name]: 1 });
});

/** These would seem to limit each run of their handler. */
const withoutTimeout = /^(Queue\.work|schedule)$/;

test('every call accepts common options, and those of unrelated calls', async () => {
  const shared = {
    signal: new AbortController().signal,
    timeoutMs: 60_000,
    lease: undefined,
    label: undefined,
    physical: true,
  };
  const rejections = [];
  for (const call of signatures) {
    const rejection = await rejectionOf(
      call,
      withoutTimeout.test(nameOf(call)) ? { ...shared, timeoutMs: undefined } : shared,
    );
    if (rejection !== undefined) rejections.push(`${nameOf(call)}: ${rejection.message}`);
  }
  deepEqual(rejections, []);
});

/** The calls that would seem to obey an option, but cannot. */
const lacking: readonly (readonly [option: string, value: unknown, calls: RegExp])[] = [
  [
    'ttl',
    5,
    /\.(put|create|replace|attach|commit|stm|lock|tryLock|campaign|enter|register|join)$|^Collection\.update$/,
  ],
  ['ttlSeconds', 5, /\.(attach|commit|publish|submit|hold|addAll)$|Queue\.add$/],
  ['lease', 7n, /\.(commit|publish|submit|register|join|addAll)$|Queue\.add$|^(Tasks\.work|schedule|whileLeading)$/],
  ['revision', 5, /\.(put|create|replace|attach|delete|commit|stm|follow|mirror|observe|subscribe|view|instances)$/],
  ['ifAbsent', true, /\.(put|attach|commit|stm)$|^Collection\.update$/],
  ['limit', 5, /\.(range|delete|follow|mirror)$/],
  ['minModRevision', 5, /\.(count|delete|watch|follow|mirror)$/],
  ['timeoutMs', 5, withoutTimeout],
  ['ttlSeconds', 5, /^(counter|rateLimiter|queue|topic|tasks|Namespace\.collection|RateLimiter\..*|Queue\.adding)$/],
  ['lease', 7n, /^(counter|rateLimiter|queue|topic|tasks|Namespace\.collection|RateLimiter\..*|Queue\.(adding|work))$/],
  ['ttl', 5, /^(Counter\.add|Queue\.work|Namespace\.collection)$/],
  ['revision', 5, /^(Counter\.add|Queue\.(counts|failed)|IndexedCollection\.buildIndexes)$/],
  ['limit', 5, /^(Counter\.add|Queue\.failed|IndexedCollection\.buildIndexes)$/],
  ['order', 'descending', /^(IndexedCollection\.find|Queue\.failed)$/],
  ['attempts', 5, /^(queue|Queue\.(add|adding|addAll|take|items)|FailedItem\.retry)$/],
  ['priority', 5, /^(queue|FailedItem\.retry)$/],
  ['cost', 5, /^RateLimiter\./],
  ['delayMs', 5, /\.(publish|submit)$|^Go.*\.add$/],
  ['schema', {}, /\.(mirror|follow|register|join|view|instances)$/],
  ['token', 't', /\.(watch|follow|mirror|lock|tryLock|campaign|observe|enter|take|publish|subscribe|submit)$/],
];

test('a call rejects an option that it would seem to obey', async () => {
  const found = [];
  for (const [name, value, pattern] of lacking) {
    const calls = signatures.filter((call) => pattern.test(nameOf(call)));
    ok(calls.length > 1, name);
    found.push(...(await ignoring(name, value, calls)));
  }
  deepEqual(found, []);
});
