/** `quoratectl endpoint status`: prints the status of each member. */

import { idToHex } from '../../../base/ids.js';
import { printBytes } from '../../../base/text/go-text.js';
import { StatusResponse } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { limitArguments } from '../argument-limit.js';
import { exitCode, Failure } from '../failure.js';
import { field, headerFields, textField } from '../fields.js';
import { statusMethod } from '../member-status.js';
import { messageJson } from '../message-json.js';
import { inSession } from '../session.js';
import { fanOut } from './fan-out.js';

const headings = [
  'endpoint',
  'ID',
  'version',
  'storage version',
  'db size',
  'in use',
  'percentage not in use',
  'quota',
  'is leader',
  'is learner',
  'raft term',
  'raft index',
  'raft applied index',
  'errors',
  'downgrade target version',
  'downgrade enabled',
];

export const statusCommand: Command = {
  use: 'status',
  short: 'Prints out the status of endpoints specified in `--endpoints` flag',
  long: `Prints the status of each endpoint on one line:
${headings.join(', ')}.`,
  flags: [],
  run: inSession(async (session) => {
    limitArguments('endpoint status', session.args, 0);
    // Only human-readable formats ask for the exact quota. Scripts get the number that etcdctl would print.
    const exactQuota = ['simple', 'table'].includes(session.format);
    const { responses, failure } = await fanOut(session, 'status', statusMethod, { exactQuota });
    const rows = () => responses.map(([endpoint, status]) => rowOf(endpoint, status));
    session.show({
      simple: () => rows().map((row) => `${row.join(', ')}\n`),
      table: () => [headings, ...rows()],
      fields: () => responses.map(([endpoint, status]) => statusFields(endpoint, status, session.isHex)),
      json: () =>
        responses.map(([endpoint, status]) => ({ Endpoint: endpoint, Status: messageJson(StatusResponse, status) })),
    });
    // The error has been printed already.
    if (failure !== undefined) throw new Failure('', exitCode.error);
  }),
};

function rowOf(endpoint: string, status: StatusResponse): string[] {
  const { header, leader, dbSize, dbSizeInUse, downgradeInfo } = status;
  // Avoid dividing by zero for a new member, which has no data.
  const percentInUse = dbSize === 0 ? 100 : Math.floor((dbSizeInUse * 100) / dbSize);
  return [
    endpoint,
    idToHex(header?.memberId ?? 0n),
    status.version,
    status.storageVersion,
    printBytes(dbSize),
    printBytes(dbSizeInUse),
    `${100 - percentInUse}%`,
    status.dbSizeQuota < 0 ? 'unlimited' : printBytes(status.dbSizeQuota),
    String(leader === header?.memberId),
    String(status.isLearner),
    String(status.raftTerm),
    String(status.raftIndex),
    String(status.raftAppliedIndex),
    status.errors.join(', '),
    downgradeInfo?.targetVersion ?? '',
    String(downgradeInfo?.enabled ?? false),
  ];
}

function statusFields(endpoint: string, status: StatusResponse, isHex: boolean): string[] {
  return [
    headerFields(status.header, isHex),
    textField('Version', status.version),
    textField('StorageVersion', status.storageVersion),
    field('DBSize', status.dbSize),
    field('DBSizeInUse', status.dbSizeInUse),
    field('DBSizeQuota', status.dbSizeQuota),
    field('Leader', status.leader),
    field('IsLearner', status.isLearner),
    field('RaftIndex', status.raftIndex),
    field('RaftAppliedIndex', status.raftAppliedIndex),
    field('Errors', `[${status.errors.join(' ')}]`),
    textField('Endpoint', endpoint),
    textField('DowngradeTargetVersion', status.downgradeInfo?.targetVersion ?? ''),
    field('DowngradeEnabled', status.downgradeInfo?.enabled ?? false),
    '\n',
  ];
}
