// Proves: a pattern gives the same result whether a member, a proxy or the client applies it, and also if that changes
// during a call. It never widens a deletion or a transaction.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { after, test } from 'node:test';
import { text, utf8 } from '../base/bytes.js';
import { plainlyMatches, randomKey, randomPattern } from '../base/fixtures/plain-glob.js';
import { seeding } from '../base/fixtures/seeds.js';
import { Random } from '../base/random.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { kvService, type WatchResponse, watchService } from '../gen/api.js';
import { startTestedMember } from '../host/fixtures/member.js';
import { startTestedProxy } from '../host/fixtures/proxy.js';
import { Relay } from '../testing/relay.js';
import { Channel } from './channel/channel.js';
import { Etcd } from './etcd.js';
import { ObservedChannel } from './fixtures/observed-channel.js';
import { UnfilteringChannel } from './fixtures/unfiltering-channel.js';
import type { ListOptions, Namespace, Pair } from './index.js';
import { responsesTo } from './responses.js';

// Small ranges take the paths of large ones.
Object.assign(workSizes, { readCost: 200, inlineRangeKeys: 100, inlineRangeBytes: 500, windowKeys: 16 });

const member = await startTestedMember();
const closers: (() => unknown)[] = [];
after(async () => {
  for (const close of closers.reverse()) await close();
  await member.close();
});

function closing<Resource extends { close(): unknown }>(resource: Resource): Resource {
  closers.push(() => resource.close());
  return resource;
}

const channelTo = (endpoints: string) => closing(new Channel({ endpoints }));
const clientOf = (url: string) => closing(new Etcd(channelTo(url)));
const unfiltering = (endpoints = member.clientUrl) => new UnfilteringChannel({ endpoints });

async function proxyUrl(options: Parameters<typeof startTestedProxy>[1] = {}): Promise<string> {
  const { url, proxy } = await startTestedProxy(member.clientUrl, options);
  closing(proxy);
  return url;
}

const etcd = clientOf(member.clientUrl);
/** It would match other keys if it were not escaped. */
const space = 'n*\\/';
const flips = new Random(1);
const flipping = Object.assign(unfiltering(), { ignoresGlob: () => flips.oneIn(2) });
const views: Readonly<Record<string, Namespace>> = {
  member: etcd.namespace(space),
  client: closing(new Etcd(unfiltering())).namespace(space),
  'member and client in turn': closing(new Etcd(flipping)).namespace(space),
  proxy: clientOf(await proxyUrl({ namespace: space })),
  'proxy of etcd': clientOf(await proxyUrl({ namespace: space, channel: unfiltering() })),
};
const own = etcd.namespace(space);

async function writeSome(random: Random, count: number): Promise<number> {
  const keys = new Set(Array.from({ length: count }, () => randomKey(random)));
  const operations = [...keys].map((key) =>
    random.oneIn(5) ? own.at(key).delete() : own.at(key).put(String(random.below(9))),
  );
  return (
    await own
      .txn()
      .then(...operations)
      .commit()
  ).revision;
}

const shown = ({ key, version, createRevision, modRevision, valueBytes }: Pair<Uint8Array>) =>
  `${key} ${version} ${createRevision} ${modRevision} ${valueBytes}`;

function randomOptions(random: Random, newest: number): ListOptions {
  const maybe = <Value>(value: Value) => (random.oneIn(3) ? value : undefined);
  const revision = () => newest - random.below(12);
  return {
    ...{ limit: maybe(1 + random.below(30)), revision: maybe(revision()), keysOnly: maybe(true) },
    sortBy: maybe(random.pick(['version', 'createRevision', 'modRevision', 'value'] as const)),
    order: maybe('descending' as const),
    ...maybe({ minModRevision: maybe(revision()), maxModRevision: maybe(revision()) }),
    ...maybe({ minCreateRevision: maybe(revision()), maxCreateRevision: maybe(revision()) }),
  };
}

