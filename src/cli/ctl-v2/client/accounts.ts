/** Users and roles of the v2 API, at `/v2/auth`. */
import { adminFailure } from '../failure.js';
import type { Session } from '../session.js';
import type { ApiRequest, Reply } from './exchange.js';
import { parseAdminReply } from './responses.js';
import { cleanPath, escapePath } from './url-text.js';

export interface Permissions {
  readonly kv: { readonly read: readonly string[] | null; readonly write: readonly string[] | null };
}

export interface Role {
  readonly role: string;
  readonly permissions: Permissions;
}

/** The request body for changing a user. Its fields are sent in this order. */
export interface UserChange {
  readonly user: string;
  readonly password?: string | undefined;
  readonly roles: null;
  readonly grant?: readonly string[] | undefined;
  readonly revoke?: readonly string[] | undefined;
}

export interface RoleChange extends Role {
  readonly grant?: Permissions;
  readonly revoke?: Permissions;
}

/** Sends a request to `/v2/auth/<path>`, where `path` begins with `users`, `roles` or `enable`. */
export function sendAuthRequest(
  session: Session,
  method: ApiRequest['method'],
  path: string,
  change?: UserChange | RoleChange,
): Promise<Reply> {
  // Otherwise, `role remove ../enable` would turn authentication off.
  if (cleanPath(`/${path}`) !== `/${path}`)
    throw adminFailure('a name cannot have "." or ".." as a part, or a slash too many');
  const body = change === undefined ? {} : { body: JSON.stringify(change), type: 'application/json' };
  return session.send({ method, path: escapePath(`/v2/auth/${path}`), ...body });
}

export async function callAuthApi(
  ...[session, method, path, change]: Parameters<typeof sendAuthRequest>
): Promise<unknown> {
  const reply = await sendAuthRequest(session, method, path, change);
  // If listing roles fails, report the status code instead of the server's message.
  return parseAdminReply(reply, method === 'GET' && path === 'roles' ? [] : undefined);
}
