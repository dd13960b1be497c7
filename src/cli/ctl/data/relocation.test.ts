// Proves: a copy or a rename loses no write of another client, whenever that write happens and wherever the run is cut off.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, text, utf8 } from '../../../base/bytes.js';
import { forSeeds } from '../../../base/fixtures/seeds.js';
import type { Init } from '../../../base/message-table.js';
import type { Random } from '../../../base/random.js';
import { CompareCompareResult, type KeyValue, type TxnRequest, type TxnResponse } from '../../../gen/api.js';
import type { Steps, TxnError } from '../bulk/txn-steps.js';
import { atomicKeysMax, planOf, type Relocation, RelocationRun, validateRelocation } from './relocation.js';

type Txn = Init<TxnRequest>;

/** The oracle: a map with etcd's rules for transactions. */
class Model {
  readonly pairs = new Map<string, KeyValue>();
  readonly endedLeases = new Set<bigint>();
  revision = 1;

  constructor(readonly opsMax = 128) {}

  put(key: string, value: string, lease = 0n): void {
    this.send({ success: [{ requestPut: { key: utf8(key), value: utf8(value), lease } }] });
  }

  under(prefix: string): Record<string, string> {
    const found = [...this.pairs].filter(([key]) => key.startsWith(prefix));
    return Object.fromEntries(
      found.map(([key, { value, lease }]) => [key.slice(prefix.length), `${text(value)} ${lease}`]),
    );
  }

