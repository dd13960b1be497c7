/**
 * `/quorate/events`: the cluster events that this member has seen since it started. They are found by comparing the
 * state once a second, which adds nothing to the request path.
 */
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import type { ViewDeps } from './view-deps.js';
import type { ClusterEvent } from './views.js';

const eventsMax = 200;

/** A temporary condition, with the events to record when it starts and ends. */
interface Condition {
  readonly about: string;
  readonly startEvent?: ClusterEvent['kind'];
  readonly endEvent?: ClusterEvent['kind'];
}

export class EventList {
  /** Newest first. */
  readonly newest: ClusterEvent[] = [];
  #conditions: ReadonlyMap<string, Condition> | undefined;

  poll(deps: ViewDeps, second: number): void {
    const conditions = new Map(conditionsOf(deps));
    const before = this.#conditions ?? conditions;
    this.#conditions = conditions;
    const add = (kind: ClusterEvent['kind'] | undefined, about: string) => {
      if (kind !== undefined) this.newest.unshift({ second, kind, about });
    };
    for (const [key, { endEvent: ends, about }] of before) if (!conditions.has(key)) add(ends, about);
    for (const [key, { startEvent: begins, about }] of conditions) if (!before.has(key)) add(begins, about);
    this.newest.splice(eventsMax);
  }
}

function* conditionsOf({
  member,
  members,
  alarms,
  store,
}: Pick<ViewDeps, 'member' | 'members' | 'alarms' | 'store'>): Iterable<[key: string, fact: Condition]> {
  const nameOf = (id: MemberId) => members.member(id)?.name || idToHex(id);
  for (const { id, isLearner } of members.list()) {
    yield [`member ${id}`, { about: nameOf(id), startEvent: 'added', endEvent: 'removed' }];
    if (!isLearner) yield [`voter ${id}`, { about: nameOf(id), startEvent: 'votes' }];
  }
  if (member.leader === noMember) yield ['leaderless', { about: '', startEvent: 'leaderless' }];
  else yield [`term ${member.term}`, { about: nameOf(member.leader), startEvent: 'leads' }];
  for (const { alarm } of alarms.list(AlarmType.NONE))
    yield [`alarm ${alarm}`, { about: AlarmType[alarm] ?? String(alarm), startEvent: 'alarm', endEvent: 'disarmed' }];
  const compacted = store.compactedRevision;
  if (compacted > 0) yield [`compacted ${compacted}`, { about: String(compacted), startEvent: 'compacted' }];
}
