// @ts-check
/** Clients that know nothing about Quorate. Each is a function that makes one write, and rejects if that fails. */
import { Agent, request } from 'node:http';
import { connect } from '../../../../dist/client/index.js';
import { defer } from '../../../harness/scope.js';
import { waitFor } from '../../../harness/wait.js';

/** @import { Scope } from '../../../harness/scope.js' */

/** @typedef {() => Promise<unknown>} Client */

export const timeoutMs = 3000;
const body = JSON.stringify({ key: btoa('json'), value: btoa('value') });

/** The member answered, so a client that moves on only after a failed connection stays with it. */
class Refusal extends Error {}

/**
 * A JSON client with a list of endpoints. Like most, it tries the next one only if the connection fails or times out.
 * It either keeps its connection, or starts at the top of the list for each request, as a script with curl does.
 *
 * @param {Scope} scope
 * @param {readonly number[]} ports
 * @param {{ keepsConnection: boolean }} options
 * @returns {Client}
 */
export function jsonClient(scope, ports, { keepsConnection }) {
  const agent = new Agent({ keepAlive: keepsConnection });
  defer(scope, () => agent.destroy());
  let current = 0;
  return async () => {
    if (!keepsConnection) current = 0;
    for (let left = ports.length - 1; ; left--) {
      try {
        return await put(agent, ports[current] ?? 0);
      } catch (error) {
        if (error instanceof Refusal || left === 0) throw error;
        current = (current + 1) % ports.length;
      }
    }
  };
}

/**
 * @param {Agent} agent
 * @param {number} port
 */
function put(agent, port) {
  return new Promise((resolve, reject) => {
    const options = { agent, host: '127.0.0.1', port, method: 'POST', path: '/v3/kv/put', timeout: timeoutMs };
    const sent = request(options, (response) => {
      const { statusCode } = response.on('error', reject).resume();
      response.on('end', () => (statusCode === 200 ? resolve(undefined) : reject(new Refusal(`status ${statusCode}`))));
    });
    sent.on('timeout', () => sent.destroy(new Error('timeout'))).on('error', reject);
    sent.end(body);
  });
}

/**
 * A gRPC client of a load balancer, whose connection leads to the member `memberId` at first.
 *
 * @param {Scope} scope
 * @param {number} port
 * @param {bigint} memberId
 * @returns {Promise<Client>}
 */
export function grpcClient(scope, port, memberId) {
  return waitFor('a connection to the victim', async () => {
    const etcd = connect(`127.0.0.1:${port}`, { requestTimeoutMs: timeoutMs });
    defer(scope, () => etcd.close());
    const status = await etcd.maintenance.status().catch(() => undefined);
    if (status?.memberId === memberId) return () => etcd.put('grpc', 'value');
    await etcd.close();
    return false;
  });
}
