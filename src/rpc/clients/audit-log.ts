/**
 * Writes a JSON line for each write, administrative call and failed login that this member serves, when the call ends.
 * `docs/how-to/usage.md` describes the fields.
 *
 * Rule: a line has only the fields that are named here, so it holds no values, passwords or tokens.
 */
import { base64Encode } from '@bufbuild/protobuf/wire';
import { localLoginPath } from '../../auth/local-logins.js';
import { type Bytes, text } from '../../base/bytes.js';
import { idToHex, idToPaddedHex } from '../../base/ids.js';
import { needsNoEscapes } from '../../base/text/json.js';
import { visibleJson } from '../../base/text/visible-text.js';
import { type Call, type CallObserver, type GrpcCode, grpcCode } from '../../wire/grpc/service.js';
import { DeleteRangeRequest, PutRequest } from '../../wire/messages/kv-requests.js';
import { type RequestOp, TxnRequest } from '../../wire/messages/txn-request.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { Reader } from '../../wire/proto/reader.js';

/** Writes one audit line from comma-separated JSON fields, and adds a timestamp. It must not block. */
export type AuditSink = (jsonFields: string) => void;

/** Maps a protobuf field number to its JSON name, or to the `Fields` of a nested message. */
type Fields = { readonly [number: number]: string | Fields };

/** IDs are spelled as `quoratectl` prints them, so that a search for one finds it. */
const idFormats: Readonly<Record<string, (id: bigint) => string>> = { lease: idToPaddedHex, member: idToHex };
const [user, role, member, leader] = [{ 1: 'user' }, { 1: 'role' }, { 1: 'member' }, { 1: { 2: 'key' } }];

const methodsOf = (service: string, methods: Readonly<Record<string, Fields>>) =>
  Object.entries(methods).map(([name, fields]) => [`/${service}/${name}`, { name, fields }] as const);

const audited = new Map([
  ...methodsOf('etcdserverpb.KV', { Put: {}, DeleteRange: {}, Txn: {}, Compact: { 1: 'compactTo' } }),
  ...methodsOf('etcdserverpb.Lease', { LeaseGrant: { 1: 'ttl' }, LeaseRevoke: { 1: 'lease' } }),
  ...methodsOf('etcdserverpb.Cluster', {
    MemberAdd: {},
    MemberRemove: member,
    MemberUpdate: member,
    MemberPromote: member,
  }),
  ...methodsOf('etcdserverpb.Maintenance', {
    Alarm: { 1: 'action', 2: 'member', 3: 'alarm' },
    Defragment: {},
    Snapshot: {},
    MoveLeader: member,
    Downgrade: { 1: 'action', 2: 'version' },
  }),
  ...methodsOf('etcdserverpb.Auth', {
    AuthEnable: {},
    AuthDisable: {},
    Authenticate: user,
    UserAdd: user,
    UserDelete: user,
    UserChangePassword: user,
    UserGrantRole: { ...user, 2: 'role' },
    UserRevokeRole: { ...user, 2: 'role' },
    RoleAdd: role,
    RoleDelete: role,
    RoleGrantPermission: { ...role, 2: { 1: 'access', 2: 'key', 3: 'end' } },
    RoleRevokePermission: { ...role, 2: 'key', 3: 'end' },
  }),
  ...methodsOf('v3lockpb.Lock', { Lock: { 1: 'name', 2: 'lease' }, Unlock: { 1: 'key' } }),
  ...methodsOf('v3electionpb.Election', { Campaign: { 1: 'name', 2: 'lease' }, Proclaim: leader, Resign: leader }),
  [localLoginPath, { name: 'Authenticate', fields: user }],
]);
const responseFields: Readonly<Record<string, Fields>> = {
  DeleteRange: { 2: 'deleted' },
  LeaseGrant: { 2: 'lease' },
  MemberAdd: { 2: member },
};

const textBytesMax = 1024;
/** Caps the key list, so one client cannot flood the log. Rejected requests, which anyone can send, get less. */
const keysLengthMax = 256 << 10;
const rejectedKeysLengthMax = 4096;
const rejections: readonly GrpcCode[] = [grpcCode.invalidArgument, grpcCode.permissionDenied, grpcCode.unauthenticated];
const reader = new Reader();
const [put, deletion] = [new PutRequest(), new DeleteRangeRequest()];

export class AuditLog {
  readonly #sink: AuditSink;
  /** The prefix of the last line. Most lines come from the same connection as the one before. */
  #last = { client: '', address: '', text: '' };

  constructor(sink: AuditSink) {
    this.#sink = sink;
  }

  /** Writes one line. `details` holds extra JSON fields, each with a leading comma. */
  write(client: string, address: string, method: string, details: string): void {
    if (client !== this.#last.client || address !== this.#last.address)
      this.#last = { client, address, text: `"client":${quoted(client)},"address":${quoted(address)},"method":"` };
    this.#sink(`${this.#last.text}${method}"${details}`);
  }

  /** If the request in `bytes[start, end)` is audited, records its fields and observes the call until it ends. */
  observe(call: Call, bytes: Bytes, start: number, end: number): void {
    const method = audited.get(call.path);
    if (method === undefined) return;
    const entry = new AuditEntry(this, call, method.name);
    const request = kvRequestOf(method.name);
    if (request === undefined) {
      reader.open(bytes, start, end);
      entry.details = readFields(method.fields);
      // Skip Alarm requests that only list the alarms.
      if (method.name === 'Alarm' && !/"action":[1-9]/.test(entry.details)) return;
    } else {
      if (request.decode(bytes, start, end) !== decodeFailure.none) return;
      entry.keys = request.kind === 'txn' ? formatWrites(request.success) : formatWrite(request);
      entry.keysOnFailure = request.kind === 'txn' ? formatWrites(request.failure) : '';
      if (entry.keys === '' && entry.keysOnFailure === '') return;
    }
    call.observer = entry;
  }
}

function kvRequestOf(method: string) {
  if (method === 'Put') return put;
  if (method === 'DeleteRange') return deletion;
  return method === 'Txn' ? new TxnRequest() : undefined;
}

class AuditEntry implements CallObserver {
  details = '';
  keys = '';
  keysOnFailure = '';
  #revision = 0;
  #hasSucceeded = false;