test('lists, pages and counts equal those of the plain range without the other keys', async () => {
  let newest = 0;
  for (let round = 0; round < 14; round++) newest = await writeSome(new Random(round + 1), 100);
  for (let seed = 1; seed <= 60 / seeding.divisor; seed++) {
    const random = new Random(seed);
    const [glob, options] = [randomPattern(random), randomOptions(random, newest)];
    const { limit = Infinity, sortBy: _sortBy, order: _order, ...filters } = options;
    const { revision } = options;
    const plainly = async (options: ListOptions) =>
      (await own.list({ prefix: '' }, options)).pairs.filter(({ key }) => plainlyMatches(glob, key)).map(shown);
    const [sorted, inKeyOrder] = [await plainly({ ...options, limit: 0 }), await plainly(filters)];
    const count = (await plainly({ revision })).length;
    const expected = { pairs: sorted.slice(0, limit), count, more: sorted.length > limit, revision: newest };
    for (const [name, view] of Object.entries(views)) {
      const what = `seed ${seed}, ${name}: ${glob} ${JSON.stringify(options)}`;
      const listing = await view.list({ glob }, options);
      deepEqual({ ...listing, pairs: listing.pairs.map(shown) }, expected, what);
      deepEqual(await Array.fromAsync(view.range({ glob }, filters), shown), inKeyOrder, what);
      equal(await view.count({ glob }, { revision }), count, what);
    }
  }
});

test('watches and mirrors get the matching changes, from the past and as they happen', async () => {
  for (let seed = 1; seed <= Math.ceil(12 / seeding.divisor); seed++) {
    const random = new Random(seed);
    const glob = `${randomPattern(random)}${random.pick(['*', '**'])}`;
    const revision = await writeSome(random, 20);
    await writeSome(random, 20);
    const changesOf = async (view: Namespace, keys: { glob: string } | { prefix: string }) => {
      const changes: string[][] = [];
      for await (const { type, key, revision: at } of view.watch(keys, { revision })) {
        changes.push([key, `${type} ${at}`]);
        if (type === 'delete' && key === last) break;
      }
      return changes;
    };
    const last = `${glob.replace(/\\(.)|\*/g, '$1')}last`;
    const mirrors = Object.values(views).map((view) => view.mirror({ glob }));
    const all = [changesOf(own, { prefix: '' }), ...Object.values(views).map((view) => changesOf(view, { glob }))];
    await Promise.all(mirrors.map(({ ready }) => ready));
    for (let round = 0; round < 5; round++) await writeSome(random, 1 + random.below(40));
    await own.put(last, '');
    const end = await own.delete(last);
    const [plain = [], ...filtered] = await Promise.all(all);
    const expected = plain.filter(([key = '']) => plainlyMatches(glob, key));
    for (const changes of filtered) deepEqual(changes, expected, `seed ${seed}: ${glob}`);
    const { pairs } = await own.list({ glob });
    for (const mirror of mirrors) {
      await mirror.reached(end.revision);
      deepEqual([...mirror.values()].map(shown).sort(), pairs.map(shown).sort(), `seed ${seed}: ${glob}`);
      mirror.close();
    }
  }
});

const span = { key: utf8('app/'), rangeEnd: utf8('app0') };
const pattern = { ...span, glob: utf8('app/*/config') };
const keysOf = ({ kvs }: { readonly kvs: readonly { readonly key: Uint8Array }[] }) => kvs.map(({ key }) => text(key));
const configs = Array.from({ length: 40 }, (_, i) => `app/${10 + i}/config`);
const fill = () => Promise.all(configs.flatMap((key) => [etcd.put(key, ''), etcd.put(`${key}/other`, '')]));

test('a stream has the matching keys, and counts those beyond its limit', async () => {
  await fill();
  const responses = responsesTo(channelTo(member.clientUrl), kvService.rangeStream, { ...pattern, limit: 35 }, {});
  const chunks = (await Array.fromAsync(responses)).flatMap(({ rangeResponse }) => rangeResponse ?? []);
  deepEqual(chunks.flatMap(keysOf), configs.slice(0, 35));
  const { more, count, filtered } = chunks.at(-1) ?? {};
  deepEqual({ more, count, filtered }, { more: true, count: 40, filtered: true });
});

test('pages with and without a pattern do not share their cached counts, and a proxy does not mix them up', async () => {
  await fill();
  for (const channel of [channelTo(member.clientUrl), channelTo(await proxyUrl())]) {
    const read = { serializable: true, limit: 2, revision: (await etcd.list('app/')).revision };
    await etcd.put('later', '');
    const counts = [];
    for (const key of [span.key, utf8('app/11/'), utf8('app/11/'), utf8('app/12/')])
      for (const keys of [pattern, span]) {
        const { count, filtered } = await channel.call(kvService.range, { ...keys, ...read, key });
        counts.push(`${count} ${filtered}`);
      }
    deepEqual(counts, ['40 true', '80 false', '39 true', '78 false', '39 true', '78 false', '38 true', '76 false']);
  }
});

