// @ts-check
/** Starts each kind of proxy in front of a member. */
import { freePort } from '../../harness/member.js';
import { startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';

/** @import { Member } from '../../harness/member.js' */
/** @import { Scope } from '../../harness/scope.js' */

/**
 * Returns the port of the proxy, once it serves.
 *
 * @param {Scope} scope
 * @param {'grpc-proxy' | 'gateway' | 'v2 proxy'} kind
 * @param {Member} member
 * @param {readonly string[]} [flags]
 */
export async function startProxy(scope, kind, member, flags = []) {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const args =
    kind === 'v2 proxy'
      ? [
          '--proxy=on',
          `--data-dir=${tempDir(scope)}`,
          `--listen-client-urls=${url}`,
          `--initial-cluster=${member.initialCluster}`,
        ]
      : [kind, 'start', `--endpoints=${member.endpoint}`, `--listen-addr=127.0.0.1:${port}`];
  await startProcess(scope, commandOf('quorate', ...args, ...flags)).logged(readyLines[kind]);
  return port;
}

const readyLines = {
  'grpc-proxy': 'started gRPC proxy',
  gateway: 'ready to proxy client requests',
  'v2 proxy': 'v2 proxy started listening on client requests',
};