  constructor(
    readonly log: AuditLog,
    readonly call: Call,
    readonly method: string,
  ) {}

  replied(message: Bytes, start: number, end: number): void {
    reader.open(message, start, end);
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === 0x0a) this.#readHeader();
      else if (tag === 0x10) this.#hasSucceeded = reader.bool();
      else reader.skip(tag);
    }
    const fields = responseFields[this.method];
    if (fields === undefined) return;
    reader.open(message, start, end);
    this.details += readFields(fields);
  }

  #readHeader(): void {
    const outer = reader.enter();
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === 0x18) this.#revision = reader.int64();
      else reader.skip(tag);
    }
    reader.leave(outer);
  }

  ended(code: GrpcCode, error: string): void {
    const { call, method } = this;
    const isOk = code === grpcCode.ok || this.#revision > 0;
    if (method === 'Authenticate' && (isOk || code === grpcCode.failedPrecondition)) return;
    if (rejections.includes(code) && this.keys.length + this.keysOnFailure.length > rejectedKeysLengthMax)
      this.keys = this.keysOnFailure = '';
    const revision = this.#revision > 0 ? `,"revision":${this.#revision}` : '';
    const result = isOk ? '"ok"' : quoted(error || 'canceled');
    this.log.write(
      call.usage?.name ?? '',
      call.peer,
      method,
      `${this.#keysText(isOk)}${this.details},"result":${result}${revision}`,
    );
  }

  /** Formats the written keys. A failed transaction lists both branches, because either one may have run. */
  #keysText(isOk: boolean): string {
    const { method, keys, keysOnFailure } = this;
    if (method !== 'Txn') return keys && `,"keys":[${keys}]`;
    if (!isOk) return `,"keys":[${[keys, keysOnFailure].filter(Boolean).join()}]`;
    return `,"keys":[${this.#hasSucceeded ? keys : keysOnFailure}],"succeeded":${this.#hasSucceeded}`;
  }
}

/** Formats the writes of `branch` and of all nested branches. Iterative, because nesting can be thousands deep. */
function formatWrites(branch: readonly RequestOp[]): string {
  const ops = [...branch];
  const writes: string[] = [];
  let length = 0;
  for (const [i, op] of ops.entries()) {
    if (length > keysLengthMax) return `${writes.join()},{"omitted":${ops.length - i}}`;
    if (op.kind === 'txn') for (const inner of [...op.success, ...op.failure]) ops.push(inner);
    else if (op.kind === 'put' || op.kind === 'deleteRange') {
      const write = formatWrite(op, i >= branch.length);
      length += write.length;
      writes.push(write);
    }
  }
  return writes.join();
}

function formatWrite(op: PutRequest | DeleteRangeRequest, isNested = false): string {
  const end = op.kind === 'deleteRange' && op.rangeEnd.length > 0 ? jsonTextField('end', op.rangeEnd) : '';
  return `{"op":"${op.kind === 'put' ? 'put' : 'delete'}"${jsonTextField('key', op.key)}${end}${isNested ? ',"nested":true' : ''}}`;
}

/** Decodes `fields` from `reader` into JSON fields. As in protobuf, the last occurrence of a field wins. */
function readFields(fields: Fields, jsonFields = new Map<string, string>()): string {
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    const field = fields[tag >>> 3];
    const [isNumber, isText] = [(tag & 7) === 0, (tag & 7) === 2];
    if (typeof field === 'object' && isText) {
      const outer = reader.enter();
      readFields(field, jsonFields);
      reader.leave(outer);
    } else if (typeof field !== 'string') reader.skip(tag);
    else if (isText && textFields.includes(field)) jsonFields.set(field, jsonTextField(field, reader.view()));
    else if (!isNumber || textFields.includes(field)) reader.skip(tag);
    else if (idFormats[field]) jsonFields.set(field, `,"${field}":"${idFormats[field](reader.unsignedBigint())}"`);
    else jsonFields.set(field, `,"${field}":${reader.signedBigint()}`);
  }
  return [...jsonFields.values()].join('');
}

const textFields = ['user', 'role', 'name', 'key', 'end', 'version'];

/** Formats `bytes` as a JSON string field. Adds a Base64 field if they are not valid UTF-8. */
export function jsonTextField(name: string, bytes: Bytes): string {
  const isTruncated = bytes.length > textBytesMax;
  const prefix = isTruncated ? bytes.subarray(0, textBytesMax) : bytes;
  const decoded = text(prefix);
  const exact = decoded.includes('\ufffd') ? `,"${name}Base64":"${base64Encode(prefix)}"` : '';
  return `,"${name}":${quoted(decoded)}${exact}${isTruncated ? `,"${name}Length":${bytes.length}` : ''}`;
}

const quoted = (value: string): string => (needsNoEscapes(value) ? `"${value}"` : visibleJson(JSON.stringify(value)));
