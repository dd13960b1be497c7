/** Starts gRPC proxies of both kinds. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../../bench/servers.js';
import { Program } from '../discovery/member.js';
import { commandOf } from '../proxy/command-lines.js';

/** Resolves when the proxy serves clients. `endpoint` is that of the cluster, or several separated by commas. */
export async function startProxy(kind, work, { endpoint, flags = [] }) {
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const args = ['grpc-proxy', 'start', `--endpoints=${endpoint}`, `--listen-addr=${address}`];
  const program = new Program(commandOf(kind, [...args, `--advertise-client-url=${address}`, ...flags]), {
    log: join(work, `${kind}-proxy.log`),
  });
  await program.says('started gRPC proxy');
  return Object.assign(program, { port, endpoint: address });
}

export function memoryMiB({ pid }) {
  const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return Math.round(kilobytes / 1024);
}
