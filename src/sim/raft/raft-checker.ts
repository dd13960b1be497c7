/**
 * Checks a raft cluster from outside, by what its nodes send, store, commit and apply. It does not depend on how they
 * do it.
 *
 * It checks the rules of the thesis, figure 3.2: election safety, log matching, leader completeness and state-machine
 * safety. It also checks what the thesis takes for granted: one vote per term, no vote or acknowledgement before it is
 * durable, no commit before a quorum has stored the entry, and linearizable reads.
 */
import { check } from '../../base/check.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import { type MemberId, noMember } from '../../base/ids.js';
import { type Configuration, describeConfiguration } from '../../raft/configuration.js';
import { checkInvariants } from '../../raft/fixtures/invariants.js';
import type { MemoryStorage, RawNode } from '../../raft/index.js';
import { type Entry, type Message, messageType } from '../../wire/raftpb/types.js';

export interface ObservedNode {
  readonly id: MemberId;
  readonly node: RawNode;
  /** The state that has reached the disk. */
  readonly storage: MemoryStorage;
}

export class Checker {
  readonly #leaders = new Map<number, MemberId>();
  /** By node and term: the candidate that the node has sent its vote to. */
  readonly #votes = new Map<string, MemberId>();
  /** By term and index: the content of the entry, and the term of the entry before it. */
  readonly #written = new Map<string, string>();
  /** By index: the term and the content of the committed entry. */
  readonly #committedTerms: number[] = [];
  readonly #committedTexts: string[] = [];
  /** By index: the term of the leader that committed the entry. */
  readonly #committedInTerm: number[] = [];
  /** By index of a change: the configuration after it. */
  readonly #configurations = new Map<number, string>();
  readonly #lastTerm = new Map<MemberId, number>();
  readonly #lastVote = new Map<MemberId, { readonly term: number; readonly vote: MemberId }>();
  readonly #lastConfiguration = new Map<MemberId, Configuration>();
  readonly #lastCommit = new Map<MemberId, number>();
  /** By read context: the commit index when it was requested. */
  readonly #reads = new Map<string, number>();
  /** How often each rule was checked. A simulation in which nothing happens must not pass. */
  readonly counts = { elections: 0, commits: 0, applied: 0, promises: 0, reads: 0, configurations: 0 };
  committed: number;

  /** All nodes start with a snapshot at `index`. */
  constructor(index: number, term: number) {
    this.committed = index;
    for (let at = 0; at <= index; at++) {
      this.#committedTerms.push(at === index ? term : 0);
      this.#committedTexts.push('');
      this.#committedInTerm.push(0);
    }
  }

