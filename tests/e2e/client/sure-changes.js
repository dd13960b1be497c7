/** Changes that a suite needs before or after its trouble, while the cluster may still be electing a leader. */

/**
 * Makes a change again until it is certain that it was made. It must not matter if that happens twice. `madeBefore` is the
 * error with which the cluster refuses a change that an earlier attempt has made.
 */
export async function surely(change, madeBefore) {
  for (;;) {
    try {
      return await change();
    } catch (cause) {
      if (madeBefore !== undefined && cause.is?.(madeBefore)) return undefined;
      if (!cause.is?.('outcomeUnknown')) throw cause;
    }
  }
}

/** From then on, only users can do something. The first one is `root`. */
export async function enableAuth({ auth }, { user, password }) {
  await surely(() => auth.addUser(user, password), 'userExists');
  await surely(() => auth.addRole('root'), 'roleExists');
  await surely(() => auth.grantRole(user, 'root'));
  // Once it is enabled, nobody without a name may do it again.
  await surely(() => auth.enable(), 'userEmpty');
}
