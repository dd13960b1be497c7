/** Random requests of all users on all members, while root changes the rules. */
import { deepEqual } from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { utf8 } from '../../../dist/base/bytes.js';
import { KV } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { waitFor } from '../../harness/wait.js';
import { areas, rangeOf, steady, users } from './rules.js';

const callersOfEachKind = 6;
/** The user lacks a permission, or is nobody that the cluster knows. */
const rejection = /permission denied|user name is empty|authentication failed, invalid user ID or password/;

export class Traffic {
  counts = { permitted: 0, rejected: 0, unjudged: 0 };
  #problems = [];
  #isOver = false;
  #callers = [];
  #deps;

  /** `deps` is { rules, logins, random, present }. `present()` returns the members that may get requests. */
  constructor(deps) {
    this.#deps = deps;
  }

  start() {
    const { rules, random } = this.#deps;
    for (let i = 0; i < callersOfEachKind; i++) {
      this.#repeat(random.fork(), (own) => rules.whileFixed(() => this.#judge(this.#draw(own))));
      // Changes must also happen while requests are on their way. Then either outcome is right.
      this.#repeat(random.fork(), (own) => this.#send(this.#draw(own)).then(() => this.counts.unjudged++));
    }
  }

  async stop() {
    this.#isOver = true;
    await Promise.all(this.#callers);
  }

  /** Waits until so many more responses have been judged. Throws if any so far was wrong. */
  async judged(more) {
    const count = () => this.counts.permitted + this.counts.rejected;
    const goal = count() + more;
    await waitFor('responses to the users', () => count() >= goal || this.#problems.length > 0);
    deepEqual(this.#problems.slice(0, 10), []);
  }

  #repeat(random, request) {
    const run = async () => {
      for (; !this.#isOver; await turn()) await request(random);
    };
    this.#callers.push(run());
  }

  #draw(random) {
    const area = random.pick([`${steady}/`, ...areas]);
    const key = utf8(`${area}${random.below(50)}`);
    const txn = {
      success: [{ request: { case: 'requestPut', value: { key, value: key } } }],
      failure: [{ request: { case: 'requestRange', value: { key } } }],
    };
    const call = random.pick([
      { method: 'range', request: { key }, reads: true },
      { method: 'range', request: rangeOf(area), reads: true },
      { method: 'put', request: { key, value: key }, writes: true },
      { method: 'deleteRange', request: { key }, writes: true },
      { method: 'txn', request: txn, reads: true, writes: true },
    ]);
    return { ...call, area, member: random.pick(this.#deps.present()), user: random.pick(['', steady, ...users]) };
  }

  /** Resolves to the error, if any. */
  #send({ member, user, method, request }) {
    return this.#deps.logins.call(member, user, KV.method[method], request).then(
      () => undefined,
      (error) => error,
    );
  }

  async #judge(call) {
    const { member, user, method, area } = call;
    const isAllowed = this.#deps.rules.allow(user, area, call);
    const error = await this.#send(call);
    const isRight = isAllowed ? error === undefined : rejection.test(error?.message ?? '');
    if (isRight) return void this.counts[isAllowed ? 'permitted' : 'rejected']++;
    const expected = isAllowed ? 'permitted' : 'rejected';
    this.#problems.push(`${method} of ${area} as "${user}" at ${member} should be ${expected}: ${error ?? 'no error'}`);
  }
}
