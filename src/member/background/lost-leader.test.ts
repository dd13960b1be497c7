// Proves: when the leader has died, its followers campaign one after the other, soon after an election timeout. No
// other member campaigns.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { type MemberId, noMember } from '../../base/ids.js';
import { LostLeader } from './lost-leader.js';

const idOf = (number: number) => BigInt(number) as MemberId;
const options = { preVote: true, electionMs: 1000, heartbeatMs: 100 };

/** A follower of member 1 among members 1, 2 and 3, and a learner 4. */
class Follower {
  leader: MemberId = idOf(1);
  isLeader = false;
  silentTicks = 0;
  connected = true;
  /** The ticks at which it campaigned. */
  readonly campaigns: number[] = [];
  readonly #lost: LostLeader;
  #ticks = 0;

  constructor(
    readonly memberId: MemberId,
    given: Partial<typeof options> = {},
  ) {
    const members = [3, 2, 1, 4].map((number) => ({
      id: idOf(number),
      name: '',
      peerUrls: [],
      clientUrls: [],
      isLearner: number === 4,
    }));
    this.#lost = new LostLeader(
      { ...options, ...given },
      {
        member: this,
        members: { list: () => members },
        peers: { activeSinceMs: (id) => (id === this.leader && !this.connected ? undefined : 5) },
      },
    );
    this.#lost.tick();
  }

  /** No campaign succeeds. As a candidate, the member knows no leader. */
  campaign(): void {
    this.campaigns.push(this.#ticks);
    this.leader = noMember;
    this.silentTicks = 0;
  }

  pass(ticks: number): this {
    for (let i = 0; i < ticks; i++) {
      this.#ticks++;
      this.silentTicks++;
      this.#lost.tick();
    }
    return this;
  }
}

function cutOff(number: number, given: Partial<typeof options> = {}): Follower {
  const follower = new Follower(idOf(number), given);
  follower.connected = false;
  return follower;
}

test('followers without a connection campaign once each, in the order of their ids', () => {
  deepEqual(cutOff(2).pass(40).campaigns, [11]);
  deepEqual(cutOff(3).pass(40).campaigns, [13]);
  deepEqual(cutOff(4).pass(20).campaigns, [], 'a learner cannot win an election');
});

test('a member that has just begun to campaign does not begin again', () => {
  const follower = cutOff(2).pass(10);
  follower.leader = noMember;
  follower.silentTicks = 0;
  deepEqual(follower.pass(30).campaigns, []);
});

test('after raft has campaigned without success, the leader still counts as lost', () => {
  const follower = cutOff(3).pass(10);
  follower.leader = noMember;
  follower.silentTicks = 0;
  deepEqual(follower.pass(30).campaigns, [13]);
});

test('a follower that is connected, or still hears from the leader, leaves the election to raft', () => {
  deepEqual(new Follower(idOf(2)).pass(40).campaigns, []);
  const hearing = cutOff(2);
  for (let i = 0; i < 10; i++) {
    hearing.silentTicks = 0;
    hearing.pass(5);
  }
  deepEqual(hearing.campaigns, []);
});

test('a leader that was never connected, or that stepped down, does not count as lost', () => {
  const follower = new Follower(idOf(2));
  follower.leader = noMember;
  follower.pass(40);
  follower.leader = idOf(3);
  follower.connected = false;
  deepEqual(follower.pass(40).campaigns, []);
});

test('a new leader ends the wait', () => {
  const follower = cutOff(3).pass(15);
  deepEqual(follower.campaigns, [13]);
  follower.leader = idOf(2);
  follower.connected = true;
  deepEqual(follower.pass(40).campaigns, [13]);
});

test('without pre-votes, no member campaigns early, because it might depose a leader that others still hear from', () => {
  deepEqual(cutOff(2, { preVote: false }).pass(40).campaigns, []);
});
