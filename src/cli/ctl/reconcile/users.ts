/** `quoratectl reconcile users`. It applies only the differences, because setting a password logs the user out. */
import { isDeepStrictEqual } from 'node:util';
import { visibleText } from '../../../base/visible-text.js';
import type { Auth } from '../../../client/admin/auth.js';
import { EtcdError } from '../../../client/errors.js';
import { openChannel } from '../connect.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';
import { retryUntilDone } from './attempts.js';
import { type DesiredRole, type DesiredUser, readNewPassword, readUsersFile } from './users-file.js';

export async function reconcileUsers(session: Session): Promise<void> {
  const { roles, users } = readUsersFile(session, session.onlyArgument('reconcile users requires a file path'));
  if (!session.isGiven('root-password-file')) throw badArguments('reconcile users needs --root-password-file');
  const root = {
    name: 'root',
    roles: ['root'],
    password: readNewPassword(session, session.text('root-password-file')),
  };
  await retryUntilDone(session, async ({ auth }) => {
    const wasEnabled = await auth.isEnabled();
    const [knownRoles, knownUsers] = [await auth.roles(), await auth.users()];
    // Passwords can be checked only while auth is enabled. Check them before any write, because the file may be
    // rejected.
    const upToDate = new Set<string>();
    for (const { name, password } of wasEnabled ? [root, ...users] : [])
      if (password !== undefined && knownUsers.includes(name) && (await canLogIn(session, name, password)))
        upToDate.add(name);
    for (const { name } of [root, ...roles]) if (!knownRoles.includes(name)) await auth.addRole(name);
    for (const role of roles) await setPermissions(auth, role);
    for (const user of [root, ...users]) {
      if (!knownUsers.includes(user.name)) await auth.addUser(user.name, user.password);
      else if (user.password !== undefined && !upToDate.has(user.name))
        await auth.changePassword(user.name, user.password);
      await setRoles(auth, user);
    }
    if (!wasEnabled) await auth.enable();
  });
  session.print(`Auth is enabled. Roles and users now match ${session.args[0]}\n`);
}

/** Updates a role's permissions. It grants before it revokes, so that clients never briefly lose access. */
async function setPermissions(auth: Auth, { name, permissions }: DesiredRole): Promise<void> {
  const had = await auth.permissionsOf(name);
  for (const wanted of permissions)
    if (!had.some((old) => isDeepStrictEqual(old, wanted)))
      await auth.grantPermission(name, wanted.access, wanted.keys);
  for (const { keys } of had)
    if (!permissions.some((wanted) => isDeepStrictEqual(wanted.keys, keys))) await auth.revokePermission(name, keys);
}

async function setRoles(auth: Auth, { name, roles }: DesiredUser): Promise<void> {
  const had = await auth.rolesOf(name);
  for (const role of roles) if (!had.includes(role)) await auth.grantRole(name, role);
  if (name === 'root') return;
  for (const role of had) if (!roles.includes(role)) await auth.revokeRole(name, role);
}

async function canLogIn(session: Session, user: string, password: string): Promise<boolean> {
  const channel = await openChannel(session, { user, password });
  try {
    await channel.logIn();
    return true;
  } catch (cause) {
    if (cause instanceof EtcdError && cause.is('authFailed')) return false;
    if (!(cause instanceof EtcdError && cause.is('noPasswordUser'))) throw cause;
    const why = `user ${visibleText(user)} was created without a password, so none can be set: delete the user first`;
    throw new Failure(why, exitCode.error);
  } finally {
    channel.close();
  }
}
