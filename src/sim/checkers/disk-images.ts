/**
 * Checks crash consistency without crashing. A simulated power failure costs a run seconds of recovery, and seldom
 * falls between two given disk calls.
 *
 * An image is a copy of what a power failure would leave. The production storage opens it, and must find the log that
 * was reported as durable, and exactly the model's state at an entry that is no older than the last commit of the values.
 *
 * Images are sampled per kind of crash point, such as a rename in the values directory, so that rare kinds are covered
 * as well as frequent ones. They are opened after the run, because opening is asynchronous.
 */

import { SimpleTokens } from '../../auth/simple-tokens.js';
import { noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { Counters } from '../../base/metrics/counters.js';
import { Random } from '../../base/random.js';
import type { Storage } from '../../disk/storage.js';
import { appliedPosition, type RecoveredLog, withoutTornStart } from '../../member/log/recovered-log.js';
import { ReplicatedState } from '../../member/state/replicated-state.js';
import type { DiskCall } from '../machine/disk.js';
import { drive, indexOptions, memberOptions } from '../machine/host.js';
import type { SimDirectory } from '../machine/inodes.js';
import type { Machine } from '../machine/machine.js';
import { openStorage } from '../machine/storage.js';
import { SimWorld } from '../machine/world.js';
import { assert, assertEq, Violation } from './checker.js';
import type { ClusterChecker } from './cluster-checker.js';
import { type DurablePrefix, hardStateText, isMonotonic } from './durable-log.js';
import { checkVoters, ExpectedState } from './member-state.js';

const imagesMax = 10;
const readingCalls: ReadonlySet<string> = new Set(['read', 'list']);

interface Image {
  readonly world: SimWorld;
  readonly root: SimDirectory;
  readonly what: string;
  readonly log: DurablePrefix;
  /** The index up to which the values were reported as durable, and the cluster's commit index. */
  readonly durableIndex: number;
  readonly committed: number;
}

export class DiskImages {
  opened = 0;
  readonly #checker: ClusterChecker;
  readonly #random: Random;
  readonly #counters = new Counters();
  /** By kind of crash point: how often it occurred, and one image chosen by reservoir sampling. */
  readonly #samples = new Map<string, { count: number; image?: Image }>();

  constructor(checker: ClusterChecker, seed: number) {
    this.#checker = checker;
    this.#random = new Random(seed + 0x50000);
  }

  /** Samples just before each call that changes the disk, and after each report that something is durable. */
  attach(machine: Machine): void {
    machine.world.disk.onCall = ({ kind, path }: DiskCall) => {
      if (!readingCalls.has(kind)) this.#sample(machine, `${kind} ${path.replace(/\d[\da-f-]*/g, '')}`);
    };
    machine.world.onDurable = (what) => this.#sample(machine, what);
  }

  #sample({ world, id, host, up }: Machine, crashPoint: string): void {
    // While no process runs, only injected damage changes the disk.
    if (world.isDamaged || !up) return;
    const random = this.#random;
    const sample = this.#samples.get(crashPoint) ?? { count: 0 };
    this.#samples.set(crashPoint, sample);
    if (!random.oneIn(++sample.count)) return;
    const mode = random.pick(['drop', 'drop', 'tear', 'tear', 'keep'] as const);
    // The checker learns of a leader's commit only after this step, and then checks that a quorum has the entry.
    const raft = host?.assembled.node.raft;
    sample.image = {
      world,
      root: world.disk.tree.root.afterCrash(random, mode),
      what: `disk of member ${id.toString(16)} at ${world.nowMs} ms (${crashPoint}, ${mode})`,
      log: this.#checker.viewOf(id).durable.prefix,
      durableIndex: host?.assembled.committer.durable ?? 0,
      committed: Math.max(this.#checker.committed, raft?.role === 'leader' ? raft.log.committed : 0),
    };
  }

  /** Opens some of the images. No member may run meanwhile. */
  async check(): Promise<void> {
    const images = this.#random.shuffle([...this.#samples.values()].flatMap(({ image }) => image ?? []));
    this.#samples.clear();
    for (const image of images.slice(0, imagesMax)) {
      try {
        await this.#open(image);
      } catch (cause) {
        throw new Violation(`${image.what}: ${cause instanceof Error ? cause.message : cause}`, { cause });
      }
      this.opened++;
    }
  }

  async #open(image: Image): Promise<void> {
    const { options, placement } = image.world;
    const world = new SimWorld(this.#random.fork(), { ...options, fault: 'none' }, placement);
    world.disk.tree.root = image.root;
    const io = world.newIo();
    const storage = await drive(world, io, openStorage(world, io));
    const log = withoutTornStart(storage.takeRecovered());
    this.#checkLog(image, log);
    this.#checkState(image, storage, log);
    io.throwIfEnded();
  }

  #checkLog({ world, log: promised, committed }: Image, { snapshot, entries, hardState }: RecoveredLog): void {
    const found = hardState ?? { term: 0, vote: noMember, commit: 0 };
    assert(
      isMonotonic(promised.hardState, found),
      () => `the log has ${hardStateText(found)}, and ${hardStateText(promised.hardState)} was durable`,
    );
    const termAt = (index: number) => (index === snapshot.index ? snapshot : entries[index - snapshot.index - 1])?.term;
    const { index, term = termAt(index) } = promised;
    const isKept = index < snapshot.index || (termAt(index) !== undefined && termAt(index) === term);
    assert(isKept, () => `the log has lost entry ${term}/${index}, which was durable`);
    assert(found.commit <= committed, () => `the log commits entry ${found.commit}, and the cluster only ${committed}`);
    const expected = this.#checker.termAt(found.commit);
    if (expected !== undefined && found.commit >= snapshot.index)
      assertEq(`the term of the committed entry ${found.commit}`, String(termAt(found.commit)), String(expected));
    for (const entry of entries) this.#checker.checkWritten(world.placement.own.id, entry);
  }

  #checkState({ world, durableIndex }: Image, storage: Storage, log: RecoveredLog): void {
    const { model } = this.#checker;
    const { values } = storage;
    const { index, term, confState } = appliedPosition(values, log);
    const what = `state at entry ${index}`;
    assert(index >= durableIndex, () => `the values are at entry ${index}, and ${durableIndex} was durable`);
    const expected = new ExpectedState(model, index);
    assertEq(`${what}: the term`, String(term), String(this.#checker.termAt(index) ?? 0));
    checkVoters(`${what}: the configuration`, confState, model.members.at(index));
    const state = new ReplicatedState(memberOptions(world), {
      values,
      log: silentLogger,
      counters: this.#counters,
      tokens: new SimpleTokens({ lifetimeMs: 0, nowMs: () => 0, random: () => 0 }),
      loadIndex: () => storage.loadIndex(),
      index: indexOptions,
    });
    expected.check(what, state);
    expected.history.checkValues(what, values, !state.store.compactor.idle);
  }
}
