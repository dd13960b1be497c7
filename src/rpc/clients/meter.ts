/** Identifies the client of each request, and tracks usage per client and per key prefix. */
import { type Caller, type Credentials, callerOf } from '../../auth/caller.js';
import type { Guard } from '../../auth/guard.js';
import type { Bytes } from '../../base/bytes.js';
import { hostOfPeer, type Usage, UsageTable } from '../../base/metrics/usage.js';
import type { Call } from '../../wire/grpc/service.js';
import { Reader } from '../../wire/proto/reader.js';
import type { AuditLog } from './audit-log.js';
import type { Connections } from './connections.js';
import { PrefixMeter, sampleEvery } from './prefix-meter.js';

/** Prefixes are counted exactly for this many requests between two ticks, and then from a sample. */
const exactRequestsPerTick = 10;
const nameLengthMax = 200;

export class Meter {
  readonly clients: UsageTable;
  readonly prefixes: PrefixMeter;
  readonly audit: AuditLog | undefined;
  readonly connections: Connections | undefined;
  readonly #guard: Guard;
  #exactLeft = exactRequestsPerTick;
  #unsampled = 0;

  constructor(guard: Guard, nowMs: number, audit?: AuditLog, connections?: Connections) {
    this.connections = connections;
    this.#guard = guard;
    this.clients = new UsageTable(nowMs);
    this.prefixes = new PrefixMeter(nowMs);
    this.audit = audit;
  }

  clientOf(call: Call): Usage {
    call.usage ??= this.identify(call, call.certificateName);
    return call.usage;
  }

  /** Returns the client's usage counters. Clients are keyed by user name, else certificate name, else IP address. */
  identify(credentials: Credentials, certificateName?: string): Usage {
    const identified = this.#guard.identify(credentials);
    const caller = typeof identified === 'string' ? callerOf(credentials, '', 0) : identified;
    if (caller.usage?.isTracked !== true) {
      caller.usage = this.#lookUp(caller, certificateName ?? credentials.commonName);
      this.connections?.identified(credentials, caller.username);
    }
    return caller.usage;
  }

  #lookUp({ username, address, isFromCertWithoutAuth }: Caller, commonName: string | undefined): Usage {
    if (username !== '' && !isFromCertWithoutAuth) return this.ofUser(username);
    return this.clients.of(commonName ? `cert:${commonName.slice(0, nameLengthMax)}` : `ip:${hostOfPeer(address)}`);
  }

  ofUser(name: string): Usage {
    return this.clients.of(`user:${name.slice(0, nameLengthMax)}`);
  }

  /** Counts the request in `bytes[start, end)`, and returns its client. */
  count(call: Call, bytes: Bytes, start: number, end: number): Usage {
    const usage = this.countBytes(call, end - start);
    const weight = this.sampleWeight();
    if (weight > 0) {
      this.connections?.count(call, weight);
      const key = extractKey(call.path, bytes, start, end);
      if (key !== undefined) this.prefixes.count(key, weight, end - start);
    }
    this.audit?.observe(call, bytes, start, end);
    return usage;
  }

  /** Counts a request without reading it, and returns its client. */
  countBytes(call: Call, bytes: number): Usage {
    const usage = this.clientOf(call);
    usage.requests++;
    usage.receivedBytes += bytes;
    return usage;
  }

  /** Advances the sampler, and returns the sampling weight of this request, or 0 if it is not sampled. */
  sampleWeight(): number {
    if (this.#exactLeft-- > 0) return 1;
    this.#unsampled = (this.#unsampled + 1) % sampleEvery;
    return this.#unsampled === 0 ? sampleEvery : 0;
  }

  tick(nowMs: number): void {
    this.#exactLeft = exactRequestsPerTick;
    this.clients.tick(nowMs);
    this.prefixes.tick(nowMs);
  }
}

const reader = new Reader();
const [field1, field2, field3] = [0x0a, 0x12, 0x1a];
/** For each method, the tags that lead to its key. A transaction counts for its first operation. */
const keyPaths: Readonly<Record<string, readonly (readonly number[])[]>> = {
  '/etcdserverpb.KV/Range': [[field1]],
  '/etcdserverpb.KV/RangeStream': [[field1]],
  '/etcdserverpb.KV/Put': [[field1]],
  '/etcdserverpb.KV/DeleteRange': [[field1]],
  '/etcdserverpb.KV/Txn': [[field2, field3], [field1, field2, field3], [field1]],
  '/etcdserverpb.Watch/Watch': [[field1], [field1]],
};

function extractKey(path: string, bytes: Bytes, start: number, end: number): Bytes | undefined {
  const steps = keyPaths[path];
  if (steps === undefined) return undefined;
  reader.open(bytes, start, end);
  for (const tags of steps) {
    for (let tag = reader.tag(); !tags.includes(tag); tag = reader.tag()) {
      if (tag === 0) return undefined;
      reader.skip(tag);
    }
    reader.enter();
  }
  return bytes.subarray(reader.at, reader.end);
}
