/** `quoratectl endpoint health`: checks that each member can reach a quorum. */

import { performance } from 'node:perf_hooks';
import { utf8 } from '../../../base/bytes.js';
import { printDuration } from '../../../base/text/go-text.js';
import { EtcdError } from '../../../client/errors.js';
import { AlarmRequestAlarmAction, kvService, maintenanceService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { limitArguments } from '../argument-limit.js';
import { exitCode, Failure, goErrorText } from '../failure.js';
import { field, textField } from '../fields.js';
import { inSession, type Session } from '../session.js';
import { alarmName } from './alarm.js';
import { selectEndpoints } from './endpoints.js';

interface Health {
  readonly endpoint: string;
  readonly health: boolean;
  readonly took: string;
  readonly error: string;
}

export const healthCommand: Command = {
  use: 'health',
  short: 'Checks the healthiness of endpoints specified in `--endpoints` flag',
  flags: [],
  run: inSession(async (session) => {
    limitArguments('endpoint health', session.args, 0);
    const endpoints = await selectEndpoints(session);
    const healths = await Promise.all(endpoints.map((endpoint) => healthOf(session, endpoint)));
    if (session.format === 'simple') for (const health of healths) printHealth(session, health);
    else show(session, healths);
    if (healths.some(({ error }) => error !== '')) throw new Failure('unhealthy cluster', exitCode.error);
  }),
};

async function healthOf(parent: Session, endpoint: string): Promise<Health> {
  // Log in separately per endpoint. A shared login could block on a stalled member and fail every check.
  const session = parent.at(endpoint);
  const startedMs = performance.now();
  const quorumError = await checkQuorum(session, endpoint).then(
    () => undefined,
    (cause: unknown) => goErrorText(cause),
  );
  const took = printDuration(performance.now() - startedMs);
  const error = quorumError ?? (await checkAlarms(session, endpoint));
  await session.close();
  return { endpoint, health: error === '', took, error };
}

/** Tests the quorum with a linearizable read of an arbitrary key. */
async function checkQuorum(session: Session, endpoint: string): Promise<void> {
  try {
    await session.call(kvService.range, { key: utf8('health') }, { endpoint });
  } catch (cause) {
    // A permission error still counts as healthy, because permissions are checked after the quorum has responded.
    if (!(cause instanceof EtcdError && cause.is('permissionDenied'))) throw cause;
  }
}

async function checkAlarms(session: Session, endpoint: string): Promise<string> {
  try {
    const request = { action: AlarmRequestAlarmAction.GET };
    const { alarms } = await session.call(maintenanceService.alarm, request, { endpoint });
    return alarms.length === 0 ? '' : `Active Alarm(s): ${alarms.map(({ alarm }) => `${alarmName(alarm)} `).join('')}`;
  } catch {
    return 'Unable to fetch the alarm list';
  }
}

function printHealth({ output }: Session, { endpoint, took, error }: Health): void {
  if (error === '') output.out(`${endpoint} is healthy: successfully committed proposal: took = ${took}\n`);
  else output.err(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`);
}

function show(session: Session, healths: readonly Health[]): void {
  session.show({
    simple: () => '',
    json: () => healths.map(({ error, ...rest }) => ({ ...rest, error: error || undefined })),
    table: () => [
      ['endpoint', 'health', 'took', 'error'],
      ...healths.map(({ endpoint, health, took, error }) => [endpoint, String(health), took, error]),
    ],
    fields: () =>
      healths.map(({ endpoint, health, took, error }) => [
        textField('Endpoint', endpoint),
        field('Health', health),
        field('Took', took),
        field('Error', error),
        '\n',
      ]),
  });
}
