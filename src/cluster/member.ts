/**
 * A member of the cluster and its JSON form, which is used in the `members` bucket, in the contexts of membership
 * changes and on `/members`.
 */
import { type Bytes, text, utf8 } from '../base/bytes.js';
import { check } from '../base/check.js';
import type { MemberId } from '../base/ids.js';
import { type JsonOut, jsonText, parseJson } from '../base/text/json.js';

export type Member = {
  readonly id: MemberId;
  readonly peerUrls: readonly string[];
  /** A learner receives the log but has no vote. */
  readonly isLearner: boolean;
  /** Empty until the member has started and published its attributes. */
  readonly name: string;
  readonly clientUrls: readonly string[];
};

/** The details of a membership change; `isPromote` turns a learner into a voter. */
export type ChangeContext = { readonly member: Member; readonly isPromote: boolean };

/** Returns the member's JSON form. Keys are in etcd's order, and empty values are omitted. */
export function memberJson(member: Member): { readonly [key: string]: JsonOut } {
  return {
    id: member.id,
    peerURLs: member.peerUrls,
    isLearner: member.isLearner || undefined,
    name: member.name || undefined,
    clientURLs: member.clientUrls.length > 0 ? member.clientUrls : undefined,
  };
}

export function encodeMember(member: Member): Bytes {
  return utf8(jsonText(memberJson(member)));
}

export function encodeContext({ member, isPromote }: ChangeContext): Bytes {
  return utf8(jsonText({ ...memberJson(member), isPromote: isPromote || undefined }));
}

type JsonObject = Readonly<Record<string, unknown>>;
const isObject = (value: unknown): value is JsonObject => typeof value === 'object' && value !== null;

/** The strings of a JSON list. Anything else in it counts as an empty string. */
export const stringsOfJson = (value: unknown): readonly string[] =>
  Array.isArray(value) ? value.map((each) => (typeof each === 'string' ? each : '')) : [];

const idMax = 2n ** 64n - 1n;

function memberOf(value: unknown): Member | undefined {
  if (!isObject(value)) return undefined;
  const { id } = value;
  if (typeof id !== 'string' && typeof id !== 'number') return undefined;
  if (!/^\d{1,20}$/.test(String(id)) || BigInt(id) > idMax) return undefined;
  return {
    id: BigInt(id) as MemberId,
    peerUrls: stringsOfJson(value.peerURLs),
    isLearner: value.isLearner === true,
    name: typeof value.name === 'string' ? value.name : '',
    clientUrls: stringsOfJson(value.clientURLs),
  };
}

/** Parses a response from `/members`. Returns undefined if it is not a list of members. */
export function membersOfJson(value: unknown): readonly Member[] | undefined {
  if (!Array.isArray(value)) return undefined;
  const members = value.map(memberOf);
  return members.every((member) => member !== undefined) ? members : undefined;
}

/** Decodes a context that etcd or this file has written. Anything else is corruption. */
export function decodeContext(bytes: Bytes): ChangeContext {
  const value = parseJson(text(bytes));
  const member = memberOf(value);
  check(member !== undefined && isObject(value), `a member is a JSON object with an id: ${text(bytes)}`);
  return { member, isPromote: value.isPromote === true };
}

export function decodeMember(bytes: Bytes): Member {
  return decodeContext(bytes).member;
}

/**
 * True if none of the advertised peer URLs is registered for the member. Ignores the default URL, because the flag
 * matters only at the first start and may have been removed since.
 */
export function hasStalePeerUrls({ peerUrls }: Member, advertised: readonly string[]): boolean {
  const explicit = advertised.filter((url) => url !== 'http://localhost:2380' && !url.endsWith(':0'));
  return explicit.length > 0 && !advertised.some((url) => peerUrls.includes(url));
}
