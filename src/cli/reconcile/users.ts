/**
 * `quoratectl reconcile users`. It applies only the differences, because setting a password logs the user out. It
 * succeeds only once a fresh read of the cluster matches the file.
 */
import { randomUUID } from 'node:crypto';
import { visibleText } from '../../base/text/visible-text.js';
import { Auth } from '../../client/admin/auth.js';
import type { Caller } from '../../client/caller.js';
import { EtcdError } from '../../client/errors.js';
import { authService } from '../../gen/api.js';
import { openChannel } from '../ctl/connect.js';
import { badArguments, exitCode, Failure } from '../ctl/failure.js';
import type { Session } from '../ctl/session.js';
import { retryUntilDone } from './retry.js';
import {
  type Change,
  changesFor,
  type DesiredState,
  type DesiredUser,
  type Grant,
  type ObservedState,
  type PasswordState,
  unchangeableUsers,
} from './user-changes.js';
import { readNewPassword, readUsersFile } from './users-file.js';

/** Reconciling may take several rounds, because a grant can reorder a role's permissions. */
const roundsMax = 5;

export async function reconcileUsers(session: Session): Promise<void> {
  const path = session.onlyArgument('reconcile users requires a file path');
  const { roles, users } = readUsersFile(session, path);
  if (!session.isGiven('root-password-file')) throw badArguments('reconcile users needs --root-password-file');
  const password = readNewPassword(session, session.text('root-password-file'));
  const desired = { roles, users: [{ name: 'root', roles: ['root'], password }, ...users] };
  let unchangeable: readonly DesiredUser[] = [];
  await retryUntilDone(session, async (_etcd, caller) => {
    for (let round = 0; ; round++) {
      const observed = await observe(session, caller, desired);
      unchangeable = unchangeableUsers(desired, observed);
      const lockedOut = unchangeable.find((user) => user.password !== undefined);
      if (lockedOut !== undefined) throw failure(unchangeableText(lockedOut));
      const changes = changesFor(desired, observed);
      const [first] = changes;
      if (first === undefined) return;
      if (round === roundsMax)
        throw failure(`${subjectOf(first)} still differs from ${path}. Is another client changing it?`);
      for (const change of changes) await applyChange(caller, change);
    }
  });
  for (const user of unchangeable) session.output.err(`Warning: ${visibleText(unchangeableText(user))}.\n`);
  const caveat = unchangeable.length > 0 ? ', apart from passwords that cannot be removed' : '';
  session.print(`Auth is enabled. Roles and users now match ${visibleText(path)}${caveat}\n`);
}

const failure = (text: string) => new Failure(visibleText(text), exitCode.error);

const subjectOf = (change: Change): string =>
  'user' in change ? `user ${change.user}` : 'role' in change ? `role ${change.role}` : 'the auth status';

const unchangeableText = ({ name, password }: DesiredUser): string =>
  password === undefined
    ? `user ${name} has a password, which cannot be removed: give it a passwordFile, or delete the user first`
    : `user ${name} was created without a password, so none can be set: delete the user first`;

async function observe(session: Session, caller: Caller, desired: DesiredState): Promise<ObservedState> {
  const auth = new Auth(caller);
  const [isEnabled, knownRoles, knownUsers] = [await auth.isEnabled(), await auth.roles(), await auth.users()];
  const roles = new Map<string, readonly Grant[]>(knownRoles.includes('root') ? [['root', []]] : []);
  for (const { name } of desired.roles)
    if (knownRoles.includes(name)) roles.set(name, (await caller.call(authService.roleGet, { role: name })).perm);
  const users = new Map<string, { roles: readonly string[]; password: PasswordState }>();
  for (const user of desired.users.filter(({ name }) => knownUsers.includes(name))) {
    const password = isEnabled ? await passwordStateOf(session, user) : 'unknown';
    users.set(user.name, { roles: await auth.rolesOf(user.name), password });
  }
  return { isEnabled, roles, users };
}

/** Tests a password by logging in. For a passwordless user, tries a random one to detect whether any is set. */
async function passwordStateOf(
  session: Session,
  { name, password = randomUUID() }: DesiredUser,
): Promise<PasswordState> {
  const channel = await openChannel(session, { user: name, password });
  try {
    await channel.logIn();
    return 'matches';
  } catch (cause) {
    if (cause instanceof EtcdError && cause.is('authFailed')) return 'differs';
    if (cause instanceof EtcdError && cause.is('noPasswordUser')) return 'absent';
    throw cause;
  } finally {
    channel.close();
  }
}

function applyChange(caller: Caller, change: Change): Promise<unknown> {
  const auth = new Auth(caller);
  switch (change.kind) {
    case 'addRole':
      return auth.addRole(change.role);
    case 'grant':
      return caller.call(authService.roleGrantPermission, { name: change.role, perm: change.grant });
    case 'revoke': {
      const { key, rangeEnd } = change.grant;
      return caller.call(authService.roleRevokePermission, { role: change.role, key, rangeEnd });
    }
    case 'addUser':
      return auth.addUser(change.user, change.password);
    case 'setPassword':
      return auth.changePassword(change.user, change.password);
    case 'deleteUser':
      return auth.deleteUser(change.user);
    case 'grantRole':
      return auth.grantRole(change.user, change.role);
    case 'revokeRole':
      return auth.revokeRole(change.user, change.role);
    case 'enable':
      return auth.enable();
  }
}
