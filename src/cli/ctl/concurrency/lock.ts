/** `quoratectl lock` */

import { utf8 } from '../../../base/bytes.js';
import { anySignal } from '../../../base/timers/any-signal.js';
import { Lock } from '../../../client/lock/lock.js';
import { type Acquired, etcdctlOptions, WaitQueue } from '../../../client/lock/wait-queue.js';
import { retry } from '../../../client/retry.js';
import { kvService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { int } from '../../flags.js';
import { runChild } from '../child.js';
import { badArguments, exitCode, Failure, goErrorText } from '../failure.js';
import { groups } from '../groups.js';
import { formatRange } from '../kv/get.js';
import { inSession, type Session } from '../session.js';
import { interruptSignal, waitForAbort } from './interruption.js';

/** The TTL that etcdctl uses if `--ttl` is not positive. */
const sessionTtlSeconds = 60;

export const lockCommand: Command = {
  use: 'lock <lockname> [exec-command arg1 arg2 ...]',
  short: 'Acquires a named lock',
  group: groups.concurrency,
  flags: [int('ttl', 'timeout for session', '10')],
  run: inSession(async (session) => {
    const [name, ...program] = session.args;
    if (name === undefined) throw badArguments('lock takes a lock name argument and an optional command to execute');
    const signal = interruptSignal();
    const etcd = await session.etcd();
    const options = { ttlSeconds: Math.max(0, session.number('ttl')) || sessionTtlSeconds, signal };
    const acquired = await new WaitQueue(etcd, name, etcdctlOptions).wait('', options);
    if (program.length > 0) return runWithLock(session, acquired, program, signal);
    const lock = new Lock(acquired);
    const response = await session.call(kvService.range, { key: utf8(lock.key) });
    if (response.kvs.length === 0) throw new Failure('lock lost on init', exitCode.error);
    session.show(formatRange(response, session));
    await waitForAbort(signal, lock.signal);
    if (!signal.aborted) throw new Failure('session expired', exitCode.error);
    await retry((signal) => lock.release({ signal }), { timeoutMs: etcdctlOptions.leaveMs });
  }),
};

/**
 * Runs `program` while holding the lock. Avoids `Lock`, which revokes a lease that seems lost: the child cannot be told
 * to stop, and a new leader may still extend the lease.
 */
async function runWithLock(
  session: Session,
  acquired: Acquired,
  program: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { key, revision: fencingToken } = acquired.entry;
  try {
    const variables = {
      ETCD_LOCK_KEY: key,
      ETCD_LOCK_REV: String(await revisionOf(session, acquired, signal)),
      ETCD_LOCK_FENCING_TOKEN: String(fencingToken),
    };
    // Ignore these signals: exiting first would hand the lock to another client while the child still runs.
    for (const each of ['SIGINT', 'SIGTERM']) process.on(each, () => {});
    session.output.becomeLog?.();
    const failure = await runChild(program, variables);
    const wasHeld = await isStillHeld(session, acquired);
    const loss = 'the lock may have passed on while the command ran';
    if (failure === undefined && !wasHeld) throw new Failure(loss, exitCode.error);
    if (!wasHeld) session.output.err(`Warning: ${loss}\n`);
    if (failure !== undefined) throw new Failure(failure.text, failure.exitCode);
  } finally {
    // Keep the command's exit code even if the release fails, because its work is done.
    await retry((signal) => acquired.leave({ signal }), { timeoutMs: etcdctlOptions.leaveMs }).catch((cause: unknown) =>
      session.warn('the lock stays until its lease ends', { error: goErrorText(cause) }),
    );
  }
}

/** Whether the lock has been held all along. If the cluster does not respond, the lease's last renewal decides. */
async function isStillHeld(session: Session, { entry }: Acquired): Promise<boolean> {
  const wasAlive = entry.lease.isAlive;
  const etcd = await session.etcd();
  const check = etcd.txn().if(entry.exists).then(etcd.at(entry.key).get());
  return check.commit({ timeoutMs: session.durationMs('command-timeout') }).then(
    ({ succeeded }) => succeeded,
    () => wasAlive,
  );
}

/** A revision at which the lock was held, so that a read at it sees the writes of all earlier holders. */
async function revisionOf(session: Session, { entry, wasFirst }: Acquired, interrupted: AbortSignal): Promise<number> {
  if (wasFirst) return entry.revision;
  const etcd = await session.etcd();
  // The `get` makes the txn linearizable. Without an operation, a lagging member would respond from local data.
  const check = etcd.txn().if(entry.exists).then(etcd.at(entry.key).get());
  const { succeeded, revision } = await retry(
    (signal) => check.commit({ signal }),
    anySignal(entry.lease.signal, interrupted),
  );
  if (!succeeded) throw new Failure('session expired', exitCode.error);
  return revision;
}
