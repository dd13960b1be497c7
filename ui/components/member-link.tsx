import type { Member } from '../../src/http/ui-api/views';
import { nameOf } from '../api/membership';

/** A link to another member's dashboard. */
export function MemberLink({ member, hash = '' }: { member: Member; hash?: string }) {
  const url = member.clientUrls.find((each) => /^https?:/.test(each));
  return url === undefined ? null : <a href={`${url}/ui/${hash}`}>{nameOf(member)}</a>;
}
