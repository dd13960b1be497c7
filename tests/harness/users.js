// @ts-check
/** Runs `tests/go/users`: light users of Go's client, who report what they see while a test does something else. */
import { ok } from 'node:assert/strict';
import { startProcess } from './processes.js';
import { commandOf } from './programs.js';
import { waitFor } from './wait.js';

/** @import { Scope } from './scope.js' */

/**
 * @typedef {object} UserEvent
 * @property {string} kind A call, such as `write`, or `watch`, `leaseLost` or `started`.
 * @property {number} member
 * @property {number} atMs When it ended.
 * @property {number} tookMs
 * @property {string} [error]
 */

/**
 * Resolves when the users have their leases and have begun. SIGTERM ends them.
 *
 * @param {Scope} scope
 * @param {readonly string[]} args Flags, and then the endpoints.
 * @param {UserEvent[]} [events] Receives the events as they come.
 */
export async function startUsers(scope, args, events = []) {
  const process = startProcess(scope, commandOf('users', ...args), {
    onOutput: (child) => {
      const lines = child.stdout.split('\n');
      child.stdout = lines.pop() ?? '';
      for (const line of lines) events.push(JSON.parse(line));
    },
  });
  await waitFor('the users', () => {
    ok(process.isRunning, process.tail);
    return events.some(({ kind }) => kind === 'started');
  });
  return { process, events };
}

/**
 * Starts one user with all the endpoints. Resolves to a function that stops it, and resolves to its events.
 *
 * @param {Scope} scope
 * @param {readonly string[]} args The flags of `tests/go/users/probe.go`, and then the endpoints.
 */
export async function startProbe(scope, args) {
  const { process, events } = await startUsers(scope, ['-probe', ...args]);
  return async () => {
    ok((await process.stop()) === 0, process.tail);
    return events;
  };
}

/** @type {(events: readonly UserEvent[]) => number} */
export const lostLeasesIn = (events) => events.filter(({ kind }) => kind === 'leaseLost').length;
