/** Decides which member a command's argument means. An existing ID wins over a name, which may look like an ID too. */
import { quote } from '../base/text/go-text.js';

export type MemberChoice<Member> =
  | { readonly by: 'id' | 'name'; readonly member: Member }
  | { readonly by: 'nothing' }
  | { readonly by: 'severalNames'; readonly error: string };

/** `id` is `word` read as an ID, if it has that form. All IDs are in hex, without leading zeros. */
export function chooseMember<Member extends { readonly id: string; readonly name: string }>(
  members: readonly Member[],
  { word, id }: { readonly word: string; readonly id: string | undefined },
): MemberChoice<Member> {
  const withId = members.find((member) => member.id === id);
  if (withId !== undefined) return { by: 'id', member: withId };
  // A member that has not started has an empty name, which an unset shell variable must not match.
  const named = word === '' ? [] : members.filter(({ name }) => name === word);
  const [member] = named;
  if (member === undefined) return { by: 'nothing' };
  if (named.length === 1) return { by: 'name', member };
  const ids = named.map((each) => each.id).join(', ');
  return {
    by: 'severalNames',
    error: `${named.length} members are named ${quote(word)}; give one of their IDs: ${ids}`,
  };
}
