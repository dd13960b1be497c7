/** `quoratectl lease keep-alive` */
import { setTimeout } from 'node:timers/promises';
import { EtcdError } from '../../../client/errors.js';
import { LeaseKeepAliveResponse, leaseService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { on } from '../../flags.js';
import { errorText, exitCode, Failure } from '../failure.js';
import { field, headerFields, hex16, leaseField } from '../fields.js';
import { leaseId } from '../ids.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession, type Session } from '../session.js';
import { headerJson } from './header-json.js';

/** Renewing three times per TTL lets the lease survive two lost renewals. */
const renewalsPerTtl = 3;

export const keepAliveCommand: Command = {
  use: 'keep-alive [options] <leaseID>',
  short: 'Keeps leases alive (renew)',
  flags: [on('once', 'Resets the keep-alive time to its original value and cobrautl.Exits immediately')],
  run: inSession(async (session) => {
    const id = leaseId(session.onlyArgument('lease keep-alive command needs lease ID as argument'));
    try {
      await keepAlive(session, id);
    } catch (cause) {
      if (cause instanceof Failure) throw cause;
      throw new Failure(errorText(cause), exitCode.badConnection);
    }
  }),
};

async function keepAlive(session: Session, id: bigint): Promise<void> {
  const renew = async () => {
    for await (const response of session.responses(leaseService.leaseKeepAlive, { ID: id })) return response;
    throw EtcdError.of('leaseNotFound');
  };
  let response = await renew();
  if (session.isOn('once') && response.TTL <= 0) throw EtcdError.of('leaseNotFound');
  while (response.TTL > 0) {
    session.show(formatRenewal(response, session.isHex));
    if (session.isOn('once')) return;
    await setTimeout((response.TTL * 1000) / renewalsPerTtl);
    response = await renew();
  }
  if (session.format === 'simple') session.print(`lease ${hex16(id)} expired or revoked.\n`);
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
