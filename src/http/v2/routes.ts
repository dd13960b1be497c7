/** The endpoints of etcd's v2 API, which `--enable-v2` serves beside all others. */
import { bodilessRoutes, type Routes } from '../router.js';
import { Access } from './access.js';
import { authRoutes } from './auth.js';
import { keysEndpoint } from './keys.js';
import { machinesEndpoint, membersEndpoint } from './members.js';
import type { V2Parts } from './parts.js';
import { type StatsParts, statsRoutes } from './stats.js';
import { UserStore } from './user-store.js';
import { Writes } from './writes.js';

export function v2Api(parts: V2Parts & StatsParts): { readonly routes: Routes; readonly writes: Writes } {
  const writes = new Writes(parts);
  const store = new UserStore(parts, writes);
  const access = new Access({ ...parts, store });
  const keys = keysEndpoint(parts, writes, access);
  const members = membersEndpoint(parts, access);
  const routes = new Map([
    ['/v2/keys', keys],
    ['/v2/keys/', keys],
    ['/v2/members', members],
    ['/v2/members/', members],
    ...authRoutes(parts, store, access),
    ['/v2/machines', machinesEndpoint(parts, access)],
    ...bodilessRoutes(statsRoutes(parts)),
  ]);
  return { routes, writes };
}
