/**
 * Counts the memory that one connection of a gRPC server holds, and decides whether a call or a large request may add
 * to it. The limits are those of the budget for bytes in transit (`wire/transit/budget.ts`).
 */
import type { ConnectionInfo } from '../connection-info.js';
import type { Connection } from '../http2/connection.js';
import type { HeaderBlock } from '../http2/hpack-decoder.js';
import { windowBytesDefault } from '../http2/protocol.js';
import { type Account, callBytes, transitSizes } from '../transit/budget.js';
import type { MethodRegistry, RequestHead } from './request-head.js';
import type { GrpcLimits } from './server.js';
import type { ServerCall } from './server-call.js';

const watchPath = '/etcdserverpb.Watch/Watch';
/** Node keeps two buffers of a TLS connection's largest read until it closes. This window keeps those reads small. */
const crowdedTlsWindowBytes = 16 << 10;

/** The memory of a call's headers beyond what `callBytes` includes. A field's objects take three times its listed overhead. */
const extraHeadBytes = (block: HeaderBlock | undefined): number =>
  block === undefined ? 0 : Math.max(0, block.listBytes + 64 * block.fields.length - 1536);

/** What a client may have on its way before a change of its streams' windows reaches it. */
export function connectionWindowOf(
  { budget: transit, isUploader }: Account,
  limits: GrpcLimits,
  isSecure: boolean,
): number {
  if (isSecure && transit.isCrowded && !isUploader) return crowdedTlsWindowBytes;
  return Math.min(limits.connectionWindowBytes, Math.max(windowBytesDefault, Math.floor(transit.poolBytesMax / 8)));
}

interface AdmittedConnection {
  readonly http2: Connection<ServerCall>;
  readonly account: Account;
  readonly info: ConnectionInfo;
  readonly deps: { readonly registry: MethodRegistry };
}

export class CallAdmission {
  readonly #http2: Connection<ServerCall>;
  readonly #account: Account;
  readonly #isSecure: boolean;
  readonly #registry: MethodRegistry;
  readonly #receiver: { readonly heldBytes: number };
  readonly #limits: GrpcLimits;
  /** The sum of the calls' `countedBytes`. */
  #callBytes = 0;
  /** Output that the socket has not handed to the kernel yet. */
  #socketBytes = 0;

  constructor(connection: AdmittedConnection, receiver: { readonly heldBytes: number }, limits: GrpcLimits) {
    this.#http2 = connection.http2;
    this.#account = connection.account;
    this.#isSecure = connection.info.secure;
    this.#registry = connection.deps.registry;
    this.#receiver = receiver;
    this.#limits = limits;
  }

  // Counting

  updateAccount(): void {
    const { queuedBytes, output } = this.#http2.sender;
    const outputBytes = queuedBytes + output.pendingBytes + Math.max(this.#socketBytes, output.pinnedBytes);
    this.#account.update(this.#callBytes + this.#receiver.heldBytes + this.#http2.incompleteBytes + outputBytes);
  }

  flushed(socketBytes: number): void {
    this.#socketBytes = socketBytes;
    this.updateAccount();
  }

  /** Counts a call that has just started. */
  countHead(call: ServerCall, head: RequestHead): void {
    // The limit on watchers includes their streams.
    if (head.method?.kind !== 'bidi' || head.path !== watchPath) this.countRequest(call, 0);
    else if (extraHeadBytes(head.block) > 0) this.countRequest(call, -callBytes);
  }

  /** Counts `bytes` for the request that the call's method or endpoint holds. */
  countRequest(call: ServerCall, bytes: number): void {
    if (call.closed) return;
    const countedBytes = callBytes + extraHeadBytes(call.head?.block) + bytes;
    this.#callBytes += countedBytes - call.countedBytes;
    call.countedBytes = countedBytes;
  }

  /** Stops counting a call whose stream has closed. */
  release(call: ServerCall): void {
    this.#callBytes -= call.countedBytes;
    call.countedBytes = 0;
    if (call.usedMemory === undefined) return;
    this.updateAccount();
    call.usedMemory.close();
  }

  // Deciding

  /** Narrows the client's windows while memory is short. Returns true if those of the open streams have changed. */
  adjustWindows(): boolean {
    const streamBytes = this.#account.budget.isNarrow ? transitSizes.smallBytes : this.#limits.streamWindowBytes;
    return this.#http2.setWindows(streamBytes, connectionWindowOf(this.#account, this.#limits, this.#isSecure));
  }

  /** Whether there is memory for a new call with these headers. */
  admitsCall(block: HeaderBlock): boolean {
    const account = this.#account;
    this.updateAccount();
    const headBytes = extraHeadBytes(block);
    const hasRoomForHead = headBytes <= transitSizes.smallBytes || account.admitsLarge(headBytes);
    const isAdmitted =
      account.admitsCall || (this.#registry.headOf(block).method?.isLongLived === true && account.admitsStream);
    if (isAdmitted && hasRoomForHead) return true;
    account.budget.decisions?.record('transitFull');
    return false;
  }

  /** See `MessageSink`. */
  mayComplete(call: ServerCall, length: number): boolean {
    if (this.#isSecure && length > crowdedTlsWindowBytes) this.#account.becomeUploader();
    if (length <= transitSizes.smallBytes || call.memory.expect(length)) return true;
    this.mayWait(call);
    return false;
  }

  /** Refuses a large request without a claim if the pool has no room for what has arrived of it. */
  mayWait(call: ServerCall, uncountedBytes = 0): boolean {
    this.updateAccount();
    if (this.#account.admitsLarge(uncountedBytes)) return true;
    this.#reject(call);
    return false;
  }

  /** Counts a request until its call ends. Returns false if the call was refused instead. */
  keepRequest(call: ServerCall, bytes: number): boolean {
    this.countRequest(call, bytes);
    if (bytes <= transitSizes.smallBytes && call.usedMemory === undefined) return true;
    this.updateAccount();
    call.usedMemory?.received(bytes);
    // A lock or an election may wait for days, and a stream waits for its client to half-close.
    const mayLast = call.method?.isLongLived === true || call.method?.kind === 'serverStream';
    if (!mayLast || call.memory.leaveLane()) return true;
    this.#reject(call);
    return false;
  }

  #reject(call: ServerCall): void {
    this.#account.budget.decisions?.record('transitFull');
    call.giveWay();
  }
}
