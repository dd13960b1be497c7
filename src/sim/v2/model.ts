/**
 * The v2 store that every member must have after each entry of the log.
 *
 * Every state and event is kept by store index, so a response can be checked at any time against the index it reports.
 */

import { fromBinary, isFieldSet } from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { requestField } from '../../apply/request-field.js';
import type { MemberId } from '../../base/ids.js';
import { type Request, RequestSchema } from '../../gen/etcdserverpb/etcdserver_pb.js';
import type { InternalRaftRequest } from '../../gen/etcdserverpb/raft_internal_pb.js';
import { memberMarker, storeLease } from '../../v2/marker-leases.js';
import type { Entry } from '../../wire/raftpb/types.js';
import type { MembersModel } from '../checkers/members-model.js';
import { applyWrite, type ModelEvent, type ModelNodes, type ModelWrite, nodeText, removeNode } from './model-nodes.js';

/** A new store has this index. */
const firstIndex = 3;
const nsPerMs = 1_000_000n;
type Leases = ReadonlyMap<bigint, number>;

export class V2Model {
  readonly #members: MembersModel;
  readonly #states: ModelNodes[] = [];
  readonly #events: ModelEvent[] = [];
  /** The index of the store after each entry. */
  readonly #indexByEntry = [firstIndex];
  /** The time up to which nodes have been expired. */
  expiredToMs = 0;
  expired = 0;

  constructor(members: MembersModel) {
    this.#members = members;
    this.#states[firstIndex] = new Map();
  }

  get index(): number {
    return this.#states.length - 1;
  }

  get changes(): number {
    return this.index - firstIndex;
  }

  get nodes(): ModelNodes {
    return this.at(this.index);
  }

  at(index: number): ModelNodes {
    return this.#states[index] ?? new Map();
  }

  indexAfter(entryIndex: number): number {
    return this.#indexByEntry[entryIndex] ?? this.index;
  }

  event(index: number): ModelEvent | undefined {
    return this.#events[index];
  }

  /** The index of the first event since `index` that is delivered to watchers. */
  next(index: number): number | undefined {
    for (let at = index; at <= this.index; at++) if (this.event(at)?.isRefresh === false) return at;
    return undefined;
  }

  apply(entry: Entry, request: InternalRaftRequest | undefined, leases: Leases, isFull: boolean): void {
    this.#applyRequest(request, leases, isFull);
    this.#indexByEntry[entry.index] = this.index;
  }

  #applyRequest(request: InternalRaftRequest | undefined, leases: Leases, isFull: boolean): void {
    // Generated code for etcd 3.7 does not know the field.
    const field = request?.$unknown?.find(({ no }) => no === requestField.v2);
    if (field === undefined || !this.#isEnabled(leases)) return;
    const write = fromBinary(RequestSchema, new BinaryReader(field.data).bytes());
    if (!isFull || (write.Method !== 'PUT' && write.Method !== 'POST')) this.#apply(write);
  }

  /** Whether writes take effect, which requires that all started members keep the v2 store. */
  #isEnabled(leases: Leases): boolean {
    const started = this.#members.now.members.filter(({ name }) => name !== '');
    return leases.has(storeLease) && started.every(({ id }) => leases.has(memberMarker(id as MemberId)));
  }

  #apply(request: Request): void {
    const timeMs = Number(request.Time / nsPerMs);
    if (request.Method === 'SYNC') return this.#expire(timeMs);
    const expiresMs = Number(request.Expiration / nsPerMs);
    const change = applyWrite(this.nodes, this.index + 1, writeOf(request), expiresMs);
    if (typeof change === 'number') return;
    this.#states.push(change.nodes);
    this.#events[this.index] = change.event;
  }

  /** Nodes expire in order of expiration time, with ties broken by path. */
  #expire(untilMs: number): void {
    this.expiredToMs = Math.max(this.expiredToMs, untilMs);
    for (;;) {
      const due = [...this.nodes].filter(([, { expiresMs }]) => expiresMs !== 0 && expiresMs <= untilMs);
      const [first] = due.sort(([a, { expiresMs: aMs }], [b, { expiresMs: bMs }]) => aMs - bMs || (a < b ? -1 : 1));
      if (first === undefined) return;
      const { nodes, event } = removeNode(this.nodes, this.index + 1, 'expire', first[0]);
      this.#states.push(nodes);
      this.#events[this.index] = event;
      this.expired++;
    }
  }
}

/** Formats all nodes, one per line. */
export const stateText = (nodes: ModelNodes): string =>
  [...nodes]
    .map(([path, node]) => nodeText(path, node))
    .sort()
    .join('\n');

function writeOf(request: Request): ModelWrite {
  const { Method, Path, Val, Dir, Recursive, PrevValue, Refresh, PrevExist } = request;
  const hasCondition = isFieldSet(request, RequestSchema.field.PrevExist);
  const operation = () => {
    if (Method === 'DELETE') return PrevValue === '' ? 'delete' : 'deleteIf';
    if (Method === 'POST') return 'createInOrder';
    if (hasCondition && !PrevExist) return 'create';
    if (PrevValue !== '') return 'swap';
    return hasCondition ? 'update' : 'set';
  };
  return {
    operation: operation(),
    path: Path,
    value: Val,
    isDirectory: Dir,
    recursive: Recursive,
    prevValue: PrevValue,
    isRefresh: Refresh,
  };
}
