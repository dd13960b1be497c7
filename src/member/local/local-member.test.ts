// Proves: a request that times out is not carried out later, and exhausted space raises the alarm.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { requestField } from '../../apply/request-field.js';
import { utf8 } from '../../base/bytes.js';
import { type ClusterId, type MemberId, noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { newMessage } from '../../raft/message.js';
import { assemble } from '../../server/assembly.js';
import { Writer } from '../../wire/proto/writer.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import { memberDefaults } from '../config/options.js';
import { emptyLog } from '../log/recovered-log.js';
import { backgroundContext } from '../ports/member-api.js';
import { noPeers } from '../ports/peers.js';
import type { WalBatch } from '../ports/world.js';

const [own, other] = [0xa1n as MemberId, 0xa2n as MemberId];

class Run {
  nowMs = 0;
  readonly #written: WalBatch[] = [];
  readonly #sent: Message[] = [];
  readonly #unwritten: WalBatch[] = [];
  readonly parts;

  constructor(founders: readonly MemberId[], quotaBytes = Number.POSITIVE_INFINITY, recovered = emptyLog) {
    const world = {
      nowMs: () => this.nowMs,
      wallMs: () => 1,
      random: () => 0,
      persist: (batch: WalBatch) => this.#unwritten.push(batch),
      saveSnapshot() {},
      release() {},
      send: (_: MemberId, message: Message) => this.#sent.push(message),
      sendSnapshot() {},
      restore() {},
      peers: noPeers,

      values: new MemoryValues(),
    };
    const overrides = { memberId: own, clusterId: 1n as ClusterId, name: 'm', clientUrls: [], quotaBytes };
    this.parts = assemble(
      { ...memberDefaults, ...overrides },
      {
        world,
        log: silentLogger,
        recovered,
        founders: () => founders.map((id) => ({ id, name: '', peerUrls: [], clientUrls: [], isLearner: false })),
      },
    );
    this.parts.loop.start();
    this.settle();
  }

  settle(): void {
    const { member } = this.parts;
    for (member.endTurn(); this.#unwritten.length > 0; member.endTurn()) {
      this.#written.push(this.#unwritten.shift() as WalBatch);
      this.parts.loop.persisted();
    }
  }

  /** Lets time pass. `respond` returns the other member's response to a message. */
  pass(ms: number, respond: (message: Message) => Message | undefined = () => undefined): void {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs; this.nowMs += 100) {
      this.parts.member.tick();
      this.settle();
      for (const message of this.#sent.splice(0)) {
        const response = respond(message);
        if (response !== undefined) this.parts.inbox.received(response);
      }
      this.settle();
    }
  }

  /** Proposes a put, and returns the list to which its result will be added. */
  put(key: string): string[] {
    const request = new Writer();
    request.bytesField(0x0a, utf8(key), 0, key.length);
    const results: string[] = [];
    this.parts.member.propose(requestField.put, request.bytes, 0, request.at, {
      context: backgroundContext,
      applied: (outcome) => results.push(outcome.kind === 'rejected' ? outcome.error : outcome.kind),
      failed: (error) => results.push(error),
    });
    return results;
  }

  /** Whether an entry in the log contains `key`. */
  logged(key: string): boolean {
    const entries = this.#written.flatMap((batch) => batch.entries);
    return entries.some(({ data }) => Buffer.from(data).includes(key));
  }
}

/** Grants every vote. */
function vote(message: Message): Message | undefined {
  const { preVote, preVoteResp, vote: voteType, voteResp } = messageType;
  if (message.type !== preVote && message.type !== voteType) return undefined;
  const kind = message.type === preVote ? preVoteResp : voteResp;
  return { ...newMessage(kind, own), from: other, term: message.term };
}

test('without a leader, reads and writes time out, and no later leader carries them out', () => {
  const run = new Run([own, other]);
  const put = run.put('too-late');
  const read: string[] = [];
  run.parts.member.readIndex({
    context: backgroundContext,
    confirmed: () => read.push('confirmed'),
    failed: (error) => read.push(error),
  });
  run.pass(6000);
  const second = run.put('in-time');
  run.pass(1500);
  deepEqual([put, read, second], [['contextDeadlineExceeded'], ['timeout'], []]);
  run.pass(3000, vote);
  ok(run.parts.member.isLeader);
  equal(run.logged('too-late'), false);
  equal(run.logged('in-time'), true);
});

test('an entry that exceeds the quota when it is applied raises the alarm', () => {
  const run = new Run([own], 300);
  const [first, second] = [run.put('a'), run.put('bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb')];
  run.settle();
  deepEqual([first, second], [['put'], ['noSpace']]);
  ok(run.parts.alarms.noSpace);
});

test('a restarted member knows its term from the start', () => {
  const entries = [{ type: 0, term: 5, index: 1, data: new Uint8Array(0) } as const];
  const recovered = { ...emptyLog, hardState: { term: 5, vote: noMember, commit: 1 }, entries };
  const { member } = new Run([own], Number.POSITIVE_INFINITY, recovered).parts;
  deepEqual([member.term, member.committed, member.applied], [5, 1, 1]);
});
