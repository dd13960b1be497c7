/** `cluster-health` checks the health of every member. */

import { setTimeout as sleep } from 'node:timers/promises';
import { bool } from '../../flags.js';
import { ClientError } from '../client/errors.js';
import { type ConnectOptions, exchange } from '../client/exchange.js';
import { listMembers, type Member } from '../client/members.js';
import type { Command } from '../command-line/command.js';
import { connectOptionsOf, debugPrinter, openGivenCluster } from '../connect.js';
import { exitCode, Failure, keyAction } from '../failure.js';
import type { Session } from '../session.js';
import { limitArguments } from './only-arguments.js';

const pauseMs = 10_000;

export const clusterHealthCommand: Command = {
  name: 'cluster-health',
  about: 'check the health of the etcd cluster',
  arguments: ' ',
  flags: [{ ...bool('forever', 'forever check the health every 10 second until CTRL+C'), short: 'f' }],
  run: keyAction(async (session) => {
    limitArguments(session, 0);
    const isForever = session.isOn('forever');
    if (isForever) process.once('SIGINT', () => process.exit(0));
    const members = await membersOf(session);
    const options = connectOptionsOf(session);
    for (;;) {
      const healthy = await countHealthy(session, members, options);
      const isHealthy = healthy === members.length;
      session.print(`cluster is ${isHealthy ? 'healthy' : healthy === 0 ? 'unavailable' : 'degraded'}`);
      if (!isForever && !isHealthy) throw new Failure('', exitCode.unhealthy);
      if (!isForever) return;
      session.print('\nnext check after 10 second...\n');
      await sleep(pauseMs);
    }
  }),
};

async function membersOf(session: Session): Promise<readonly Member[]> {
  const cluster = await openGivenCluster(session);
  debugPrinter(session)(`Cluster-Endpoints: ${cluster.endpoints.join(', ')}`);
  try {
    return await listMembers(cluster, session.timeoutSignal());
  } catch (cause) {
    session.print('cluster may be unhealthy: failed to list members');
    throw cause;
  }
}

async function countHealthy(session: Session, members: readonly Member[], options: ConnectOptions): Promise<number> {
  let healthy = 0;
  for (const member of members) if (await isHealthy(session, member, options)) healthy++;
  return healthy;
}

/** Checks a member's health at the first of its client URLs that responds. */
async function isHealthy(session: Session, { id, clientURLs }: Member, options: ConnectOptions): Promise<boolean> {
  if (clientURLs.length === 0) {
    session.print(`member ${id} is unreachable: no available published client urls`);
    return false;
  }
  for (const url of clientURLs) {
    const health = await healthAt(url, options, session.timeoutSignal());
    if (typeof health === 'boolean') {
      const state = health ? 'healthy' : 'unhealthy';
      session.print(`member ${id} is ${state}: got ${state} result from ${url}`);
      return health;
    }
    session.print(`failed to check the health of member ${id} on ${url}: ${health}`);
  }
  session.print(`member ${id} is unreachable: [${clientURLs.join(' ')}] are all unreachable`);
  return false;
}

/** Returns whether `/health` reports healthy, or an error message if the request fails. */
async function healthAt(url: string, options: ConnectOptions, signal: AbortSignal): Promise<boolean | string> {
  try {
    const { body } = await exchange(url, { method: 'GET', path: '/health' }, options, { signal, headerTimeoutMs: 0 });
    const { health } = Object(JSON.parse(body)) as { readonly health?: unknown };
    return health === true || health === 'true';
  } catch (cause) {
    if (cause instanceof SyntaxError) return cause.message;
    if (!(cause instanceof ClientError)) throw cause;
    return `Get "${url}/health": ${cause.message}`;
  }
}
