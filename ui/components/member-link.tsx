import type { Member } from '../../src/http/ui-api/views';
import { fullNameOf, nameOf } from '../api/membership';

/** A link to another member's dashboard. */
export function MemberLink({ member, hash = '' }: { member: Member; hash?: string }) {
  const url = member.clientUrls.find((each) => /^https?:/.test(each));
  return url === undefined ? null : (
    <a href={`${url}/ui/${hash}`}>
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
