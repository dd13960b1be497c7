/**
 * What the members should know: who has which role, and what it permits. A response is judged only while the rules do
 * not change, so it has exactly one right outcome.
 */
import { utf8 } from '../../../dist/base/bytes.js';
import { Permission_Type } from '../../../dist/gen/authpb/auth_pb.js';

const { READ, WRITE, READWRITE } = Permission_Type;

/** This user may always read and write the keys below its name, and no others. */
export const steady = 'steady';
export const users = ['ann', 'bob', 'cid', 'dan'];
export const areas = ['a/', 'b/', 'c/'];
const roles = ['r1', 'r2', 'r3'];

export const rangeOf = (area) => ({ key: utf8(area), rangeEnd: utf8(area.replace(/\/$/, '0')) });

/** A change has the name of a method of `Auth`, the request that root sends, and its effect on the rules. */
const change = (method, request, apply = () => {}) => ({ method, request, apply });

export class Rules {
  isEnabled = false;
  passwords = new Map();
  /** By user. */
  #roles = new Map();
  /** By role and area. */
  #permissions = new Map([steady, ...roles].map((role) => [role, new Map()]));
  #random;
  #judging = new Set();
  /** Set while the rules may change. */
  #changing;

  constructor(random) {
    this.#random = random;
  }

  allow(user, area, { reads, writes }) {
    if (!this.isEnabled) return true;
    const held = [...(this.#roles.get(user) ?? [])].map((role) => this.#permissions.get(role).get(area));
    const has = (type) => held.includes(type) || held.includes(READWRITE);
    return (!reads || has(READ)) && (!writes || has(WRITE));
  }

  /** Any number of these run at once, but none during `withoutJudges`. */
  async whileFixed(judge) {
    while (this.#changing !== undefined) await this.#changing;
    const judging = judge();
    this.#judging.add(judging);
    await judging.finally(() => this.#judging.delete(judging));
  }

  async withoutJudges(step) {
    const { promise, resolve } = Promise.withResolvers();
    this.#changing = promise;
    try {
      await Promise.allSettled(this.#judging);
      await step();
    } finally {
      this.#changing = undefined;
      resolve();
    }
  }

  firstChanges() {
    return [
      this.#addUser('root'),
      this.#grantRole('root', 'root'),
      this.#addUser(steady),
      ...[steady, ...roles].map((name) => change('roleAdd', { name })),
      this.#grantPermission(steady, `${steady}/`, READWRITE),
      this.#grantRole(steady, steady),
      this.enable(),
    ];
  }

  enable() {
    return change('authEnable', {}, () => (this.isEnabled = true));
  }

  disable() {
    return change('authDisable', {}, () => (this.isEnabled = false));
  }

  /** Returns a random change that should succeed. */
  nextChange() {
    if (!this.isEnabled) return this.enable();
    const random = this.#random;
    const [name, role, area] = [random.pick(users), random.pick(roles), random.pick(areas)];
    const [held, permissions] = [this.#roles.get(name), this.#permissions.get(role)];
    const n = random.below(20);
    if (held === undefined) return this.#addUser(name);
    if (n === 0) return this.disable();
    if (n === 1) return change('userDelete', { name }, () => this.#roles.delete(name));
    if (n === 2) return this.#withNewPassword('userChangePassword', name);
    if (n < 11 && held.has(role)) return change('userRevokeRole', { name, role }, () => held.delete(role));
    if (n < 11) return this.#grantRole(name, role);
    if (n < 15 && permissions.has(area))
      return change('roleRevokePermission', { role, ...rangeOf(area) }, () => permissions.delete(area));
    return this.#grantPermission(role, area, random.pick([READ, WRITE, READWRITE]));
  }

  #addUser(name) {
    return this.#withNewPassword('userAdd', name, () => this.#roles.set(name, new Set()));
  }

  #withNewPassword(method, name, apply) {
    const password = `${name}-${this.#random.below(1000)}`;
    return change(method, { name, password }, () => {
      this.passwords.set(name, password);
      apply?.();
    });
  }

  #grantRole(user, role) {
    return change('userGrantRole', { user, role }, () => this.#roles.get(user).add(role));
  }

  #grantPermission(name, area, permType) {
    const request = { name, perm: { ...rangeOf(area), permType } };
    return change('roleGrantPermission', request, () => this.#permissions.get(name).set(area, permType));
  }
}
