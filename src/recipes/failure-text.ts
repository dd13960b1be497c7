/** Describes what a handler has thrown, for a record that outlives the process. */
import { inspect } from 'node:util';

/** The most errors of one chain that are described. */
const errorsMax = 8;

/**
 * Returns the message of an error, followed by those of its causes: `fetch failed: connect ECONNREFUSED`. If they
 * exceed `lengthMax`, the longest ones are truncated, so that a long message does not displace its cause.
 */
export function failureText(thrown: unknown, lengthMax = Number.POSITIVE_INFINITY): string {
  const errors = new Set([thrown]);
  const messages: string[] = [];
  for (const error of errors) {
    const message = attempt(() => messageOf(error)) ?? attempt(() => inspect(error)) ?? 'an unprintable error';
    // Many errors already quote their cause.
    if (!messages.some((earlier) => earlier === message || earlier.endsWith(`: ${message}`))) messages.push(message);
    for (const cause of attempt(() => causesOf(error)) ?? []) if (errors.size < errorsMax) errors.add(cause);
  }
  const truncated = (length: number) => messages.map((message) => message.slice(0, length)).join(': ');
  let length = lengthMax;
  while (truncated(length).length > lengthMax && length > 0) length = Math.floor(length * 0.9);
  return truncated(length);
}

/** A handler can throw anything, including an object whose getters throw, or that cannot become a string. */
function attempt<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

function messageOf(error: unknown): string {
  const message: unknown = error instanceof Error ? error.message || error.name : error;
  return typeof message === 'string' ? message : inspect(message);
}

function causesOf(error: unknown): unknown[] {
  if (!(error instanceof Error)) return [];
  // `await using` throws a `SuppressedError` if both the block and the disposal fail.
  const { cause, errors, error: last, suppressed }: Error & Record<string, unknown> = Object(error);
  const others = error instanceof AggregateError && Array.isArray(errors) ? errors.slice(0, errorsMax) : [];
  const both = suppressed === undefined ? [] : [last, suppressed];
  return [cause, ...others, ...both].filter((each) => each !== undefined && each !== null);
}
