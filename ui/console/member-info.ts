/** The browser's replacement for `src/cli/ctl/diagnostics/member-info.ts`: this member says which others respond. */
import { idToHex } from '../../src/base/ids';
import type { MemberInfo } from '../../src/cli/ctl/diagnostics/member-info';
import type { Session } from '../../src/cli/ctl/session';
import { clusterService } from '../../src/gen/api';
import type { Cluster } from '../../src/http/ui-api/views';
import { ownEndpoint } from './connect';
import { QuorateApi } from './quorate-api';

/** `config` and `clients` ask only whether there is a status. */
type Info = Pick<MemberInfo, 'id' | 'name' | 'isLearner' | 'endpoint'> & { readonly status: object | undefined };

export async function findMemberInfos(session: Session): Promise<Info[]> {
  const { members } = await session.call(clusterService.memberList, {});
  const api = new QuorateApi(session, 'the status of the members');
  const cluster = (await api.fetch('GET', '/quorate/cluster?seconds=0&minutes=0')) as Cluster;
  const responds = (id: bigint) => cluster.members.some((each) => each.id === idToHex(id) && each.state !== 'silent');
  return members
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ ID: id, name, isLearner }) => ({
      id,
      name: name || idToHex(id),
      isLearner,
      endpoint: ownEndpoint,
      status: name !== '' && responds(id) ? {} : undefined,
    }));
}

export const responsiveEndpoints = (): readonly string[] => [ownEndpoint];
