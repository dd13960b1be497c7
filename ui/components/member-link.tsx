import type { Member } from '../../src/http/ui-api/views';
import { cluster } from '../api/cluster';
import { fullNameOf, nameOf } from '../api/membership';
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

/** A member's short name, with the whole one as its tooltip. */
export const MemberName = ({ member }: { member: Pick<Member, 'name' | 'id'> }) => (
  <bdi class="member-name" title={fullNameOf(member)}>
    {nameOf(member)}
  </bdi>
);
