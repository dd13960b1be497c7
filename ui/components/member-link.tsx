import type { Member } from '../../src/http/ui-api/views';
import { cluster } from '../api/cluster';
import { fullNameOf, nameOf, respondingVoters } from '../api/membership';
import { linkTo, route } from '../app/route';
import { t } from '../app/texts';
import { isLocal, isOnThisMachine } from './connection';

/** Undefined for etcd, which has no dashboard, and for a member whose URLs may lead somewhere else. */
export function dashboardUrlOf({ id, state, clientUrls }: Member): string | undefined {
  if (state === 'withoutMetrics') return undefined;
  const taken = (cluster.value?.members ?? []).flatMap((other) => (other.id === id ? [] : other.clientUrls));
  const isBeside = isOnThisMachine([...taken, ...clientUrls], location.origin);
  // Client URLs are stored text, so any other scheme, such as `javascript:`, must not become a link.
  const url = clientUrls.find(
    (each) => /^https?:\/\//.test(each) && !taken.includes(each) && (isBeside || !isLocal(each)),
  );
  return url && `${url}/ui/`;
}

/** A link to another member's dashboard, or only its name if there is none. */
export function MemberLink({ member, hash = '' }: { member: Member; hash?: string }) {
  const url = dashboardUrlOf(member);
  return url === undefined ? (
    <MemberName member={member} />
  ) : (
    <a href={url + hash}>
      <MemberName member={member} />
    </a>
  );
}

/** Links to this page on the voters. Members that run etcd have no dashboard. */
export function VoterLinks() {
  const { page, param, option } = route.value;
  const voters = respondingVoters(cluster.value?.members ?? []).filter((each) => dashboardUrlOf(each) !== undefined);
  return (
    <span class="others">
      {voters.length === 0 ? t('Use quoratectl with a voting member.') : t('Open this page on a voting member:')}
      {voters.map((member) => (
        <MemberLink key={member.id} member={member} hash={linkTo(page, param, option)} />
      ))}
    </span>
  );
}

/** A member's short name, with the whole one as its tooltip. */
export const MemberName = ({ member }: { member: Pick<Member, 'name' | 'id'> }) => (
  <bdi class="member-name" title={fullNameOf(member)}>
    {nameOf(member)}
  </bdi>
);
