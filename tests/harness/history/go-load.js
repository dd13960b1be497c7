// @ts-check
/** Controls the load from Go's own client, `tests/go/history`, and checks the history that it has recorded. */
import { createReadStream } from 'node:fs';
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { freePort } from '../member.js';
import { startProcess } from '../processes.js';
import { commandOf } from '../programs.js';
import { tempDir } from '../scope.js';
import { waitFor } from '../wait.js';
import { Checker, mergeEvents } from './checker.js';
import { History } from './history.js';
import { Model } from './model.js';

/** @import { Watch } from './checker.js' */
/** @import { Scope } from '../scope.js' */
/** @import { Failure } from '../loaded-cluster/timeline.js' */

export class GoLoad {
  #port;
  #process;
  #file;
  #base;
  /** Tests ask for the progress a hundred times a second. */
  #agent = new Agent({ keepAlive: true });

  /**
   * @param {Scope} scope
   * @param {number} seed
   * @param {number} [base] The revision up to which the history is already compacted.
   */
  static async open(scope, seed, base = 0) {
    const load = new GoLoad(scope, await freePort(), seed, base);
    await waitFor('the load to listen', () => load.progress().catch(() => false));
    return load;
  }

  /**
   * @param {Scope} scope
   * @param {number} port
   * @param {number} seed
   * @param {number} base
   */
  constructor(scope, port, seed, base) {
    this.#base = base;
    this.#port = port;
    this.#file = join(tempDir(scope), 'history.jsonl');
    this.#process = startProcess(
      scope,
      commandOf('history', `-listen=127.0.0.1:${port}`, `-seed=${seed}`, `-base=${base}`),
    );
  }

  /**
   * Runs one of the commands in `main.go`. A target is a client of the load, and has a name.
   *
   * @param {'connect' | 'endpoints' | 'use' | 'watch' | 'away' | 'close' | 'start' | 'progress' | 'drain' | 'session' | 'stop' | 'finish' | 'read' | 'endRound'} name
   * @param {object} [args]
   * @returns {Promise<any>}
   */
  command(name, args = {}) {
    return new Promise((resolve, reject) => {
      const fail = (/** @type {Error} */ { message }) =>
        reject(new Error(`the load's command ${name} failed: ${message}\n${this.#process.tail}`));
      request(`http://127.0.0.1:${this.#port}/${name}`, { method: 'POST', agent: this.#agent })
        .on('response', (response) => text(response).then(JSON.parse).then(resolve, fail))
        .on('error', fail)
        .end(JSON.stringify(args));
    });
  }

  /**
   * The newest revision in any response or event, in the response to a write, and in a compaction.
   *
   * @returns {Promise<{ known: number, acknowledged: number, compacted: number }>}
   */
  progress() {
    return this.command('progress');
  }

  /**
   * After `stop`, makes the last writes through one target, and waits until every watcher has got them.
   *
   * @param {string} target
   */
  finish(target) {
    return this.command('finish', { target, file: this.#file });
  }

  /**
   * After `finish`, checks all calls and watches. The caller must explain the failures.
   *
   * @param {readonly string[]} [earlierKeys] The keys at the base revision. The load only counts them.
   */
  async check(earlierKeys = []) {
    const { compacted } = await this.progress();
    const history = new History();
    const { watches, failures, counts } = await this.#read(history);
    const model = new Model();
    model.advance(earlierKeys.map((key) => ({ kv: { key, modRevision: this.#base } })));
    model.revision = Math.max(1, this.#base);
    const checker = new Checker(history, mergeEvents(watches.filter(({ isWhole }) => isWhole)), { model });
    for (const watch of watches) checker.watch(watch, compacted);
    const { acknowledged, reads } = history.counts();
    if (acknowledged === 0 || reads === 0) checker.problems.push('the history is too short to prove anything');
    Object.assign(counts, {
      revisions: checker.final,
      'writes checked': acknowledged,
      'reads checked': reads,
      'writes whose response was lost': checker.counts.unanswered,
      'leases expired': checker.counts.expired,
      'leases revoked': checker.counts.revoked,
      'ms between two writes at most': Math.round(history.longestGapMs),
    });
    return { problems: checker.problems, failures, counts };
  }

  /**
   * After `stop`, adds the calls since the last round to `history`, and returns the watches up to `revision`. The load can
   * then start again.
   *
   * @param {string} target It is asked for the round's events once more.
   * @param {number} revision
   * @param {History} history
   */
  async endRound(target, revision, history) {
    await this.command('endRound', { target, revision, file: this.#file });
    return this.#read(history);
  }

  /** @param {History} history */
  async #read(history) {
    /** @type {(Watch & { isWhole: boolean })[]} */
    const watches = [];
    /** @type {Failure[]} */
    const failures = [];
    /** @type {Record<string, number>} */
    const counts = {};
    for await (const line of createInterface({ input: createReadStream(this.#file) })) {
      const { call, failure, lease, watch, report } = JSON.parse(line);
      if (call) {
        const begun = history.begin(call.request, call.via, call.beganMs);
        if (call.response) history.answered(begun, call.response, call.endedMs);
        else history.failed(begun, call.reason, call);
      }
      if (failure) failures.push(failure);
      if (lease) history.leases.set(lease.id, lease);
      if (watch) watches.push(watch);
      for (const [i, { kv }] of watch?.events.entries() ?? []) history.saw(kv.modRevision, watch.seenMs[i]);
      for (const problem of report?.problems ?? []) history.problems.add(problem);
      Object.assign(counts, report?.counts);
    }
    return { watches, failures, counts };
  }
}
