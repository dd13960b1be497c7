/** Starts gRPC proxies of both kinds. */
import { readFileSync } from 'node:fs';
import { freePort } from '../../harness/member.js';
import { startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';

/** Resolves when the proxy serves clients. `endpoint` is that of the cluster, or several separated by commas. */
export async function startProxy(t, kind, { endpoint, flags = [] }) {
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const args = ['grpc-proxy', 'start', `--endpoints=${endpoint}`, `--listen-addr=${address}`];
  const program = startProcess(t, commandOf(kind, ...args, `--advertise-client-url=${address}`, ...flags));
  await program.logged('started gRPC proxy');
  return Object.assign(program, { port, endpoint: address });
}

export function memoryMiB({ pid }) {
  const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return Math.round(kilobytes / 1024);
}
