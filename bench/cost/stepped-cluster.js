// @ts-check
/** A cluster whose members and client take turns, so that only one of them runs at a time. The first member is measured. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync, readSync, rmSync, writeSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Dialer } from '../../dist/client/connection.js';
import { CallHead } from '../../dist/wire/grpc/client.js';
import { shippedNode } from '../../tests/harness/shipped.js';

/** @import { DescMessage, DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf' */

const driver = fileURLToPath(new URL('stepped-member.cjs', import.meta.url));
/** The scrub and the comparison of hashes cost by the hour, and would fall into an arbitrary scenario. */
const fixedFlags = ['--ui=off', '--scrub-interval=0', '--hash-check-interval=0', `--memory-limit-bytes=${2 ** 33}`];
const roundsMax = 5000;

class SteppedMember {
  #message = new Float64Array(1);

  /**
   * @param {string} dir
   * @param {string} name
   * @param {string[]} command
   */
  constructor(dir, name, [program = '', ...args]) {
    const [commands, answers] = [join(dir, `${name}.in`), join(dir, `${name}.out`)];
    for (const path of [commands, answers]) rmSync(path, { force: true });
    execFileSync('mkfifo', [commands, answers]);
    this.logPath = join(dir, `${name}.log`);
    this.commands = openSync(commands, 'r+');
    const own = [openSync(this.logPath, 'w'), openSync(commands, 'r'), openSync(answers, 'r+')];
    this.answers = openSync(answers, 'r');
    this.process = spawn(program, args, {
      cwd: dir,
      env: { PATH: process.env.PATH },
      stdio: ['ignore', 'ignore', ...own],
    });
    for (const descriptor of own) closeSync(descriptor);
    this.#answer();
  }

  /** @param {number} ms */
  step(ms) {
    this.#message[0] = ms;
    writeSync(this.commands, this.#message);
    return this.#answer();
  }

  #answer() {
    if (readSync(this.answers, this.#message) > 0) return Number(this.#message[0]);
    throw new Error(`a member has ended, or could not start:\n${readFileSync(this.logPath, 'utf8').slice(-2000)}`);
  }

  async kill() {
    if (this.process.kill('SIGKILL')) await once(this.process, 'exit');
    for (const descriptor of [this.commands, this.answers]) closeSync(descriptor);
  }
}

export class SteppedCluster {
  #dialer = new Dialer(undefined, false);
  /** @type {import('../../dist/wire/grpc/client.js').ClientConnection | undefined} */
  #connection;
  /** @type {Map<DescMethod, CallHead>} */
  #heads = new Map();

  /**
   * @param {object} options
   * @param {string} options.build The folder of a built checkout.
   * @param {string} options.dir
   * @param {'single' | 'leader' | 'follower'} options.role That of the measured member. The client talks to the leader.
   * @param {(node: string[]) => string[]} [options.wrap] Changes how the measured member's Node is run.
   */
  constructor({ build, dir, role, wrap = (node) => node }) {
    const names = role === 'single' ? ['a'] : ['a', 'b', 'c'];
    const leader = role === 'follower' ? 'b' : 'a';
    this.socketPath = join(dir, `${leader}:2379`);
    rmSync(this.socketPath, { force: true });
    const node = [...shippedNode(), '--predictable', '--random-seed=1'];
    this.members = names.map(
      (name) =>
        new SteppedMember(dir, name, [
          ...(name === 'a' ? wrap(node) : node),
          ...[driver, join(build, 'bin', 'quorate.js'), `--name=${name}`, ...fixedFlags],
          ...['listen-client', 'advertise-client'].map((flag) => `--${flag}-urls=unix://${name}:2379`),
          ...['listen-peer', 'initial-advertise-peer'].map((flag) => `--${flag}-urls=unix://${name}:2380`),
          `--initial-cluster=${names.map((each) => `${each}=unix://${each}:2380`)}`,
          ...(name === leader ? [] : ['--election-timeout=10000', '--initial-election-tick-advance=false']),
        ]),
    );
    this.measured = /** @type {SteppedMember} */ (this.members[0]);
    // The leader goes first, so that a follower's step finds the leader's messages.
    if (role === 'follower') this.members.push(...this.members.splice(0, 1));
  }

  async connect() {
    while (!existsSync(this.socketPath)) await this.round(0);
    this.#connection = await this.until(this.#dialer.dial({ path: this.socketPath }), 0, 20);
  }

  /** @param {number} ms */
  async round(ms) {
    this.#dialer.turn.settle();
    for (const member of this.members) member.step(ms);
    // The client reads in one turn of its event loop, and replies in the next.
    await nextTurn();
    await nextTurn();
  }

  /** @param {number} ms */
  async pass(ms) {
    for (let left = ms; left > 0; left -= 100) await this.round(100);
  }

  /**
   * Runs rounds until a promise settles.
   *
   * @template T
   * @param {Promise<T>} promise
   * @param {number} firstMs The time that passes before the first round.
   * @param {number} laterMs The time before each round after the tenth, when the member must be waiting for a timer.
   */
  async until(promise, firstMs, laterMs = 1) {
    let isSettled = false;
    const settled = () => (isSettled = true);
    promise.then(settled, settled);
    for (let round = 0; !isSettled; round++) {
      if (round > roundsMax) throw new Error(`no answer:\n${readFileSync(this.measured.logPath, 'utf8').slice(-2000)}`);
      await this.round(round === 0 ? firstMs : round < 10 ? 0 : laterMs);
    }
    return promise;
  }

  /**
   * Opens a call. `next` resolves to the next response, and must be called before that arrives.
   *
   * @template {DescMessage} In
   * @template {DescMessage} Out
   * @param {DescMethod & { input: In, output: Out }} method
   */
  open(method) {
    const head = this.#heads.get(method) ?? new CallHead(`/${method.parent.typeName}/${method.name}`, 'member');
    this.#heads.set(method, head);
    /** @type {{ resolve(response: MessageShape<Out>): void, reject(cause: Error): void }[]} */
    const waiting = [];
    const call = this.#connection?.open(head, {
      message: (_, bytes, start, end) =>
        waiting.shift()?.resolve(fromBinary(/** @type {Out} */ (method.output), bytes.slice(start, end))),
      ended: (_, code, text) => waiting.shift()?.reject(new Error(`${method.name} ended with code ${code}: ${text}`)),
    });
    /** @type {() => Promise<MessageShape<Out>>} */
    const next = () => new Promise((resolve, reject) => waiting.push({ resolve, reject }));
    /** @param {MessageInitShape<In>} request */
    const ask = (request) => {
      const input = /** @type {In} */ (method.input);
      call?.send(toBinary(input, create(input, request)));
      if (method.methodKind === 'unary') call?.halfClose();
      return next();
    };
    return { ask, next };
  }

  /** Reads a metric of the leader. It is `NaN` if the build lacks it. */
  async metric(/** @type {string} */ name) {
    const [response] = await this.until(
      once(get({ socketPath: this.socketPath, path: '/metrics', agent: false }), 'response'),
      0,
    );
    return Number(new RegExp(`^${name} (.*)`, 'm').exec(await this.until(text(response), 0))?.[1]);
  }

  async close() {
    this.#dialer.close();
    for (const member of this.members) await member.kill();
  }
}
