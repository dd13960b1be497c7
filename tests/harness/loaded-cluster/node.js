// @ts-check
import { setTimeout as sleep } from 'node:timers/promises';
import { Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Endpoint } from '../history/endpoint.js';

/** @import { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf' */
/** @import { Dialer } from '../../../dist/client/connection.js' */
/** @import { Member } from '../member.js' */
/** @import { Window } from './timeline.js' */

/** A member of a loaded cluster, what the test knows about it, and a connection for the test's own calls. */
export class Node {
  id = 0n;
  /** @type {Window | undefined} Open while no request should be sent to it. */
  absence;
  /** As a leader, it keeps its log until this time of `performance.now()`, because it has sent a snapshot. */
  keepsLogTillMs = 0;

  /**
   * @param {Member} member
   * @param {Dialer} dialer
   */
  constructor(member, dialer) {
    this.member = member;
    this.name = member.name;
    this.program = member.program;
    this.endpoint = new Endpoint(dialer, 0, member.port, 1);
  }

  /**
   * Waits for a connection, and makes a call once. Rejects with `CallError`.
   *
   * @template {DescMethod} Method
   * @param {Method} method
   * @param {MessageInitShape<Method['input']>} request
   * @returns {Promise<MessageShape<Method['output']>>}
   */
  async call(method, request, timeoutMs = 60_000) {
    const deadlineMs = performance.now() + timeoutMs;
    while (!this.endpoint.usable && this.member.process?.isRunning && performance.now() < deadlineMs) await sleep(10);
    return this.endpoint.call(method, request, timeoutMs);
  }

  /** Resolves to `undefined` if the member does not answer. */
  status(timeoutMs = 10_000) {
    return this.call(Maintenance.method.status, {}, timeoutMs).catch(() => undefined);
  }

  toString() {
    return `${this.name} (${this.program})`;
  }
}
