/** Reads the parameters of a request to `/v2/keys`. Checks run in etcd's order, to return the same error. */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { parseBoolean } from '../../base/text/go-text.js';
import type { V2Error, V2ErrorName } from '../../v2/errors.js';
import type { Form } from './form.js';

export interface KeyRequest {
  /** Without `/v2/keys`. Empty for the root. */
  readonly path: string;
  readonly prevIndex: bigint;
  readonly waitIndex: bigint;
  readonly recursive: boolean;
  readonly sorted: boolean;
  readonly wait: boolean;
  readonly dir: boolean;
  readonly quorum: boolean;
  readonly stream: boolean;
  readonly prevValue: string;
  readonly noValueOnSuccess: boolean;
  readonly ttlSeconds: bigint | undefined;
  readonly prevExist: boolean | undefined;
  readonly refresh: boolean;
  readonly value: Bytes;
}

/** Thrown for an invalid parameter, which saves a check after each one. `readKeyRequest` catches it. */
class InvalidParam {
  constructor(
    readonly error: V2ErrorName,
    readonly cause: string,
  ) {}
}

export const requestError = (error: V2ErrorName, cause: string): V2Error => ({ error, cause, index: 0 });

export function readKeyRequest(method: string, path: string, form: Form): KeyRequest | V2Error {
  try {
    return read(method, path, form);
  } catch (cause) {
    if (cause instanceof InvalidParam) return requestError(cause.error, cause.cause);
    throw cause;
  }
}

function read(method: string, path: string, form: Form): KeyRequest {
  const prevIndex = number(form, 'prevIndex', 'indexNotANumber') ?? 0n;
  const waitIndex = number(form, 'waitIndex', 'indexNotANumber') ?? 0n;
  const flag = (name: string) => boolean(form, name, '"') ?? false;
  const recursive = flag('recursive');
  const sorted = flag('sorted');
  const wait = flag('wait');
  const dir = flag('dir');
  const quorum = flag('quorum');
  const stream = flag('stream');
  if (wait && method !== 'GET') throw new InvalidParam('invalidField', '"wait" can only be used with GET requests');
  const prevValue = form.get('prevValue') ?? '';
  if (form.get('prevValue') === '') throw new InvalidParam('prevValueRequired', '"prevValue" cannot be empty');
  const noValueOnSuccess = flag('noValueOnSuccess');
  const ttlSeconds = form.get('ttl') ? number(form, 'ttl', 'ttlNotANumber') : undefined;
  const prevExist = boolean(form, 'prevExist');
  const refresh = boolean(form, 'refresh') ?? false;
  const value = form.value ?? noBytes;
  if (refresh && value.length > 0) throw new InvalidParam('valueOnRefresh', 'A value was provided on a refresh');
  if (refresh && ttlSeconds === undefined) throw new InvalidParam('ttlRequiredOnRefresh', 'No TTL value set');
  return {
    path,
    prevIndex,
    waitIndex,
    recursive,
    sorted,
    wait,
    dir,
    quorum,
    stream,
    prevValue,
    noValueOnSuccess,
    ttlSeconds,
    prevExist,
    refresh,
    value,
  };
}

const uint64Max = 2n ** 64n - 1n;

function number(form: Form, name: string, error: V2ErrorName): bigint | undefined {
  const raw = form.get(name);
  if (raw === undefined) return undefined;
  const value = /^\d+$/.test(raw) ? BigInt(raw) : -1n;
  if (value < 0n || value > uint64Max) throw new InvalidParam(error, `invalid value for "${name}"`);
  return value;
}

/** Parses a boolean parameter. `quote` surrounds the name in the error, because etcd quotes only some names. */
function boolean(form: Form, name: string, quote = ''): boolean | undefined {
  const raw = form.get(name);
  if (raw === undefined) return undefined;
  const value = parseBoolean(raw);
  if (value === undefined) throw new InvalidParam('invalidField', `invalid value for ${quote}${name}${quote}`);
  return value;
}
