/** `quoratectl alarm`: alarms stop writes until an operator disarms them. */
import {
  type AlarmMember,
  AlarmRequestAlarmAction,
  AlarmResponse,
  AlarmType,
  maintenanceService,
} from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { badArguments } from '../failure.js';
import { field, headerFields, idField } from '../fields.js';
import { groups } from '../groups.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession, type Session } from '../session.js';

export function alarmName(alarm: AlarmType): string {
  return Object.entries(AlarmType).find(([, type]) => type === alarm)?.[0] ?? String(alarm);
}

function formatAlarms(response: AlarmResponse, isHex: boolean): Printable {
  const { header, alarms } = response;
  return {
    simple: () => alarms.map(({ memberID, alarm }) => `memberID:${memberID} alarm:${alarmName(alarm)}\n`),
    fields: () => [
      headerFields(header, isHex),
      ...alarms.map(({ memberID, alarm }) => [
        idField('MemberID', memberID, isHex),
        field('AlarmType', alarmName(alarm)),
        '\n',
      ]),
    ],
    ...messageFormats(AlarmResponse, response),
  };
}

type AlarmAction = (session: Session) => Promise<AlarmResponse>;

const list: AlarmAction = (session) => session.call(maintenanceService.alarm, { action: AlarmRequestAlarmAction.GET });

/** Disarms the alarms one by one, because a request must name a specific alarm. */
const disarm: AlarmAction = async (session) => {
  const disarmed: AlarmMember[] = [];
  for (const alarm of (await list(session)).alarms) {
    const request = { action: AlarmRequestAlarmAction.DEACTIVATE, ...alarm };
    disarmed.push(...(await session.call(maintenanceService.alarm, request)).alarms);
  }
  return { alarms: disarmed };
};

const command = (name: string, short: string, action: AlarmAction): Command => ({
  use: name,
  short,
  flags: [],
  run: inSession(async (session) => {
    if (session.args.length > 0) throw badArguments(`alarm ${name} command accepts no arguments`);
    session.show(formatAlarms(await action(session), session.isHex));
  }),
});

export const alarmCommand: Command = {
  use: 'alarm <subcommand>',
  short: 'Alarm related commands. Use `quoratectl alarm --help` to see subcommands',
  long: 'Alarm related commands',
  group: groups.maintenance,
  flags: [],
  commands: [command('disarm', 'Disarms all alarms', disarm), command('list', 'Lists all alarms', list)],
};
