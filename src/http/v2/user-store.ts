/**
 * Users and roles as files of the v2 store, in a directory that clients cannot name. Reads are local; writes go through
 * the log.
 */
import { utf8 } from '../../base/bytes.js';
import { jsonText } from '../../base/text/json.js';
import { privateRoot } from '../../v2/node.js';
import { isV2Error, type V2Result } from '../../v2/store.js';
import {
  enabledPath,
  isAuthEnabled,
  type Role,
  rootName,
  rootRole,
  storedUser,
  type User,
  usersPath,
} from '../../v2/users.js';
import { defaultV2Request, type V2Request } from '../../wire/messages/v2-request.js';
import type { Exchange } from '../exchange.js';
import type { V2Deps } from './deps.js';
import type { WriteProposer } from './writes.js';

const rolesPath = `${privateRoot}/roles`;

type Done = (result: V2Result) => void;

export class UserStore {
  readonly #deps: V2Deps;
  readonly #writes: WriteProposer;

  constructor(deps: V2Deps, writes: WriteProposer) {
    this.#deps = deps;
    this.#writes = writes;
  }

  get isEnabled(): boolean {
    return isAuthEnabled(this.#deps.v2);
  }

  user(name: string): User | undefined {
    return storedUser(this.#deps.v2, name);
  }

  role(name: string): Role | undefined {
    if (name === rootName) return rootRole;
    const json = this.#deps.v2.valueOf(`${rolesPath}/${name}`);
    return json === undefined ? undefined : (JSON.parse(json) as Role);
  }

  get users(): readonly string[] {
    return [...this.#deps.v2.namesIn(usersPath)].sort();
  }

  get roles(): readonly string[] {
    return [rootName, ...this.#deps.v2.namesIn(rolesPath)].sort();
  }

  /** With `isNew`, the user must not exist. Otherwise the write fails with a conflict if the user changes meanwhile. */
  putUser({ user, password, roles }: User, isNew: boolean, exchange: Exchange, done: Done): void {
    this.#put(`${usersPath}/${user}`, jsonText({ user, password, roles }), isNew, exchange, done);
  }

  putRole({ role, permissions }: Role, isNew: boolean, exchange: Exchange, done: Done): void {
    this.#put(`${rolesPath}/${role}`, jsonText({ role, permissions }), isNew, exchange, done);
  }

  enable(isEnabled: boolean, exchange: Exchange, done: Done): void {
    this.#initAndWrite({ path: enabledPath, value: utf8(String(isEnabled)), prevExist: true }, exchange, done);
  }

  deleteUser(name: string, exchange: Exchange, done: Done): void {
    this.#initAndWrite({ method: 'DELETE', path: `${usersPath}/${name}` }, exchange, done);
  }

  deleteRole(name: string, exchange: Exchange, done: Done): void {
    this.#initAndWrite({ method: 'DELETE', path: `${rolesPath}/${name}` }, exchange, done);
  }

  #put(path: string, value: string, isNew: boolean, exchange: Exchange, done: Done): void {
    const prevIndex = isNew ? 0n : BigInt(this.#deps.v2.modifiedIndexOf(path));
    this.#initAndWrite({ path, value: utf8(value), prevExist: !isNew, prevIndex }, exchange, done);
  }

  /** Creates the directories before the first write. */
  #initAndWrite(request: Partial<V2Request>, exchange: Exchange, done: Done): void {
    if (this.#deps.v2.valueOf(enabledPath) !== undefined) return this.#write(request, exchange, done);
    const steps = [
      ...[privateRoot, usersPath, rolesPath].map((path) => ({ path, isDirectory: true, prevExist: false })),
      { path: enabledPath, value: utf8('false'), prevExist: false },
    ];
    const next = (): void => {
      const step = steps.shift();
      if (step === undefined) this.#write(request, exchange, done);
      // Errors are ignored: either another member has created the node, or the request itself will fail too.
      else this.#write(step, exchange, next);
    };
    next();
  }

  #write(request: Partial<V2Request>, exchange: Exchange, done: Done): void {
    const { guard, wallMs } = this.#deps;
    const time = BigInt(wallMs()) * 1_000_000n;
    exchange.caller = guard.internalCaller;
    this.#writes.add({ context: exchange, request: { ...defaultV2Request, ...request, time }, settled: done });
  }
}

export const isMissing = (result: V2Result): boolean => isV2Error(result) && result.error === 'keyNotFound';
export const isDuplicate = (result: V2Result): boolean => isV2Error(result) && result.error === 'keyExists';
export const isConflict = (result: V2Result): boolean => isV2Error(result) && result.error === 'compareFailed';
