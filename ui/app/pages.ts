/** The pages in sidebar order, each with its `g` shortcut and its count badge. */

import type { ComponentType } from 'preact';
import { cluster, ownMember } from '../api/cluster';
import { short } from '../components/format';
import { Configuration } from '../configuration/configuration';
import { Console } from '../console/console';
import { Keys } from '../keys/keys';
import { Leases } from '../leases/leases';
import { Live } from '../live/live';
import { Maintenance } from '../maintenance/maintenance';
import { Members } from '../members/members';
import { Slow } from '../slow/slow';
import { Usage } from '../usage/usage';
import { Users } from '../users/users';
import { Watch } from '../watch/watch';
import { t } from './texts';

export interface Page {
  readonly id: string;
  readonly letter: string;
  readonly Content: ComponentType;
  /**
   * `login` requires a login confirmed by a quorum, if authentication is enabled. `quorum` also requires a quorum now.
   */
  readonly needs?: 'login' | 'quorum';
  /** Whether a read-only dashboard omits buttons here without the page saying so itself. */
  readonly hasActions?: boolean;
  name(): string;
  count?(): string;
}

const counted = (value: number | undefined): string => (value === undefined ? '' : short(value));
const ofOwn = (metric: 'keys' | 'leases') => counted(ownMember.value?.view?.[metric]);

export const pages: readonly Page[] = [
  { id: 'live', letter: 'l', Content: Live, name: () => t('Live') },
  { id: 'keys', letter: 'k', Content: Keys, needs: 'login', name: () => t('Keys'), count: () => ofOwn('keys') },
  { id: 'watch', letter: 'w', Content: Watch, needs: 'login', name: () => t('Watch') },
  {
    id: 'leases',
    letter: 'e',
    Content: Leases,
    hasActions: true,
    needs: 'quorum',
    name: () => t('Leases and locks'),
    count: () => ofOwn('leases'),
  },
  {
    id: 'members',
    letter: 'm',
    Content: Members,
    hasActions: true,
    name: () => t('Members'),
    count: () => counted(cluster.value?.members.length),
  },
  { id: 'users', letter: 'u', Content: Users, hasActions: true, needs: 'quorum', name: () => t('Users and roles') },
  { id: 'maintenance', letter: 't', Content: Maintenance, hasActions: true, name: () => t('Maintenance') },
  { id: 'usage', letter: 'a', Content: Usage, needs: 'login', name: () => t('Usage') },
  { id: 'slow', letter: 's', Content: Slow, needs: 'login', name: () => t('Slow requests') },
  { id: 'configuration', letter: 'c', Content: Configuration, needs: 'login', name: () => t('Configuration') },
  { id: 'console', letter: 'o', Content: Console, needs: 'login', name: () => t('Console') },
];