  /** Records the entries that all nodes have in their logs from the start. */
  bootstrap(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#committedTerms.push(entry.term);
      this.#committedTexts.push(entryText(entry));
      this.#committedInTerm.push(0);
      this.committed = entry.index;
    }
  }

  /** Checks a node. Must be called after each of its steps. */
  check(observed: ObservedNode, all: readonly ObservedNode[], thoroughly = true): void {
    const { raft } = observed.node;
    const { id } = observed;
    // These messages are built only on failure, because this runs after every step.
    if (raft.term < (this.#lastTerm.get(id) ?? 0)) check(false, `node ${id}: the term never falls`);
    this.#lastTerm.set(id, raft.term);
    const lastVote = this.#lastVote.get(id);
    if (lastVote === undefined || lastVote.term !== raft.term || lastVote.vote !== raft.vote) {
      check(
        lastVote === undefined || lastVote.term !== raft.term || lastVote.vote === noMember,
        `node ${id} changes its vote in term ${raft.term}`,
      );
      this.#lastVote.set(id, { term: raft.term, vote: raft.vote });
    }
    if (thoroughly) checkInvariants(raft);
    const { log } = raft;
    const last = this.#lastCommit.get(id) ?? 0;
    if (log.committed < last) check(false, `node ${id}: the commit index never falls while it runs`);
    if (log.committed > last) {
      this.#lastCommit.set(id, log.committed);
      this.#checkCommits(observed, last, all);
    }
    this.#lastConfiguration.set(id, raft.tracker.configuration);
    if (raft.role === 'leader') this.#checkLeader(observed);
  }

  /** Called when a node restarts. It knows only what was stored, which may be less than it knew before. */
  restarted(id: MemberId): void {
    this.#lastTerm.delete(id);
    this.#lastVote.delete(id);
    this.#lastCommit.delete(id);
  }

  /** Checks election safety and leader completeness. */
  #checkLeader({ id, node }: ObservedNode): void {
    const { raft } = node;
    const before = this.#leaders.get(raft.term);
    if (before !== undefined && before !== id) check(false, `nodes ${before} and ${id} both lead term ${raft.term}`);
    if (before !== undefined) return;
    this.#leaders.set(raft.term, id);
    this.counts.elections++;
    // The leader must have everything that was committed in earlier terms. Other members may be ahead by now, because
    // its votes may have been delayed. By log matching, the last of these entries implies all before it.
    let requiredIndex = this.committed;
    while (requiredIndex > 0 && (this.#committedInTerm[requiredIndex] as number) >= raft.term) requiredIndex--;
    const { log } = raft;
    check(
      log.firstIndex() > requiredIndex || log.matches(requiredIndex, this.#committedTerms[requiredIndex] as number),
      `node ${id} leads term ${raft.term} without the committed entry ${requiredIndex}`,
    );
  }

  /** Checks state-machine safety, and that a quorum has stored what is committed. */
  #checkCommits({ id, node }: ObservedNode, before: number, all: readonly ObservedNode[]): void {
    const { log } = node.raft;
    const from = Math.max(before + 1, log.firstIndex());
    const entries = from > log.committed ? [] : log.slice(from, log.committed + 1, Number.POSITIVE_INFINITY);
    check(typeof entries !== 'string', 'committed entries can be read');
    for (const entry of entries) {
      const { index, term } = entry;
      if (index <= this.committed) {
        check(
          this.#committedTerms[index] === term && this.#committedTexts[index] === entryText(entry),
          `node ${id} commits another entry at ${index} than was committed before`,
        );
        continue;
      }
      check(
        index === this.committed + 1,
        `node ${id} commits ${index}, but nobody has committed ${this.committed + 1}`,
      );
      this.#committedTerms.push(term);
      this.#committedTexts.push(entryText(entry));
      this.#committedInTerm.push(node.raft.term);
      this.committed = index;
      this.counts.commits++;
      // The first node to commit an entry must be the leader, so use its configuration for the quorum.
      check(node.raft.role === 'leader', `node ${id} is the first to commit ${index}, but does not lead`);
      const { configuration } = node.raft.tracker;
      // One step may both commit entries and apply a membership change, so the configuration before the step counts as
      // well.
      const earlier = this.#lastConfiguration.get(id) ?? configuration;
      const storedBy = all.filter(({ storage }) => hasEntry(storage, index, term)).map((each) => each.id);
      check(
        isQuorum(storedBy, configuration) || isQuorum(storedBy, earlier),
        `entry ${index} is committed, but stored by ${storedBy.join()} of ${describeConfiguration(configuration)}`,
      );
    }
  }

  /** Checks log matching: an entry with a given term and index is the same on all nodes, and follows the same entry. */
  checkWrite(storage: MemoryStorage, entries: readonly Entry[]): void {
    let previous = entries[0] === undefined ? 0 : storage.term(entries[0].index - 1);
    for (const entry of entries) {
      const key = `${entry.term}/${entry.index}`;
      const text = `${previous} ${entryText(entry)}`;
      const before = this.#written.get(key);
      check(before === undefined || before === text, `entry ${key} is written as "${text}", and was "${before}"`);
      this.#written.set(key, text);
      previous = entry.term;
    }
  }

  /** Checks that a vote or an acknowledgement is durable before it is sent. */
  checkSend({ id, storage }: ObservedNode, message: Message): void {
    if (message.reject) return;
    if (message.type === messageType.appResp && message.index > 0) {
      this.counts.promises++;
      // Exempt acknowledgements from an earlier term, because a newer leader may have truncated the log since. That
      // leader was elected by members that compared its log with theirs.
      const term = storage.initialState().hardState?.term ?? 0;
      const stale = message.term < term;
      check(
        stale || storage.lastIndex() >= message.index,
        `node ${id} acknowledges ${message.index} before it is stored`,
      );
    } else if (message.type === messageType.voteResp) {
      this.counts.promises++;
      const stored = storage.initialState().hardState;
      check(
        stored !== undefined &&
          (stored.term > message.term || (stored.term === message.term && stored.vote === message.to)),
        `node ${id} votes in term ${message.term} before its vote is stored`,
      );
      const key = `${id} ${message.term}`;
      const before = this.#votes.get(key);
      check(before === undefined || before === message.to, `node ${id} votes twice in term ${message.term}`);
      this.#votes.set(key, message.to);
    }
  }

  checkApply(id: MemberId, entry: Entry): void {
    this.counts.applied++;
    check(entry.index <= this.committed, `node ${id} applies ${entry.index}, which is not committed`);
    check(
      this.#committedTerms[entry.index] === entry.term && this.#committedTexts[entry.index] === entryText(entry),
      `node ${id} applies another entry at ${entry.index} than was committed`,
    );
  }

  checkConfChange(id: MemberId, index: number, configuration: Configuration): void {
    this.counts.configurations++;
    const text = describeConfiguration(configuration);
    const before = this.#configurations.get(index);
    check(before === undefined || before === text, `node ${id} has ${text} at ${index}, another has ${before}`);
    this.#configurations.set(index, text);
  }

  onReadRequest(context: string): void {
    this.#reads.set(context, this.committed);
  }

  /** Checks linearizability: a read sees everything that was committed when it was requested. */
  checkRead(context: string, index: number): void {
    const requiredIndex = this.#reads.get(context);
    check(requiredIndex !== undefined, `read ${context} was never asked`);
    this.counts.reads++;
    check(
      index >= requiredIndex,
      `read ${context} is answered at ${index}, but ${requiredIndex} was committed when it was asked`,
    );
  }
}

function entryText({ type, data }: Entry): string {
  return `${type} ${data.length < 40 ? String.fromCharCode(...data) : `${data.length} bytes ${crc32c(data)}`}`;
}

function isQuorum(storedBy: readonly MemberId[], { voters, outgoing }: Configuration): boolean {
  const isMajority = (of: readonly MemberId[]) =>
    of.length === 0 || of.filter((id) => storedBy.includes(id)).length > of.length / 2;
  return isMajority(voters) && isMajority(outgoing);
}

function hasEntry(storage: MemoryStorage, index: number, term: number): boolean {
  const stored = storage.term(index);
  return stored === term || stored === 'compacted' || storage.firstIndex() > index;
}
