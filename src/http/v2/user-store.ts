/**
 * Users and roles as files of the v2 store, in a directory that clients cannot name. Reads are local; writes go through
 * the log.
 */
import { utf8 } from '../../base/bytes.js';
import { jsonText } from '../../base/json.js';
import { privateRoot } from '../../v2/node.js';
import { type Answer, isFault } from '../../v2/store.js';
import { enabledPath, isAuthEnabled, type Role, rootName, rootRole, type User, withRootRole } from '../../v2/users.js';
import { plainV2Request, type V2Request } from '../../wire/messages/v2-request.js';
import type { V2Parts } from './parts.js';
import type { Writes } from './writes.js';

const usersPath = `${privateRoot}/users`;
const rolesPath = `${privateRoot}/roles`;

type Done = (answer: Answer) => void;

export class UserStore {
  readonly #parts: V2Parts;
  readonly #writes: Writes;

  constructor(parts: V2Parts, writes: Writes) {
    this.#parts = parts;
    this.#writes = writes;
  }

  get isEnabled(): boolean {
    return isAuthEnabled(this.#parts.v2);
  }

  user(name: string): User | undefined {
    const json = this.#parts.v2.valueOf(`${usersPath}/${name}`);
    return json === undefined ? undefined : withRootRole(JSON.parse(json) as User);
  }

  role(name: string): Role | undefined {
    if (name === rootName) return rootRole;
    const json = this.#parts.v2.valueOf(`${rolesPath}/${name}`);
    return json === undefined ? undefined : (JSON.parse(json) as Role);
  }

  get users(): readonly string[] {
    return [...this.#parts.v2.namesIn(usersPath)].sort();
  }

  get roles(): readonly string[] {
    return [rootName, ...this.#parts.v2.namesIn(rolesPath)].sort();
  }

  /** `isNew`: it must not exist yet. Otherwise, it must still be as it is now, or the answer `isOutdated`. */
  putUser({ user, password, roles }: User, isNew: boolean, done: Done): void {
    this.#put(`${usersPath}/${user}`, jsonText({ user, password, roles }), isNew, done);
  }

  putRole({ role, permissions }: Role, isNew: boolean, done: Done): void {
    this.#put(`${rolesPath}/${role}`, jsonText({ role, permissions }), isNew, done);
  }

  enable(isEnabled: boolean, done: Done): void {
    this.#prepared(() => this.#write({ path: enabledPath, value: utf8(String(isEnabled)), prevExist: true }, done));
  }

  deleteUser(name: string, done: Done): void {
    this.#prepared(() => this.#write({ method: 'DELETE', path: `${usersPath}/${name}` }, done));
  }

  deleteRole(name: string, done: Done): void {
    this.#prepared(() => this.#write({ method: 'DELETE', path: `${rolesPath}/${name}` }, done));
  }

  #put(path: string, value: string, isNew: boolean, done: Done): void {
    const prevIndex = isNew ? 0n : BigInt(this.#parts.v2.modifiedOf(path));
    this.#prepared(() => this.#write({ path, value: utf8(value), prevExist: !isNew, prevIndex }, done));
  }

  /** Creates the directories before the first write. */
  #prepared(then: () => void): void {
    if (this.#parts.v2.valueOf(enabledPath) !== undefined) return then();
    const steps = [
      ...[privateRoot, usersPath, rolesPath].map((path) => ({ path, isDirectory: true, prevExist: false })),
      { path: enabledPath, value: utf8('false'), prevExist: false },
    ];
    const next = (): void => {
      const step = steps.shift();
      if (step === undefined) then();
      // What exists already was created by another member. If a step fails for another reason, so does the request.
      else this.#write(step, next);
    };
    next();
  }

  #write(request: Partial<V2Request>, done: Done): void {
    const { guard, wallMs } = this.#parts;
    const time = BigInt(wallMs()) * 1_000_000n;
    const whole = { ...plainV2Request, ...request, time };
    this.#writes.add({ caller: guard.self, request: whole, answered: done, gone: () => false });
  }
}

export const isMissing = (answer: Answer): boolean => isFault(answer) && answer.error === 'keyNotFound';
export const isThere = (answer: Answer): boolean => isFault(answer) && answer.error === 'keyExists';
export const isOutdated = (answer: Answer): boolean => isFault(answer) && answer.error === 'compareFailed';
