/** Keys and directories, at `/v2/keys`. */
import { quote } from '../../../base/text/go-text.js';
import type { JsonOut } from '../../../base/text/json.js';
import { badArguments } from '../failure.js';
import type { Session } from '../session.js';
import type { SendOptions } from './cluster.js';
import type { ApiRequest, Reply } from './exchange.js';
import { parseKeyReply } from './responses.js';
import { cleanPath, encodeParameters, escapePath, type Parameters } from './url-text.js';

export interface KeyNode {
  readonly key: string;
  readonly dir: boolean;
  readonly value: string;
  readonly nodes: readonly KeyNode[] | null;
  readonly createdIndex: bigint;
  readonly modifiedIndex: bigint;
  readonly expiration: string | undefined;
  readonly ttl: bigint;
}

export interface KeyEvent {
  readonly action: string;
  readonly node: KeyNode;
  readonly prevNode: KeyNode | null;
  /** The store's index at the time of the response. */
  readonly index: string;
}

function pathOf(key: string): string {
  const path = cleanPath(`/v2/keys/${key.replace(/^\//, '')}`);
  // Otherwise, `rm ../members/ID` would remove a member.
  if (!/^\/v2\/keys(\/|$)/.test(path)) throw badArguments(`the key ${quote(key)} lies above the root directory`);
  return escapePath(path);
}

export function getKey(
  session: Session,
  key: string,
  flags: { readonly isSorted: boolean; readonly isRecursive: boolean; readonly needsQuorum: boolean },
): Promise<KeyEvent> {
  const parameters = {
    quorum: String(flags.needsQuorum),
    recursive: String(flags.isRecursive),
    sorted: String(flags.isSorted),
  };
  return send(session, 'GET', key, { parameters });
}

/** Sets a key. `parameters` holds the conditions, and `form` holds the value and TTL. */
export function setKey(session: Session, key: string, parameters: Parameters, form: Parameters): Promise<KeyEvent> {
  // A create is not retried, because the retry could fail on the key that the first attempt created.
  return send(session, 'PUT', key, { parameters, form, noRetry: parameters.prevExist === 'false' });
}

/** Creates a key in `directory`, named after the store's next index. */
export const createInOrder = (session: Session, directory: string, form: Parameters): Promise<KeyEvent> =>
  send(session, 'POST', directory, { form });

/** Deletes a key. It is not retried, because the first attempt may already have deleted it. */
export const deleteKey = (session: Session, key: string, parameters: Parameters): Promise<KeyEvent> =>
  send(session, 'DELETE', key, { parameters, noRetry: true });

/** Yields the changes of a key after an index, or from now on if the index is 0. */
export async function* watchKey(
  session: Session,
  key: string,
  flags: { readonly afterIndex: number; readonly isRecursive: boolean },
): AsyncGenerator<KeyEvent, void, undefined> {
  const cluster = await session.cluster();
  let next = flags.afterIndex === 0 ? 0n : BigInt.asUintN(64, BigInt(flags.afterIndex)) + 1n;
  for (;;) {
    const parameters = { recursive: String(flags.isRecursive), wait: 'true', waitIndex: String(next) };
    const path = `${pathOf(key)}?${encodeParameters(parameters)}`;
    const reply = await cluster.send({ method: 'GET', path }, { isLongPoll: true });
    // The long poll ended without an event.
    if (reply.status === 200 && reply.body === '') continue;
    const event = eventOf(reply);
    next = event.node.modifiedIndex + 1n;
    yield event;
  }
}

interface KeyRequest extends Pick<SendOptions, 'noRetry'> {
  readonly parameters?: Parameters;
  readonly form?: Parameters;
}

async function send(
  session: Session,
  method: ApiRequest['method'],
  key: string,
  { parameters = {}, form, noRetry }: KeyRequest,
) {
  const query = encodeParameters(parameters);
  const apiRequest: ApiRequest = {
    method,
    path: `${pathOf(key)}${query === '' ? '' : `?${query}`}`,
    ...(form !== undefined && { body: encodeParameters(form), type: 'application/x-www-form-urlencoded' }),
  };
  return eventOf(await session.send(apiRequest, noRetry === undefined ? {} : { noRetry }));
}

/** Large integers are parsed as strings to preserve their precision. */
type WireNumber = number | string;

interface WireNode {
  readonly key?: string;
  readonly dir?: boolean;
  readonly value?: string;
  readonly nodes?: readonly WireNode[];
  readonly createdIndex?: WireNumber;
  readonly modifiedIndex?: WireNumber;
  readonly expiration?: string;
  readonly ttl?: WireNumber;
}

interface WireEvent {
  readonly action?: string;
  readonly node?: WireNode;
  readonly prevNode?: WireNode;
}

function eventOf(reply: Reply): KeyEvent {
  const { action = '', node = {}, prevNode } = parseKeyReply(reply) as WireEvent;
  return { action, node: nodeOf(node), prevNode: prevNode ? nodeOf(prevNode) : null, index: reply.index };
}

const nodeOf = (node: WireNode): KeyNode => ({
  key: node.key ?? '',
  dir: node.dir ?? false,
  value: node.value ?? '',
  nodes: node.nodes?.map(nodeOf) ?? null,
  createdIndex: BigInt(node.createdIndex ?? 0),
  modifiedIndex: BigInt(node.modifiedIndex ?? 0),
  expiration: node.expiration,
  ttl: BigInt(node.ttl ?? 0),
});

export const eventJson = ({ action, node, prevNode }: KeyEvent): JsonOut => ({
  action,
  node: nodeJson(node),
  prevNode: prevNode === null ? null : nodeJson(prevNode),
});

const nodeJson = ({ key, dir, value, nodes, createdIndex, modifiedIndex, expiration, ttl }: KeyNode): JsonOut => ({
  key,
  dir: dir || undefined,
  value,
  nodes: nodes === null ? null : nodes.map(nodeJson),
  createdIndex,
  modifiedIndex,
  expiration,
  ttl: ttl || undefined,
});
