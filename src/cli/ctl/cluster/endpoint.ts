/** `quoratectl endpoint` */

import { HashKVResponse, maintenanceService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { int } from '../../flags.js';
import { limitArguments } from '../argument-limit.js';
import { field, headerFields, textField } from '../fields.js';
import { groups } from '../groups.js';
import { messageJson } from '../message-json.js';
import { inSession } from '../session.js';
import { healthCommand } from './endpoint-health.js';
import { statusCommand } from './endpoint-status.js';
import { clusterFlag } from './endpoints.js';
import { fanOut } from './fan-out.js';

const hashCommand: Command = {
  use: 'hashkv',
  short: 'Prints the KV history hash for each endpoint in --endpoints',
  flags: [int('rev', 'maximum revision to hash (default: latest revision)')],
  run: inSession(async (session) => {
    limitArguments('endpoint hashkv', session.args, 0);
    const request = { revision: session.number('rev') };
    const { responses, failure } = await fanOut(session, 'hash', maintenanceService.hashKV, request);
    const rows = () => responses.map(([endpoint, { hash, hashRevision }]) => [endpoint, `${hash}`, `${hashRevision}`]);
    session.show({
      simple: () => rows().map((row) => `${row.join(', ')}\n`),
      table: () => [['endpoint', 'hash', 'hash revision'], ...rows()],
      fields: () =>
        responses.map(([endpoint, { header, hash, hashRevision }]) => [
          headerFields(header, session.isHex),
          textField('Endpoint', endpoint),
          field('Hash', hash),
          field('HashRevision', hashRevision),
          '\n',
        ]),
      json: () =>
        responses.map(([endpoint, response]) => ({
          Endpoint: endpoint,
          HashKV: messageJson(HashKVResponse, response),
        })),
    });
    if (failure !== undefined) throw failure;
  }),
};

export const endpointCommand: Command = {
  use: 'endpoint <subcommand>',
  short: 'Endpoint related commands. Use `quoratectl endpoint --help` to see subcommands',
  long: 'Endpoint related commands',
  group: groups.maintenance,
  flags: [clusterFlag],
  commands: [healthCommand, statusCommand, hashCommand],
};
