import type { Member } from '../../src/http/ui-api/views';
import { fullNameOf, nameOf } from '../api/membership';

/** Client URLs are stored text, so any other scheme, such as `javascript:`, must not become a link. */
export function dashboardUrlOf({ clientUrls }: Member): string | undefined {
  const url = clientUrls.find((each) => /^https?:\/\//.test(each));
  return url && `${url}/ui/`;
}

/** A link to another member's dashboard. */
export function MemberLink({ member, hash = '' }: { member: Member; hash?: string }) {
  const url = dashboardUrlOf(member);
  return url === undefined ? null : (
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
