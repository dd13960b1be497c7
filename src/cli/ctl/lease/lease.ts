/** `quoratectl lease` */

import type { JsonOut } from '../../../base/text/json.js';
import { EtcdError } from '../../../client/errors.js';
import { LeaseKeepAliveResponse, leaseService, ResponseHeader } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { limitArguments } from '../argument-limit.js';
import { formatConfirmation } from '../confirmation.js';
import { exitCode, Failure, goErrorText } from '../failure.js';
import { field, headerFields, hex16, leaseField, textField } from '../fields.js';
import { groups } from '../groups.js';
import { leaseId, ttlOf } from '../ids.js';
import { base64, messageJson } from '../message-json.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession, type Session } from '../session.js';
import { KeepAlive } from './keep-alive.js';

const keepAliveCommand: Command = {
  use: 'keep-alive [options] <leaseID>',
  short: 'Keeps leases alive (renew)',
  flags: [bool('once', 'Resets the keep-alive time to its original value and cobrautl.Exits immediately')],
  run: inSession(async (session) => {
    const id = leaseId(session.onlyArgument('lease keep-alive command needs lease ID as argument'));
    try {
      await keepAlive(session, id);
    } catch (cause) {
      if (cause instanceof Failure) throw cause;
      throw new Failure(goErrorText(cause), exitCode.badConnection);
    }
  }),
};

async function keepAlive(session: Session, id: bigint): Promise<void> {
  const channel = await session.channel();
  await channel.logIn(session.connectTimeoutMs);
  using renewals = new KeepAlive(channel, id, session.durationMs('command-timeout'));
  let response = await renewals.first(session.isOn('once'));
  if (session.isOn('once') && response.TTL <= 0) throw EtcdError.of('leaseNotFound');
  session.output.becomeLog?.();
  while (response.TTL > 0) {
    session.show(formatRenewal(response, session.isHex));
    if (session.isOn('once')) return;
    response = await renewals.next(response.TTL);
  }
  if (session.format === 'simple') session.print(`lease ${hex16(id)} expired or revoked.\n`);
  throw new Failure(session.format === 'simple' ? '' : `lease ${hex16(id)} expired or revoked`, exitCode.error);
}

function formatRenewal(response: LeaseKeepAliveResponse, isHex: boolean): Printable {
  const { header, ID, TTL } = response;
  return {
    simple: () => `lease ${hex16(ID)} keepalived with TTL(${TTL})\n`,
    fields: () => [headerFields(header, isHex), leaseField('ID', ID, isHex), field('TTL', TTL)],
    ...messageFormats(LeaseKeepAliveResponse, response),
    json: () => ({ ...headerJson(header), ID, TTL }),
  };
}

/** Wraps an error in etcdctl's format: `failed to grant lease (...)`. */
async function wrapError<T>(what: string, call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (cause) {
    throw new Failure(`failed to ${what} lease (${goErrorText(cause)})`, exitCode.error);
  }
}

const grantCommand: Command = {
  use: 'grant <ttl>',
  short: 'Creates leases',
  flags: [],
  run: inSession(async (session) => {
    const TTL = ttlOf(session.onlyArgument('lease grant command needs TTL argument'));
    const response = await wrapError('grant', session.call(leaseService.leaseGrant, { TTL }));
    const { header, ID, error } = response;
    session.show({
      simple: () => `lease ${hex16(ID)} granted with TTL(${response.TTL}s)\n`,
      fields: () => [
        headerFields(header, session.isHex),
        leaseField('ID', ID, session.isHex),
        field('TTL', response.TTL),
      ],
      ...messageFormats(leaseService.leaseGrant.response, response),
      json: () => ({ ...headerJson(header), ID, TTL: response.TTL, Error: error }),
    });
  }),
};

const revokeCommand: Command = {
  use: 'revoke <leaseID>',
  short: 'Revokes leases',
  flags: [],
  run: inSession(async (session) => {
    const ID = leaseId(session.onlyArgument('lease revoke command needs 1 argument'));
    const response = await wrapError('revoke', session.call(leaseService.leaseRevoke, { ID }));
    session.show(
      formatConfirmation(leaseService.leaseRevoke.response, response, `lease ${hex16(ID)} revoked`, session.isHex),
    );
  }),
};

const timeToLiveCommand: Command = {
  use: 'timetolive <leaseID> [options]',
  short: 'Get lease information',
  flags: [bool('keys', 'Get keys attached to this lease')],
  run: inSession(async (session) => {
    const word = session.onlyArgument('lease timetolive command needs lease ID as argument');
    const withKeys = session.isOn('keys');
    const response = await session.call(leaseService.leaseTimeToLive, { ID: leaseId(word), keys: withKeys });
    const { header, ID, TTL, grantedTTL, keys } = response;
    const attached = () => keys.flatMap((key, i) => (i === 0 ? [key] : [' ', key]));
    session.show({
      simple: () =>
        TTL === -1 && grantedTTL === 0
          ? `lease ${hex16(ID)} already expired\n`
          : [
              `lease ${hex16(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)`,
              withKeys ? [', attached keys([', ...attached(), '])'] : '',
              '\n',
            ],
      fields: () => [
        headerFields(header, session.isHex),
        leaseField('ID', ID, session.isHex),
        field('TTL', TTL),
        field('GrantedTTL', grantedTTL),
        ...keys.map((key) => textField('Key', key)),
      ],
      ...messageFormats(leaseService.leaseTimeToLive.response, response),
      json: () => ({
        ...headerJson(header),
        id: ID,
        ttl: TTL,
        'granted-ttl': grantedTTL,
        keys: keys.length === 0 ? null : keys.map(base64),
      }),
    });
  }),
};

const listCommand: Command = {
  use: 'list',
  short: 'List all active leases',
  flags: [],
  run: inSession(async (session) => {
    limitArguments('lease list', session.args, 0);
    const response = await session.call(leaseService.leaseLeases, {});
    const { header, leases } = response;
    session.show({
      simple: () => [`found ${leases.length} leases\n`, ...leases.map(({ ID }) => `${hex16(ID)}\n`)],
      fields: () => [
        headerFields(header, session.isHex),
        ...leases.map(({ ID }) => leaseField('ID', ID, session.isHex)),
      ],
      ...messageFormats(leaseService.leaseLeases.response, response),
      json: () => ({ ...headerJson(header), leases: leases.map(({ ID }) => ({ id: ID })) }),
    });
  }),
};

export const leaseCommand: Command = {
  use: 'lease <subcommand>',
  short: 'Lease related commands. Use `quoratectl lease --help` to see subcommands',
  long: 'Lease related commands',
  group: groups.keyValue,
  flags: [],
  commands: [grantCommand, revokeCommand, timeToLiveCommand, listCommand, keepAliveCommand],
};

/** Formats the response header for lease JSON, where etcdctl inlines its fields. */
const headerJson = (header: ResponseHeader | undefined): { readonly [key: string]: JsonOut } =>
  header === undefined ? {} : messageJson(ResponseHeader, header);
