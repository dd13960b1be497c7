/** `quoratectl lock` */

import { utf8 } from '../../../base/bytes.js';
import { Lock } from '../../../client/lock/lock.js';
import { etcdctlRules, WaitQueue } from '../../../client/lock/wait-queue.js';
import { retry } from '../../../client/retry.js';
import { kvService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { int } from '../../flags.js';
import { runChild } from '../child.js';
import { badArguments, errorText, exitCode, Failure } from '../failure.js';
import { groups } from '../groups.js';
import { formatRange } from '../kv/get.js';
import { inSession } from '../session.js';
import { interruptSignal, waitForAbort } from './interruption.js';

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
    const options = { ttlSeconds: session.number('ttl'), signal };
    const lock = new Lock(await new WaitQueue(etcd, name, etcdctlRules).wait('', options));
    const release = () => retry((signal) => lock.release({ signal }), { timeoutMs: etcdctlRules.leaveMs });
    if (program.length > 0) {
      const variables = { ETCD_LOCK_KEY: lock.key, ETCD_LOCK_REV: String(lock.fencingToken) };
      // If this process ended first, the lock would pass on while the command still runs.
      for (const each of ['SIGINT', 'SIGTERM']) process.on(each, () => {});
      const failure = await runChild(program, variables);
      // The exit code is the command's, because its work is done whatever becomes of the lock.
      await release().catch((cause: unknown) =>
        session.warn('the lock stays until its lease ends', { error: errorText(cause) }),
      );
      if (failure !== undefined) throw new Failure(failure.text, failure.exitCode);
      return;
    }
    const response = await session.call(kvService.range, { key: utf8(lock.key) });
    if (response.kvs.length === 0) throw new Failure('lock lost on init', exitCode.error);
    session.show(formatRange(response, session));
    await waitForAbort(signal, lock.signal);
    if (!signal.aborted) throw new Failure('session expired', exitCode.error);
    await release();
  }),
};
