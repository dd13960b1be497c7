// @ts-check
import { Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';

/** @import { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf' */
/** @import { Member } from '../member.js' */
/** @import { Window } from './timeline.js' */

/** A member of a loaded cluster, and what the test knows about it. */
export class Node {
  id = 0n;
  /** @type {Window | undefined} Open while no request should be sent to it. */
  absence;
  /** As a leader, it keeps its log until this time of `performance.now()`, because it has sent a snapshot. */
  keepsLogTillMs = 0;

  /** @param {Member} member */
  constructor(member) {
    this.member = member;
    this.name = member.name;
    this.program = member.program;
  }

  /**
   * Waits for a connection, and makes a call once. Rejects with `CallError`.
   *
   * @template {DescMethod} Method
   * @param {Method} method
   * @param {MessageInitShape<Method['input']>} request
   * @returns {Promise<MessageShape<Method['output']>>}
   */
  call(method, request, timeoutMs = 60_000) {
    return this.member.call(method, request, { timeoutMs });
  }

  /** Resolves to `undefined` if the member does not answer. */
  status(timeoutMs = 10_000) {
    return this.call(Maintenance.method.status, {}, timeoutMs).catch(() => undefined);
  }

  toString() {
    return `${this.name} (${this.program})`;
  }
}
