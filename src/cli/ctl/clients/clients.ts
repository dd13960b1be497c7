/** `quoratectl clients` and `clients close` */
import { quote } from '../../../base/text/go-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { clientText, methodsText } from '../../../diagnosis/clients.js';
import { durationParts } from '../../../diagnosis/template.js';
import type { Command } from '../../command-tree.js';
import { limitArguments } from '../argument-limit.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { groups } from '../groups.js';
import { printListing } from '../listing.js';
import { inSession } from '../session.js';
import { memberIn } from './drain.js';
import { askEach, findMemberClients } from './member-clients.js';
import { poll } from './poll.js';

const closeCommand: Command = {
  use: 'close <address> [member]',
  short: 'Ends a connection gracefully',
  long: `Tells the client at this address to reconnect, once its watches have caught up. Calls in flight are completed.

Name the member if several have a connection from the address.`,
  flags: [],
  run: inSession(async (session) => {
    limitArguments('clients close', session.args, 2);
    const [address, word] = session.args;
    if (!address) throw badArguments('clients close needs an address, as `quoratectl clients` prints it');
    const all = await findMemberClients(session);
    const members = word === undefined ? all : [await memberIn(session, all, word)];
    const reports = await askEach(session, members, (member) => member.report({ address }));
    const owners = reports.flatMap(({ member, result }) => (result.connections.length > 0 ? member : []));
    const [owner] = owners;
    if (owner === undefined) throw new Failure(`found no connection from ${quote(address)}`, exitCode.error);
    if (owners.length > 1)
      throw badArguments(`${owners.map(({ name }) => name).join(', ')} have a connection from there; name one of them`);
    await owner.act('close', { address });
    const { connections } = await poll(
      () => owner.report({ address }),
      (report) => report.connections.every(({ isClosing }) => isClosing),
      session.durationMs('command-timeout'),
    );
    const subject = `The connection from ${visibleText(address)} to ${owner.name}`;
    if (connections.length === 0) session.print(`${subject} is closed.\n`);
    else if (connections.every(({ isClosing }) => isClosing))
      session.print(`${subject} takes no more calls, and closes when those in flight have ended.\n`);
    else throw new Failure(`${subject} is still open. It closes once its watches have caught up.`, exitCode.error);
  }),
};

export const clientsCommand: Command = {
  use: 'clients',
  short: 'Lists the connections of all members',
  long: 'Lists the connections to the client ports of all members. It exits with 1 if the list is incomplete.',
  group: groups.maintenance,
  isExtension: true,
  flags: [],
  commands: [closeCommand],
  run: inSession(async (session) => {
    limitArguments('clients', session.args, 0);
    const members = await findMemberClients(session);
    const reports = await askEach(session, members, (member) => member.report());
    printListing(session, {
      headers: ['MEMBER', 'ADDRESS', 'USER', 'CLIENT', 'BUSIEST METHODS', 'AGE', 'STREAMS', 'WATCHES', 'LEASES'],
      firstNumericColumn: 5,
      rows: reports.flatMap(({ member, result }) =>
        result.connections.map((each) => [
          `${member.name}${result.isDrained ? ' (drained)' : ''}`,
          `${each.address}${each.isClosing ? ' (closing)' : ''}`,
          each.user || '-',
          clientText(each),
          methodsText(each) || '-',
          durationParts(each.ageSeconds).join(' '),
          ...[each.streams, each.watches, each.leases ?? '-'].map(String),
        ]),
      ),
      json: { members: reports.map(({ member, result }) => ({ name: member.info.name, ...result })) },
    });
    const shortened = reports.filter(({ result }) => result.omitted > 0);
    for (const { member, result } of shortened)
      session.output.err(`Warning: ${member.name} has ${result.omitted} more connections, which are less busy\n`);
    if (reports.length < members.length || shortened.length > 0) throw new Failure('', exitCode.error);
  }),
};