  send(txn: Txn): TxnResponse | TxnError {
    const all = [txn, ...(txn.success ?? []).flatMap(({ requestTxn }) => requestTxn ?? [])];
    const [outer = 0, ...inner] = all.map(({ compare = [], success = [] }) => Math.max(compare.length, success.length));
    if (outer + Math.max(0, ...inner) > this.opsMax) return 'tooLarge';
    const ops = all.flatMap((each) => (this.#holds(each) ? (each.success ?? []) : []));
    if (ops.some(({ requestPut }) => this.endedLeases.has(requestPut?.lease ?? 0n))) return 'leaseEnded';
    const writes = ops.some(
      ({ requestPut, requestDeleteRange: range }) => requestPut || (range && this.#range(range).length),
    );
    if (writes) this.revision++;
    return this.#apply(txn);
  }

  #range({ key, rangeEnd }: { key?: Bytes | undefined; rangeEnd?: Bytes | undefined }): KeyValue[] {
    const [start = '', end = ''] = [key, rangeEnd].map((bytes) => bytes && text(bytes));
    const keys = end === '' ? [start] : [...this.pairs.keys()].filter((each) => start <= each && each < end).sort();
    return keys.flatMap((each) => this.pairs.get(each) ?? []);
  }

  #holds({ compare = [] }: Txn): boolean {
    return compare.every(({ result, modRevision: wanted = 0, ...range }) => {
      const found = this.#range(range).map(({ modRevision }) => modRevision);
      return (found.length > 0 ? found : [0]).every((mod) =>
        result === CompareCompareResult.LESS
          ? mod < wanted
          : result === CompareCompareResult.GREATER
            ? mod > wanted
            : mod === wanted,
      );
    });
  }

  #apply(txn: Txn): TxnResponse {
    const succeeded = this.#holds(txn);
    const responses = (succeeded ? (txn.success ?? []) : []).map((op) => {
      const { requestRange: range, requestPut: put, requestDeleteRange: deletion, requestTxn } = op;
      if (put?.key) {
        const createRevision = this.pairs.get(text(put.key))?.createRevision ?? this.revision;
        this.pairs.set(text(put.key), { ...put, createRevision, modRevision: this.revision } as KeyValue);
      }
      for (const { key } of deletion ? this.#range(deletion) : []) this.pairs.delete(text(key));
      const found = range ? this.#range(range) : [];
      const kvs = found.filter((each) => each.createRevision >= (range?.minCreateRevision ?? 0)).slice(0, range?.limit);
      return {
        responseRange: { kvs, more: kvs.length < found.length, count: found.length },
        responseTxn: requestTxn && this.#apply(requestTxn),
      };
    });
    return { header: { clusterId: 1n, memberId: 1n, raftTerm: 1, revision: this.revision }, succeeded, responses };
  }
}

function finish<T>(steps: Steps<T>, send: (txn: Txn) => TxnResponse | TxnError): T {
  let step = steps.next();
  while (!step.done) step = steps.next(send(step.value));
  return step.value;
}

const jobOf = (kind: Relocation['kind']): Relocation => ({
  kind,
  from: utf8('a/'),
  to: utf8('b/'),
  isPrefix: true,
  forcesLeased: true,
});

function runAlone(model: Model, job: Relocation, mustBeAtomic = false) {
  const send = (txn: Txn) => model.send(txn);
  const run = new RelocationRun(job, finish(planOf(job), send));
  return { outcome: finish(run.steps(mustBeAtomic), send), done: run.done };
}

function filled(keys: number, opsMax?: number): Model {
  const model = new Model(opsMax);
  // A key that is named after its lease would be that of a lock.
  for (let i = 0; i < keys; i++) model.put(`a/${i}`, `first ${i}`, BigInt((3 - (i % 3)) % 3));
  return model;
}

/** Another client puts, deletes or revokes. Each value is unique. */
function interfere(model: Model, random: Random, keys: number): void {
  const key = `${random.pick(['a/', 'a/', 'b/'])}${random.below(keys + 3)}`;
  if (random.oneIn(30)) {
    const lease = BigInt(1 + random.below(2));
    model.endedLeases.add(lease);
    for (const [each, pair] of model.pairs) if (pair.lease === lease) model.pairs.delete(each);
  } else if (random.oneIn(4)) model.send({ success: [{ requestDeleteRange: { key: utf8(key) } }] });
  else model.put(key, `other ${model.revision}`);
}

test('no transaction of a run destroys a value that the user has not given up', () => {
  const seen = new Set<string>();
  forSeeds(400, (random) => {
    const keys = random.pick([1, 5, 20, 70, 140]);
    const [model, job] = [filled(keys, random.pick([128, 128, 16])), jobOf(random.pick(['copy', 'move']))];
    for (let i = random.below(4); i > 0; i--) model.put(`b/${random.below(keys)}`, `old ${i}`);
    const writesMax = random.pick([1, 2, 2, 8]);
    const race = () => {
      for (let i = random.below(writesMax); i > 0; i--) interfere(model, random, keys);
    };
    const plan = finish(planOf(job), (txn) => {
      race();
      return model.send(txn);
    });
    const replaceable = new Set(plan.replaced.map(({ modRevision }) => modRevision));
    let writes = 0;
    // The check follows each transaction, so it also holds for a run that is killed there.
    const outcome = finish(new RelocationRun(job, plan).steps(false), (txn) => {
      race();
      const [before, { revision }] = [new Map(model.pairs), model];
      const [sources, destinations] = [model.under('a/'), model.under('b/')];
      const result = model.send(txn);
      const [sourcesNow, destinationsNow] = [model.under('a/'), model.under('b/')];
      for (const [name, value] of Object.entries(sources))
        equal(sourcesNow[name] ?? (job.kind === 'move' && destinationsNow[name]), value, `a/${name} is lost`);
      for (const [name, value] of Object.entries(destinations))
        ok(
          destinationsNow[name] === value || replaceable.has(before.get(`b/${name}`)?.modRevision ?? 0),
          `b/${name} is lost`,
        );
      for (const [name, value] of Object.entries(job.kind === 'move' ? destinationsNow : {}))
        ok(value === destinations[name] || value === sources[name], `b/${name} got a stale value`);
      if (model.revision > revision) replaceable.add(model.revision);
      writes += model.revision - revision;
      return result;
    });
    if (outcome.kind === 'rejected') equal(writes, 0);
    if (outcome.kind === 'atomic') ok(writes <= 1);
    if (job.kind === 'move' && outcome.kind !== 'rejected')
      equal(Object.keys(model.under('a/')).length, outcome.kind === 'atomic' ? 0 : outcome.left);
    seen.add(outcome.kind === 'inSteps' ? `inSteps ${Math.sign(outcome.left)}` : outcome.kind);
  });
  deepEqual([...seen].sort(), ['atomic', 'inSteps 0', 'inSteps 1', 'rejected']);
});

test('without other clients, all keys arrive with their leases, atomically if they fit', () => {
  for (const kind of ['copy', 'move'] as const)
    for (const keys of [1, 64, atomicKeysMax, atomicKeysMax + 1, 500]) {
      const model = filled(keys);
      const before = model.under('a/');
      const { outcome, done } = runAlone(model, jobOf(kind));
      deepEqual([outcome.kind, done], [keys <= atomicKeysMax ? 'atomic' : 'inSteps', keys]);
      deepEqual([model.under('a/'), model.under('b/')], [kind === 'copy' ? before : {}, before]);
    }
});

test('a reviewed run leaves a key alone that is created after its plan, at whichever step', () => {
  for (const keys of [3, 200])
    for (let step = 0; step < 3; step++) {
      const [model, job] = [filled(keys), { ...jobOf('move'), onlyPlanned: true }];
      const plan = finish(planOf(job), (txn) => model.send(txn));
      let sent = 0;
      const outcome = finish(new RelocationRun(job, plan).steps(plan.fitsOneTxn), (txn) => {
        if (sent++ === step) model.put('a/new', 'unseen');
        return model.send(txn);
      });
      const isUntouched = step === 0 || plan.fitsOneTxn;
      deepEqual(
        [outcome.kind, Object.keys(model.under('b/')).length],
        isUntouched ? ['rejected', 0] : ['inSteps', keys],
      );
      deepEqual([model.under('a/').new, model.under('b/').new], ['unseen 0', undefined]);
    }
});

test('a lock that is taken after the plan stays where it is, at whichever step', () => {
  for (const keys of [3, 200])
    for (let step = 0; step < 3; step++) {
      const [model, job] = [filled(keys), jobOf('move')];
      const plan = finish(planOf(job), (txn) => model.send(txn));
      let sent = 0;
      finish(new RelocationRun(job, plan).steps(false), (txn) => {
        if (sent++ === step) model.put('a/jobs/7', '', 7n);
        return model.send(txn);
      });
      deepEqual([model.under('a/')['jobs/7'], model.under('b/')['jobs/7']], [' 7', undefined]);
    }
});

test('without `forcesLeased`, a key that gets a lease after the plan is neither moved nor replaced', () => {
  for (const keys of [3, 200])
    for (const side of ['a/', 'b/'])
      for (let step = 0; step < 3; step++) {
        const [model, job] = [new Model(), { ...jobOf('move'), keepsNewer: true, forcesLeased: false }];
        for (let i = 0; i < keys; i++) model.put(`a/${i}`, 'plain');
        const plan = finish(planOf(job), (txn) => model.send(txn));
        let sent = 0;
        finish(new RelocationRun(job, plan).steps(false), (txn) => {
          if (sent++ === step) {
            model.put(`${side}leader`, 'node1', 7n);
            if (side === 'b/') model.put('a/leader', 'later');
          }
          return model.send(txn);
        });
        equal(model.under(side).leader, 'node1 7');
      }
});

test('a reviewed run takes no keys that a restore has brought back', () => {
  const [planned, restored, job] = [filled(1), filled(5), { ...jobOf('move'), onlyPlanned: true }];
  planned.revision = 100;
  const run = new RelocationRun(
    job,
    finish(planOf(job), (txn) => planned.send(txn)),
  );
  deepEqual(
    finish(run.steps(true), (txn) => restored.send(txn)),
    { kind: 'rejected', reason: 'changed' },
  );
});

test('a run that must be atomic changes nothing on a server with a lower limit', () => {
  const model = filled(20, 16);
  deepEqual(runAlone(model, jobOf('move'), true).outcome, { kind: 'rejected', reason: 'tooLarge' });
  deepEqual(model.under('b/'), {});
});

test('prefixes that contain each other are refused', () => {
  const errorOf = (from: string, to: string, isPrefix = true) =>
    validateRelocation({ kind: 'move', from: utf8(from), to: utf8(to), isPrefix });
  deepEqual(
    [
      errorOf('a', 'a2'),
      errorOf('a/b/', 'a/'),
      errorOf('a', 'a'),
      errorOf('', 'a'),
      errorOf('a/', 'a2/'),
      errorOf('a', 'a2', false),
    ],
    ['nested', 'nested', 'same', 'empty', undefined, undefined],
  );
});

test('with `keepsNewer`, the later of two writes survives a move, in one transaction or in steps', () => {
  for (const keys of [3, 200]) {
    const model = filled(keys);
    model.put('b/0', 'older');
    model.put('a/0', 'later at the source');
    model.put('b/1', 'later at the destination', 2n);
    runAlone(model, { ...jobOf('move'), keepsNewer: true });
    const { 0: first, 1: second } = model.under('b/');
    deepEqual([model.under('a/'), first, second], [{}, 'later at the source 0', 'later at the destination 2']);
  }
});

test('copies and then a move with `keepsNewer` leave the value that a client wrote last', () => {
  forSeeds(300, (random) => {
    const keys = random.pick([1, 5, 70, 140]);
    const model = filled(keys);
    const latest = model.under('a/');
    const runBeside = (job: Relocation, sides: string[]) => {
      const send = (txn: Txn) => {
        if (sides.length > 0 && random.oneIn(2)) {
          const name = random.below(keys);
          model.put(`${random.pick(sides)}${name}`, `other ${model.revision}`);
          latest[name] = `other ${model.revision - 1} 0`;
        }
        return model.send(txn);
      };
      finish(new RelocationRun(job, finish(planOf(job), send)).steps(false), send);
    };
    runBeside(jobOf('copy'), ['a/']);
    for (const kind of ['copy', 'move'] as const) runBeside({ ...jobOf(kind), keepsNewer: true }, ['a/', 'b/']);
    runBeside({ ...jobOf('move'), keepsNewer: true }, []);
    deepEqual([model.under('a/'), model.under('b/')], [{}, latest]);
  });
});

test('with `keepsNewer`, a newer destination is not written, so one that is deleted meanwhile stays deleted', () => {
  const model = filled(70);
  model.put('b/0', 'newer');
  const job = { ...jobOf('move'), keepsNewer: true };
  const plan = finish(planOf(job), (txn) => model.send(txn));
  finish(new RelocationRun(job, plan).steps(true), (txn) => {
    if (txn.compare !== undefined) model.pairs.delete('b/0');
    return model.send(txn);
  });
  deepEqual([model.under('a/'), model.under('b/')[0]], [{}, undefined]);
});
