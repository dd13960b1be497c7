/** `quoratectl elect` */

import { noBytes, utf8 } from '../../../base/bytes.js';
import { abortable } from '../../../client/abortable.js';
import type { Caller } from '../../../client/caller.js';
import { spanOf } from '../../../client/kv/keys.js';
import { Election } from '../../../client/lock/election.js';
import { etcdctlOptions } from '../../../client/lock/wait-queue.js';
import { retry } from '../../../client/retry.js';
import { EventEventType, kvService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { groups } from '../groups.js';
import { formatRange } from '../kv/get.js';
import { inSession, type Session } from '../session.js';
import { cancellationOf, ResponseWatch } from '../watch/response-watch.js';
import { interruptSignal, waitForAbort } from './interruption.js';

/** The lease TTL, which is how long other candidates wait if this process dies. */
const ttlSeconds = 60;

export const electCommand: Command = {
  use: 'elect <election-name> [proposal]',
  short: 'Observes and participates in leader election',
  group: groups.concurrency,
  flags: [{ ...bool('listen', 'observation mode'), short: 'l' }],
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

/** Prints each leader and each of its proposals. */
async function observe(session: Session, name: string): Promise<void> {
  const signal = interruptSignal();
  let shownRevision = 0;
  try {
    for await (const { header, leader } of leadersOf(await session.channel(), name, signal)) {
      if (leader === undefined || leader.modRevision === shownRevision) continue;
      shownRevision = leader.modRevision;
      session.show(formatRange({ ...(header && { header }), kvs: [leader], more: false, count: 1 }, session));
    }
  } catch (cause) {
    if (!signal.aborted) throw cause;
  }
}

/** Yields the leader after each revision that changes the election. Watches all candidates, so no leader is missed. */
async function* leadersOf(caller: Caller, name: string, signal: AbortSignal) {
  const range = spanOf({ prefix: `${name}/` }, noBytes);
  while (!signal.aborted) {
    const { header, kvs } = await retry(() => caller.call(kvService.range, range, { signal }), signal);
    const candidates = new Map(
      kvs.toSorted((a, b) => a.createRevision - b.createRevision).map((kv) => [`${kv.key}`, kv]),
    );
    const leader = () => [...candidates.values()].find(({ lease }) => lease !== 0n);
    yield { header, leader: leader() };
    const watch = new ResponseWatch(caller, { ...range, startRevision: (header?.revision ?? 0) + 1 });
    const next = () => abortable(watch.next(), signal);
    for (let response = await next(); response?.compactRevision === 0; response = await next()) {
      if (response.canceled) throw cancellationOf(response);
      for (const [at, { type, kv }] of response.events.entries()) {
        if (kv !== undefined && type === EventEventType.PUT) candidates.set(`${kv.key}`, kv);
        else candidates.delete(`${kv?.key}`);
        if (response.events[at + 1]?.kv?.modRevision !== kv?.modRevision) yield { ...response, leader: leader() };
      }
    }
  }
}

/** Campaigns, then holds leadership until interrupted. */
async function campaign(session: Session, name: string, proposal: string): Promise<void> {
  const signal = interruptSignal();
  const leadership = await new Election(await session.etcd(), name, etcdctlOptions).campaign(proposal, {
    ttlSeconds,
    signal,
  });
  await showKey(session, leadership.key);
  await waitForAbort(signal, leadership.signal);
  if (!signal.aborted) throw new Failure('elect: session expired', exitCode.error);
  await retry((signal) => leadership.resign({ signal }), { timeoutMs: etcdctlOptions.leaveMs });
}
