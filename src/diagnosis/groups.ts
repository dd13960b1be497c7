/** Members that agree with each other: on the cluster that they belong to, or on the data that they have. */

type Groups<Member> = readonly (readonly Member[])[];

/** Members with equal keys are in one group, those without a key in none. The largest group comes first. */
export function groupedBy<Member>(
  members: readonly Member[],
  keyOf: (member: Member, i: number) => unknown,
): Groups<Member> {
  const groups = new Map<unknown, Member[]>();
  for (const [i, member] of members.entries()) {
    const key = keyOf(member, i);
    if (key !== undefined) groups.set(key, [...(groups.get(key) ?? []), member]);
  }
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

const votersIn = (group: readonly { readonly isLearner: boolean }[]) =>
  group.filter(({ isLearner }) => !isLearner).length;

/** The cluster with the most voters comes first. After a restore, the old replicas can outnumber it. */
export const clustersOf = <Member extends { readonly clusterId?: unknown; readonly isLearner: boolean }>(
  members: readonly Member[],
) => groupedBy(members, ({ clusterId }) => clusterId).toSorted((a, b) => votersIn(b) - votersIn(a));

/** With half of the voters or fewer, nobody can tell who is wrong, and so whose data may be deleted. */
export function majorityOf<Member extends { readonly isLearner: boolean }>(
  groups: Groups<Member>,
  members: readonly Member[],
): readonly Member[] | undefined {
  return groups.find((group) => 2 * votersIn(group) > votersIn(members));
}
