// Proves: a removed member always stops, but calls its data obsolete only if its own log has the removal.
import { deepEqual, doesNotMatch, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { PermanentStop } from './permanent-stop.js';

function logOf(isInOwnLog: boolean): string {
  const [lines, stops]: [unknown[], unknown[]] = [[], []];
  const log = { ...silentLogger, warn: (...line: unknown[]) => void lines.push(line) };
  const stop = new PermanentStop(
    log,
    () => 0,
    (id) => `m${id}`,
  );
  stop.onStop((error) => stops.push(error));
  if (isInOwnLog) stop.onRemovalApplied();
  stop.onRemovalReported(10n as MemberId);
  deepEqual(stops, [undefined]);
  deepEqual(lines[0], ['server error', { error: 'the member has been permanently removed from the cluster' }]);
  return JSON.stringify(lines);
}

test("with only a peer's word, it names the peer and keeps its data", () => {
  match(logOf(false), /"remote-peer-id":"a","remote-peer-name":"m10".*keep the data/);
  doesNotMatch(logOf(false), /must be removed/);
});

test("with the removal in its log, it gives etcd's advice", () => match(logOf(true), /must be removed/));
