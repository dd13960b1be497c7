/**
 * `/quorate/events`: the cluster events that this member has seen since it began to serve. They are found by comparing
 * the state once a second, which adds nothing to the request path.
 */
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import type { ViewDeps } from './view-deps.js';
import type { ClusterEvent } from './views.js';

const eventsMax = 200;

/** The state that is compared. A member is named by its ID until it has started. */
interface State {
  readonly members: ReadonlyMap<MemberId, { readonly name: string; readonly isLearner: boolean }>;
  readonly alarms: ReadonlySet<string>;
  readonly leader: MemberId;
  /** The last term in which this member knew a leader. */
  readonly ledTerm: number;
  readonly compacted: number;
}

export class EventList {
  /** Newest first. */
  readonly newest: ClusterEvent[] = [];
  #state: State | undefined;

  poll(deps: ViewDeps, second: number): void {
    // Until its publication is applied, a member replays the past, which would look like news.
    if (!deps.background.publication.done) return;
    const now = stateOf(deps, this.#state);
    const before = this.#state ?? now;
    this.#state = now;
    for (const [id, { name }] of now.members) if (before.members.get(id)?.name !== name) this.#rename(id, name);
    for (const [kind, about] of changesBetween(before, now)) this.newest.unshift({ second, kind, about });
    this.newest.splice(eventsMax);
  }

  /** Puts a member's name into the events from before its start. */
  #rename(id: MemberId, name: string): void {
    const hex = idToHex(id);
    for (const [at, event] of this.newest.entries())
      if (event.about === hex && event.kind !== 'compacted') this.newest[at] = { ...event, about: name };
  }
}

function stateOf({ member, members, alarms, store }: ViewDeps, before: State | undefined): State {
  return {
    members: new Map(members.list().map(({ id, name, isLearner }) => [id, { name: name || idToHex(id), isLearner }])),
    alarms: new Set(alarms.list(AlarmType.NONE).map(({ alarm }) => AlarmType[alarm] ?? String(alarm))),
    leader: member.leader,
    ledTerm: member.leader === noMember ? (before?.ledTerm ?? 0) : member.term,
    compacted: store.compactedRevision,
  };
}

function* changesBetween(before: State, now: State): Iterable<readonly [kind: ClusterEvent['kind'], about: string]> {
  for (const [id, { name }] of before.members) if (!now.members.has(id)) yield ['removed', name];
  for (const alarm of before.alarms) if (!now.alarms.has(alarm)) yield ['disarmed', alarm];
  for (const [id, { name, isLearner }] of now.members) {
    const known = before.members.get(id);
    if (known === undefined) yield ['added', name];
    else if (known.isLearner && !isLearner) yield ['votes', name];
  }
  if (now.leader === noMember && before.leader !== noMember) yield ['leaderless', ''];
  if (now.ledTerm !== before.ledTerm) yield ['leads', now.members.get(now.leader)?.name ?? idToHex(now.leader)];
  for (const alarm of now.alarms) if (!before.alarms.has(alarm)) yield ['alarm', alarm];
  if (now.compacted > before.compacted) yield ['compacted', String(now.compacted)];
}
