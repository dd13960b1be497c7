/** The endpoints of etcd's v2 API, which `--enable-v2` serves beside all others. */
import { bodilessRoutes, type Routes } from '../router.js';
import { AccessControl } from './access.js';
import { authRoutes } from './auth.js';
import type { V2Deps } from './deps.js';
import { keysEndpoint } from './keys.js';
import { machinesEndpoint, membersEndpoint } from './members.js';
import { type StatsDeps, statsRoutes } from './stats.js';
import { UserStore } from './user-store.js';
import { WriteProposer } from './writes.js';

export function v2Api(deps: V2Deps & StatsDeps): { readonly routes: Routes; readonly writes: WriteProposer } {
  const writes = new WriteProposer(deps);
  const store = new UserStore(deps, writes);
  const access = new AccessControl({ ...deps, store });
  const keys = keysEndpoint(deps, writes, access);
  const members = membersEndpoint(deps, access);
  const routes = new Map([
    ['/v2/keys', keys],
    ['/v2/keys/', keys],
    ['/v2/members', members],
    ['/v2/members/', members],
    ...authRoutes(deps, store, access),
    ['/v2/machines', machinesEndpoint(deps, access)],
    ...bodilessRoutes(statsRoutes(deps)),
  ]);
  return { routes, writes };
}