test('a proxy sends plain and filtered watches of one range their own events', async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const seen: string[][] = [[], [], []];
  const message = ({ watchId, created, filtered, events }: WatchResponse) => {
    seen[watchId]?.push(...(created ? [`filtered: ${filtered}`] : events.map(({ kv }) => text(kv?.key ?? span.key))));
    if (created && watchId === 2) void etcd.put('app/x/other', '').then(() => etcd.put('app/x/config', ''));
    if (seen.flat().length === 7) resolve();
  };
  const channel = channelTo(await proxyUrl({ channel: unfiltering() }));
  const stream = channel.open(watchService.watch, { message, ended: () => {} });
  for (const createRequest of [pattern, span, { ...span, glob: utf8('app/**r') }]) stream.send({ createRequest });
  await promise;
  stream.cancel();
  deepEqual(seen, [
    ['filtered: true', 'app/x/config'],
    ['filtered: false', 'app/x/other', 'app/x/config'],
    ['filtered: true', 'app/x/other'],
  ]);
});

test('a watch resumes after a compaction of the changes that it has skipped', async () => {
  for (const url of [member.clientUrl, await proxyUrl(), await proxyUrl({ channel: unfiltering() })]) {
    using relay = await Relay.to(url);
    let [heard, onHeard] = [0, () => {}];
    const received = (response: object) => {
      heard = (response as WatchResponse).header?.revision ?? 0;
      onHeard();
      return true;
    };
    await using client = new Etcd(new ObservedChannel(new Channel({ endpoints: relay.url }), () => {}, received));
    using watch = client.watch({ glob: 'quiet/*/config' });
    await watch.ready;
    let revision = 0;
    for (let i = 0; i < 5; i++) ({ revision } = await etcd.put('quiet/a/other', ''));
    while (heard < revision) await new Promise<void>((resolve) => (onHeard = resolve));
    relay.shut();
    await etcd.compact(revision);
    await etcd.put('quiet/a/config', '');
    relay.open();
    equal((await watch.next()).value?.key, 'quiet/a/config');
  }
});

test('members and proxies reject a pattern in a deletion or a transaction, also in JSON', async () => {
  await fill();
  const { count, revision } = await etcd.list({ prefix: 'app/' });
  for (const url of [member.clientUrl, await proxyUrl({ channel: unfiltering() })]) {
    const channel = channelTo(url);
    const isRejected = /only reads and watches take a pattern/;
    await rejects(channel.call(kvService.deleteRange, pattern), isRejected);
    for (const request of [
      { success: [{ requestRange: pattern }] },
      { failure: [{ requestTxn: { success: [{ requestDeleteRange: pattern }] } }] },
      { compare: [pattern], success: [{ requestDeleteRange: span }] },
    ])
      await rejects(channel.call(kvService.txn, request), isRejected);
    const body = JSON.stringify({ key: btoa('app/'), range_end: btoa('app0'), glob: btoa('app/1*/config'), limit: 1 });
    const post = (path: string) => fetch(`${url}/v3/kv/${path}`, { method: 'POST', body });
    equal((await post('deleterange')).status, 400);
    ok((await (await post('range')).text()).endsWith('"more":true,"count":"10","filtered":true}'));
  }
  const after = await etcd.list({ prefix: 'app/' });
  deepEqual([after.count, after.revision], [count, revision]);
});

test('the client rejects a pattern where it would be ignored, and a bad pattern like a member', async () => {
  const untyped = { glob: 'app/*' } as never;
  await rejects(etcd.delete(untyped), /only reads and watches take a pattern/);
  await rejects(etcd.auth.grantPermission('role', 'read', untyped), /only reads and watches take a pattern/);
  throws(() => etcd.at(untyped), /only reads and watches take a pattern/);
  await rejects(etcd.list({ glob: 'a*', prefix: 'a' } as never), /no other property/);
  await rejects(etcd.list({ glob: undefined } as never), /a pattern must be a string or bytes, not undefined/);
  throws(() => etcd.watch({ glob: 'a\\' }), /a backslash must precede/);
  const request = { ...span, glob: utf8('a\\') };
  await rejects(channelTo(member.clientUrl).call(kvService.range, request), /a backslash must precede/);
});
