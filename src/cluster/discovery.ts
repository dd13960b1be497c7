/**
 * Discovery: the members of a new cluster find each other through keys in another cluster.
 *
 *     /_etcd/registry/TOKEN/_config/size    how many members the new cluster has
 *     /_etcd/registry/TOKEN/members/ID      one of them: name=url,name=url
 *
 * Each member reads these keys, registers itself and waits until there are enough. The cluster consists of those that
 * registered first, so all members come to the same result. The keys and the errors are etcd's.
 */

import { exponentialMs } from '../base/backoff.js';
import { idToHex } from '../base/ids.js';
import { cleanPath, type Parsed, parsed, parseFailure, quote } from '../base/text/go-text.js';
import { memberIdOf } from './ids.js';
import { initialMembers } from './initial.js';

export interface RegistryKeys {
  readonly size: string;
  /** Followed by a member's id. */
  readonly members: string;
}

export function registryKeys(token: string): RegistryKeys {
  const registry = cleanPath(`/_etcd/registry/${token}`);
  return { size: `${registry}/_config/size`, members: `${registry}/members/` };
}

export interface Registrant {
  /** The last part of its key: the member's id. */
  readonly id: string;
  /** `name=url,name=url` */
  readonly urls: string;
}

export function registrantOf(name: string, peerUrls: readonly string[], token: string): Registrant {
  const urls = peerUrls.map((url) => `${name}=${url}`).sort();
  return { id: idToHex(memberIdOf(peerUrls, token, undefined)), urls: urls.join() };
}

export interface Registry {
  /** The value of the size key, or undefined if there is none. */
  readonly size: string | undefined;
  /** In the order in which they registered. */
  readonly registrants: readonly Registrant[];
}

export type Step =
  | { readonly kind: 'register' }
  /** Wait for a change, then read again. */
  | { readonly kind: 'wait'; readonly size: number; readonly found: number }
  | { readonly kind: 'joined'; readonly initialCluster: string }
  | { readonly kind: 'rejected'; readonly reason: string };

const reject = (reason: string): Step => ({ kind: 'rejected', reason: `discovery: ${reason}` });
export const clusterIsFull = 'discovery: cluster is full';

/** Decides what a member does after it has read the keys. `hasRegistered` means that it has written its own. */
export function nextStep(own: Registrant, hasRegistered: boolean, registry: Registry): Step {
  const size = parseClusterSize(registry.size);
  if (!size.ok) return reject(size.why);
  const registrants = registry.registrants.filter(isValid);
  const index = registrants.findIndex(({ id }) => id === own.id);
  if ((index < 0 ? registrants.length : index) >= size.value) return { kind: 'rejected', reason: clusterIsFull };
  const cluster = registrants.slice(0, size.value);
  const name = duplicateName([own, ...cluster.filter(({ id }) => id !== own.id)]);
  if (name !== undefined) return reject(`found duplicate name ${quote(name)}`);
  if (!hasRegistered || index < 0) return { kind: 'register' };
  // The id is derived from the URLs.
  if (cluster[index]?.urls !== own.urls) return reject('found duplicate id: another member has the same peer URLs');
  if (cluster.length < size.value) return { kind: 'wait', size: size.value, found: cluster.length };
  const initialCluster = cluster.map(({ urls }) => urls).join();
  return initialMembers(initialCluster, '').ok ? { kind: 'joined', initialCluster } : reject('invalid peer URL');
}

/**
 * Whether this member has already founded a cluster of one. etcd's v2 discovery rejects every member that returns
 * without data. We reject only a sole founder, as the others learn from its peers whether the cluster exists.
 */
export function hasFoundedAlone(own: Registrant, { size, registrants }: Registry): boolean {
  return Number(size) === 1 && registrants.find(isValid)?.id === own.id;
}

/** True if the value has the form `name=url`. Other registrations are ignored, as in etcd. */
export const isValid = ({ urls }: Registrant): boolean => urls.includes('=');

/** Reads the value of the size key. */
export function parseClusterSize(text: string | undefined): Parsed<number> {
  if (text === undefined) return parseFailure('size key not found');
  const size = /^\+?\d+$/.test(text) ? Number(text) : 0;
  return size > 0 && Number.isSafeInteger(size) ? parsed(size) : parseFailure('size key is bad');
}

function duplicateName(registrants: readonly Registrant[]): string | undefined {
  const names = registrants.map(({ urls }) => urls.slice(0, urls.indexOf('=')));
  return names.find((name, i) => names.indexOf(name) < i);
}

const retryMsMax = 256_000;

/** How long to wait after a failure before the next attempt. `failures` counts those since the last success. */
export const retryMsOf = (failures: number): number => exponentialMs(1000, failures, retryMsMax);
