/** Retries a reconciliation until it succeeds. Each attempt rereads the cluster's state, so it is safe to fail halfway. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Caller } from '../../client/caller.js';
import { EtcdError } from '../../client/errors.js';
import { Etcd } from '../../client/etcd.js';
import { openChannel } from '../ctl/connect.js';
import { badArguments, exitCode, Failure } from '../ctl/failure.js';
import { readPasswordFile } from '../ctl/passwords.js';
import type { Session } from '../ctl/session.js';

const pauseMs = 500;

export async function retryUntilDone(
  session: Session,
  attempt: (etcd: Etcd, caller: Caller) => Promise<void>,
  endpoints?: readonly string[],
): Promise<void> {
  session.configure();
  const path = session.text('root-password-file');
  const otherLogin = ['user', 'password', 'auth-jwt-token'].find(
    (flag) => session.line.given.has(flag) && session.text(flag) !== '',
  );
  if (path !== '' && otherLogin !== undefined)
    throw badArguments(`pass either --root-password-file or --${otherLogin}`);
  const root = path === '' ? undefined : { user: 'root', password: readPasswordFile(session, path) };
  const deadlineMs = performance.now() + session.durationMs('timeout');
  for (let lastError = ''; ; await sleep(pauseMs)) {
    // Reconnect for each attempt, so that a Service can route it to another member.
    const channel = await openChannel(session, root, endpoints);
    try {
      return await attempt(new Etcd(channel), channel);
    } catch (cause) {
      if (!(cause instanceof EtcdError)) throw cause;
      if (cause.is('authFailed', 'noPasswordUser', 'userEmpty', 'permissionDenied'))
        throw new Failure(`${cause.text}: --root-password-file must contain the current root password`, exitCode.error);
      if (cause.is('passwordTooLong', 'nameTooLong') || performance.now() > deadlineMs)
        throw new Failure(cause.message, exitCode.error);
      if (cause.text !== lastError) session.warn('trying again', { error: cause.message });
      lastError = cause.text;
    } finally {
      channel.close();
    }
  }
}
