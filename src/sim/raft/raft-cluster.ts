/**
 * A simulated raft cluster: production code on a network, disks and clocks that fail as a seed determines.
 *
 * Each step does one thing: a tick, a message, a write, a crash. Messages are lost, delayed, duplicated and reordered.
 * Links break in one direction. Nodes pause, and lose unsynced writes when they crash. Members are added, demoted and
 * removed.
 *
 * `heal` ends all faults. The cluster must then elect a leader and commit within a limited number of ticks.
 */
import { noBytes, utf8 } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { MemberId } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { type Configuration, describeConfiguration } from '../../raft/configuration.js';
import {
  type Config,
  decodeConfChange,
  defaults,
  emptyConfState,
  MemoryStorage,
  noLimit,
  RawNode,
} from '../../raft/index.js';
import {
  type ConfChangeSingle,
  type ConfState,
  confChangeTransition,
  confChangeType,
  type Entry,
  entryType,
  type HardState,
  type Message,
  messageType,
  type Snapshot,
} from '../../wire/raftpb/types.js';
import { Checker, type ObservedNode } from './raft-checker.js';
import { type FaultlessCluster, Liveness } from './raft-liveness.js';

/**
 * A node's disk. `snapshot` returns the applied state, because the stored snapshot may be too old to include the member
 * that receives it.
 */
class Disk extends MemoryStorage {
  applied = 0;
  confState: ConfState = emptyConfState;

  override snapshot(): Snapshot {
    const term = this.term(this.applied);
    if (typeof term !== 'number') return this.stored();
    return { data: noBytes, metadata: { confState: this.confState, index: this.applied, term } };
  }

  stored(): Snapshot {
    return super.snapshot();
  }
}

interface Member extends ObservedNode {
  node: RawNode;
  readonly storage: Disk;
  readonly config: Config;
  /** Requested writes that have not been carried out yet. */
  appends: Message[];
  applies: Message[];
  /** The hard state that survives a crash. Raft does not sync a change that only affects the commit index. */
  synced: HardState | undefined;
  paused: boolean;
}

const firstIndex = 2;
const electionTicks = 10;
/** The network drops messages when more than this are in flight. */
const inFlightMax = 150;

export class RaftCluster {
  readonly checker = new Checker(firstIndex, 1);
  readonly #random: Random;
  readonly #members: Member[] = [];
  #network: Message[] = [];
  /** `from * 100 + to` of each broken link. */
  readonly #broken = new Set<number>();
  #quality: 'calm' | 'rough' | 'storm' = 'calm';
  readonly #usesSafeReads: boolean;
  /** This member is never removed or demoted, so at least one voter is left. */
  readonly #fixedVoter: MemberId;
  #proposals = 0;
  #reads = 0;
  /** The configuration at the highest index that any node has applied. */
  #newestConfig: Configuration;
  #newestConfigIndex = firstIndex;

