/** A backup failure, with a message for operators. */

export class BackupError extends Error {
  override readonly name: string = 'BackupError';
}

/** A stored file is corrupt. Retrying does not help. */
export class Damage extends BackupError {
  override readonly name: string = 'Damage';

  constructor(
    readonly path: string,
    what: string,
  ) {
    super(`${path} ${what}`);
  }
}

export class Missing extends Damage {
  override readonly name = 'Missing';

  constructor(path: string) {
    super(path, 'is missing');
  }
}

/** The store is reachable but will not serve this file, which may be archived or owned by another user. */
export class Unreadable extends Damage {
  override readonly name = 'Unreadable';

  constructor(path: string, reason: string) {
    super(path, `cannot be read: ${reason}`);
  }
}

/** A chain has entries that this member's log contradicts. */
export class Fork extends BackupError {
  override readonly name = 'Fork';
}

/** A `catch` handler that returns a `Damage`, and rethrows any other error. */
export function catchDamage(cause: unknown): Damage {
  if (cause instanceof Damage) return cause;
  throw cause;
}
