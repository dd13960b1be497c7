/** `quoratectl elect` */

import { utf8 } from '../../../base/bytes.js';
import { Election } from '../../../client/lock/election.js';
import { etcdctlRules } from '../../../client/lock/wait-queue.js';
import { retry } from '../../../client/retry.js';
import { kvService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { on } from '../../flags.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { groups } from '../groups.js';
import { formatRange } from '../kv/get.js';
import { inSession, type Session } from '../session.js';
import { interruptSignal, waitForAbort } from './interruption.js';

/** The lease TTL, which is how long other candidates wait if this process dies. */
const ttlSeconds = 60;

export const electCommand: Command = {
  use: 'elect <election-name> [proposal]',
  short: 'Observes and participates in leader election',
  group: groups.concurrency,
  flags: [{ ...on('listen', 'observation mode'), short: 'l' }],
  run: inSession(async (session) => {
    const [name, proposal] = session.args;
    if (name === undefined || session.args.length > 2)
      throw badArguments('elect takes one election name argument and an optional proposal argument');
    const isListening = session.isOn('listen');
    if (proposal === undefined && !isListening) throw badArguments('no proposal argument but -l not set');
    if (proposal !== undefined && isListening) throw badArguments('proposal given but -l is set');
    await (proposal === undefined ? observe(session, name) : campaign(session, name, proposal));
  }),
};

async function showKey(session: Session, key: string): Promise<void> {
  session.show(formatRange(await session.call(kvService.range, { key: utf8(key) }), session));
}

/** Prints each new leader and its proposal. */
async function observe(session: Session, name: string): Promise<void> {
  const leaders = new Election(await session.etcd(), name, etcdctlRules).observe();
  const signal = interruptSignal();
  signal.addEventListener('abort', () => void leaders.return?.());
  for await (const { key } of leaders) await showKey(session, key);
  if (!signal.aborted) throw new Failure('elect: observer lost', exitCode.error);
}

/** Campaigns, then holds leadership until interrupted. */
async function campaign(session: Session, name: string, proposal: string): Promise<void> {
  const signal = interruptSignal();
  const leadership = await new Election(await session.etcd(), name, etcdctlRules).campaign(proposal, {
    ttlSeconds,
    signal,
  });
  await showKey(session, leadership.key);
  await waitForAbort(signal, leadership.signal);
  if (!signal.aborted) throw new Failure('elect: session expired', exitCode.error);
  await retry((signal) => leadership.resign({ signal }), { timeoutMs: etcdctlRules.leaveMs });
}
