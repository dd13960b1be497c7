/**
 * The value of `worker/ITEM`: the worker's host, the time of the claim, and a random ID by which the worker recognizes
 * its own claim. It is plain text, because the dashboard shows it. A worker of 0.9.0 stores only the ID.
 */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';

export const newClaimant = (): string => `${hostname()} ${new Date(Date.now()).toISOString()} ${randomUUID()}`;

export function parseClaimant(text: string): { readonly host: string; readonly startedAt: Date } | undefined {
  const [, host, time = ''] = /^(.*) (\S+) \S+$/s.exec(text) ?? [];
  const startedAt = new Date(time);
  return host === undefined || Number.isNaN(startedAt.getTime()) ? undefined : { host, startedAt };
}