  constructor(seed: number) {
    const random = new Random(seed);
    this.#random = random;
    const size = random.pick([3, 5, 7]);
    const spare = random.below(3);
    const ids = Array.from({ length: size + spare }, (_, at) => BigInt(at + 1) as MemberId);
    const confState = { ...emptyConfState, voters: ids.slice(0, size) };
    this.#fixedVoter = random.pick(confState.voters);
    const checkQuorum = random.oneIn(2);
    const readOnly = checkQuorum && random.oneIn(4) ? 'leaseBased' : 'safe';
    // Lease-based reads require clocks that run at the same speed. The simulated clocks do not.
    this.#usesSafeReads = readOnly === 'safe';
    const shared = {
      ...defaults,
      electionTicks,
      checkQuorum,
      readOnly,
      preVote: random.oneIn(2),
      asyncStorageWrites: !random.oneIn(3),
      stepDownOnRemoval: random.oneIn(2),
      maxMessageBytes: random.pick([20, 200, noLimit]),
      maxApplyingBytes: random.pick([10, 100, noLimit]),
      maxInflightMessages: random.pick([1, 4, 256]),
      maxUncommittedBytes: random.pick([0, 300]),
    } as const;
    for (const id of ids) {
      const storage = new Disk();
      const timeouts = random.fork();
      const config = { ...shared, id, storage, random: (below: number) => timeouts.below(below) };
      const isMember = confState.voters.includes(id);
      if (isMember) {
        storage.applied = firstIndex;
        storage.confState = confState;
        storage.applySnapshot({ data: noBytes, metadata: { confState, index: firstIndex, term: 1 } });
      }
      this.#members.push({
        id,
        storage,
        config,
        node: new RawNode({ ...config, applied: storage.applied }),
        appends: [],
        applies: [],
        synced: undefined,
        paused: false,
      });
    }
    this.#newestConfig = (this.#members[0] as Member).node.raft.tracker.configuration;
  }

  step(): void {
    const random = this.#random;
    if (random.oneIn(400)) this.#quality = random.pick(['calm', 'rough', 'storm']);
    const member = random.pick(this.#members);
    const kind = random.below(1000);
    if (kind < 20) this.#injectFault(member);
    else if (member.paused) return;
    else if (kind < 80) member.node.tick();
    else if (kind < 520) this.#deliver(this.#quality !== 'calm');
    else if (kind < 740) this.#ready(member);
    else if (kind < 860) this.#append(member);
    else if (kind < 930) this.#apply(member);
    else if (kind < 970) this.#propose(member);
    else if (kind < 985) this.#read(member);
    else if (kind < 990) this.#proposeConfChange(member);
    else if (kind < 993) member.node.transferLeader(random.pick(this.#members).id);
    else if (kind < 995) member.node.reportUnreachable(random.pick(this.#members).id);
    else if (kind < 996) member.node.campaign();
    else if (kind < 997) member.node.forgetLeader();
    else this.#compact(member);
    this.checker.check(member, this.#members);
  }

  #injectFault(member: Member): void {
    const random = this.#random;
    if (this.#quality === 'calm') {
      this.#broken.clear();
      for (const one of this.#members) one.paused = false;
      return;
    }
    const kind = random.below(this.#quality === 'storm' ? 40 : 120);
    const link = () => {
      const from = random.pick(this.#members).id;
      return Number(from) * 100 + Number(random.pick(this.#members).id);
    };
    if (kind < 4) this.#crash(member);
    else if (kind < 8) member.paused = true;
    else if (kind < 16) member.paused = false;
    else if (kind < 20) this.#broken.add(link());
    else if (kind < 22) {
      // Cuts a node off, in one direction or both. It is often a leader, which then appends entries that no other node
      // receives.
      const direction = random.below(3);
      const leaders = this.#members.filter(({ node }) => node.raft.role === 'leader');
      const victim = leaders.length > 0 && !random.oneIn(3) ? random.pick(leaders) : member;
      for (const { id } of this.#members) {
        if (direction !== 0) this.#broken.add(Number(victim.id) * 100 + Number(id));
        if (direction !== 1) this.#broken.add(Number(id) * 100 + Number(victim.id));
      }
      if (random.oneIn(2)) this.#propose(victim);
    } else if (kind < 23) {
      // Splits the network in two.
      const side = this.#members.map(() => random.oneIn(2));
      this.#members.forEach((from, at) => {
        this.#members.forEach((to, other) => {
          if (side[at] !== side[other]) this.#broken.add(Number(from.id) * 100 + Number(to.id));
        });
      });
    } else if (kind < 26) this.#broken.clear();
    else if (kind < 40) this.#broken.delete(link());
  }

  /** Ends all faults, and returns whether the cluster becomes live again. */
  heal(): 'live' | 'stranded' | 'dead' {
    this.#broken.clear();
    for (const member of this.#members) member.paused = false;
    const cluster: FaultlessCluster = {
      members: this.#members,
      newestConfig: () => this.#newestConfig,
      settle: () => this.#settle(),
      restart: (id) => this.#restart(this.#member(id)),
    };
    return new Liveness(cluster, electionTicks).run();
  }

  #settle(): void {
    for (const member of this.#members) {
      this.#ready(member);
      this.#drainWork(member);
    }
    for (let count = this.#network.length; count > 0; count--) this.#deliver(false);
  }

  /** Completes everything that was requested from the node's disk and state machine. */
  #drainWork(member: Member): void {
    while (member.appends.length > 0) this.#append(member);
    this.checker.check(member, this.#members);
    while (member.applies.length > 0) this.#apply(member);
    this.checker.check(member, this.#members);
  }

  /** Describes each node in one line, for debugging. */
  dump(): string {
    return this.#members
      .map(({ id, node, storage }) => {
        const { raft } = node;
        const progress = node.status().progress.map((of) => `\n    ${of.id}: ${of.text}`);
        return `${id} ${raft.role} term=${raft.term} lead=${raft.lead} ${raft.log} applied=${storage.applied} stored=[${storage.firstIndex()},${storage.lastIndex()}] ${describeConfiguration(raft.tracker.configuration)}${progress.join('')}`;
      })
      .join('\n');
  }

  #member(id: MemberId): Member {
    const member = this.#members[Number(id) - 1];
    check(member !== undefined, `node ${id} exists`);
    return member;
  }

  #send(member: Member, message: Message): void {
    this.checker.checkSend(member, message);
    if (this.#network.length < inFlightMax) this.#network.push(message);
    else {
      const at = this.#random.below(inFlightMax);
      this.#onMessageLost(this.#network[at] as Message);
      this.#network[at] = message;
    }
  }

  /** A transport must report a snapshot that was not delivered. */
  #onMessageLost(message: Message): void {
    if (message.type === messageType.snap) this.#member(message.from).node.reportSnapshot(message.to, 'failed');
  }

  /** Delivers one message, usually one of the oldest. With `isLossy` it may be lost or duplicated. */
  #deliver(isLossy: boolean): void {
    const random = this.#random;
    const count = this.#network.length;
    if (count === 0) return;
    const at = isLossy ? random.below(random.oneIn(3) ? count : Math.min(count, 4)) : 0;
    const message = this.#network[at] as Message;
    if (!isLossy || !random.oneIn(20)) this.#network.splice(at, 1);
    const to = this.#member(message.to);
    const broken = to.paused || this.#broken.has(Number(message.from) * 100 + Number(message.to));
    if (broken || (isLossy && random.oneIn(20))) {
      this.#onMessageLost(message);
      return;
    }
    // A state machine applies all entries that it has received before a snapshot replaces it.
    if (message.type === messageType.snap) while (to.applies.length > 0) this.#apply(to);
    to.node.step(message);
    if (message.type === messageType.snap) this.#member(message.from).node.reportSnapshot(to.id, 'finished');
    this.checker.check(to, this.#members);
  }

  #ready(member: Member): void {
    const { node } = member;
    if (!node.hasReady()) return;
    const ready = node.ready();
    for (const { context, index } of ready.readStates) {
      if (this.#usesSafeReads) this.checker.checkRead(String.fromCharCode(...context), index);
    }
    if (!member.config.asyncStorageWrites) {
      this.#store(member, ready.hardState, ready, ready.mustSync);
      for (const message of ready.messages) this.#send(member, message);
      this.#applyAll(member, ready.committedEntries);
      node.advance();
      return;
    }
    for (const message of ready.messages) {
      if (message.type === messageType.storageAppend) member.appends.push(message);
      else if (message.type === messageType.storageApply) member.applies.push(message);
      else this.#send(member, message);
    }
  }

  #store(
    member: Member,
    hardState: HardState | undefined,
    { entries, snapshot }: Pick<Message, 'entries' | 'snapshot'>,
    synced: boolean,
  ): void {
    const { storage } = member;
    if (hardState !== undefined) storage.setHardState(hardState);
    if (snapshot !== undefined && storage.applySnapshot(snapshot)) {
      storage.applied = snapshot.metadata.index;
      storage.confState = snapshot.metadata.confState;
    }
    this.checker.checkWrite(storage, entries);
    storage.append(entries);
    if (synced || snapshot !== undefined) member.synced = storage.initialState().hardState;
  }

  #append(member: Member): void {
    const work = member.appends.shift();
    if (work === undefined) return;
    this.#storeWork(member, work);
    this.#respond(member, work);
  }

  #storeWork(member: Member, work: Message): void {
    const { term, vote, commit } = work;
    const hardState = term === 0 && vote === 0n && commit === 0 ? undefined : { term, vote, commit };
    this.#store(member, hardState, work, work.responses.length > 0);
  }

  #apply(member: Member): void {
    const work = member.applies.shift();
    if (work === undefined) return;
    this.#applyAll(member, work.entries);
    this.#respond(member, work);
  }

  #respond(member: Member, work: Message): void {
    for (const response of work.responses) {
      if (response.to !== member.id) this.#send(member, response);
      else {
        this.checker.checkSend(member, response);
        member.node.step(response);
      }
    }
  }

  #applyAll(member: Member, entries: readonly Entry[]): void {
    const { storage } = member;
    for (const entry of entries) {
      if (entry.index <= storage.applied) continue;
      check(entry.index === storage.applied + 1, `node ${member.id} applies in order`);
      this.checker.checkApply(member.id, entry);
      storage.applied = entry.index;
      if (entry.type === entryType.normal) continue;
      const change = decodeConfChange(entry);
      check(change !== undefined, 'a committed change can be read');
      storage.confState = member.node.applyConfChange(change);
      const { configuration } = member.node.raft.tracker;
      this.checker.checkConfChange(member.id, entry.index, configuration);
      if (entry.index > this.#newestConfigIndex) {
        this.#newestConfigIndex = entry.index;
        this.#newestConfig = configuration;
      }
    }
  }

  #propose(member: Member): void {
    const count = this.#random.oneIn(8) ? 8 : 1 + this.#random.below(3);
    const payloads = Array.from({ length: count }, () => utf8(`p${++this.#proposals}`));
    member.node.propose(payloads);
  }

  #read(member: Member): void {
    const context = `r${++this.#reads}`;
    this.checker.onReadRequest(context);
    member.node.readIndex(utf8(context));
  }

  #proposeConfChange(member: Member): void {
    const random = this.#random;
    const { addNode, removeNode, addLearnerNode } = confChangeType;
    const changes: ConfChangeSingle[] = [];
    for (let left = random.pick([0, 1, 1, 1, 2, 3]); left > 0; left--) {
      const nodeId = random.pick(this.#members).id;
      const type = nodeId === this.#fixedVoter ? addNode : random.pick([addNode, addNode, removeNode, addLearnerNode]);
      changes.push({ type, nodeId });
    }
    const { auto, jointImplicit, jointExplicit } = confChangeTransition;
    const transition = changes.length === 0 ? auto : random.pick([auto, auto, jointImplicit, jointExplicit]);
    member.node.proposeConfChange({ transition, changes, context: undefined });
  }

  /** Crashes a node. Some of the requested writes have reached the disk without raft knowing. The others are lost. */
  #crash(member: Member): void {
    const random = this.#random;
    const { storage } = member;
    const persistedCount = random.below(member.appends.length + 1);
    for (const work of member.appends.slice(0, persistedCount)) this.#storeWork(member, work);
    if (random.oneIn(2) && member.synced !== undefined) {
      const { commit } = storage.initialState().hardState ?? member.synced;
      // The commit index was not synced, but everything before the start of the log is known to be committed.
      storage.setHardState({
        ...member.synced,
        commit: Math.max(member.synced.commit, Math.min(commit, storage.firstIndex() - 1)),
      });
    }
    member.appends = [];
    member.applies = [];
    this.#start(member, random.oneIn(2));
  }

  /** Restarts a node in an orderly way, so that nothing is lost. */
  #restart(member: Member): void {
    this.#ready(member);
    this.#drainWork(member);
    member.synced = member.storage.initialState().hardState;
    this.#start(member, true);
  }

  /**
   * Starts a node from its disk. It keeps its applied state where possible, and otherwise applies the entries again.
   */
  #start(member: Member, keepsApplied: boolean): void {
    const { storage } = member;
    const { metadata } = storage.stored();
    if (keepsApplied && this.#canSnapshot(member)) storage.createSnapshot(storage.applied, storage.confState, noBytes);
    else {
      storage.applied = metadata.index;
      storage.confState = metadata.confState;
    }
    member.node = new RawNode({ ...member.config, applied: storage.applied });
    this.checker.restarted(member.id);
  }

  /** Whether the applied state may be snapshotted: after a crash, the node must still know that it is committed. */
  #canSnapshot({ storage, synced }: Member): boolean {
    return (
      storage.applied > storage.stored().metadata.index && synced !== undefined && storage.applied <= synced.commit
    );
  }

  #compact(member: Member): void {
    const { storage } = member;
    if (this.#canSnapshot(member)) storage.createSnapshot(storage.applied, storage.confState, noBytes);
    const index = storage.stored().metadata.index - this.#random.below(10);
    if (index >= storage.firstIndex()) storage.compact(index);
  }
}

/** How often each rule was checked. `stranded` counts the clusters that were exempt from the liveness check. */
export type RaftCounts = Checker['counts'] & { readonly stranded: number };

/** Runs one seed for `steps` steps, then ends all faults. Throws at the first broken rule. */
export function runRaft(seed: number, steps: number): RaftCounts {
  let at = 0;
  try {
    const cluster = new RaftCluster(seed);
    for (; at < steps; at++) cluster.step();
    const healed = cluster.heal();
    check(healed !== 'dead', 'a leader commits soon after the faults have ended');
    return { ...cluster.checker.counts, stranded: healed === 'stranded' ? 1 : 0 };
  } catch (cause) {
    throw new Error(`seed ${seed}, step ${at}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
  }
}
