/** `quoratectl member` */

import { parseMemberUrls } from '../../../base/addresses/urls.js';
import { idToHex } from '../../../base/ids.js';
import type { Table } from '../../../base/message-table.js';
import { quote } from '../../../base/text/go-text.js';
import type { JsonOut } from '../../../base/text/json.js';
import {
  clusterService,
  ResponseHeader as headerTable,
  type Member,
  type MemberListResponse,
  Member as memberTable,
  type ResponseHeader,
} from '../../../gen/api.js';
import type { Command, CommandFlag } from '../../command-tree.js';
import { bool, text } from '../../flags.js';
import { limitArguments } from '../argument-limit.js';
import { consistencyFlag, isSerializable } from '../consistency.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { field, headerFields, idField, textField } from '../fields.js';
import { groups } from '../groups.js';
import { messageJson } from '../message-json.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession, type Session } from '../session.js';
import { maxLearnersSetting, requireLearnerSlot } from './learner-check.js';
import { resolveMemberId } from './member-argument.js';

/** Formats an ID padded to 16 characters, as etcdctl does. */
const paddedId = (id = 0n): string => idToHex(id).padStart(16);

const peerUrls = (which: string): CommandFlag =>
  text('peer-urls', `comma separated peer URLs for the ${which} member.`);

function peerUrlsOf(session: Session): string[] {
  const urls = session.text('peer-urls');
  if (urls === '') throw badArguments('member peer urls not provided');
  const list = urls.split(',');
  const checked = parseMemberUrls(list);
  if (!checked.ok) throw new Failure(checked.why, exitCode.error);
  return list;
}

function nameArgument({ args }: Session): string {
  const [name] = args;
  if (name === undefined) throw badArguments('member name not provided');
  if (args.length === 1) return name;
  const urls = args.filter((word) => word.toLowerCase().startsWith('http'));
  throw badArguments(`too many arguments${urls.map((url) => `, did you mean --peer-urls=${url}`).join('')}`);
}

const addCommand: Command = {
  use: 'add <memberName> [options]',
  short: 'Adds a member into the cluster',
  flags: [
    peerUrls('new'),
    bool('learner', 'indicates if the new member is raft learner'),
    bool('replica', 'adds a learner that will run as a read replica, after checking --max-learners on every member'),
  ],
  run: inSession(async (session) => {
    const name = nameArgument(session);
    const urls = peerUrlsOf(session);
    const isReplica = session.isOn('replica');
    const isLearner = isReplica || session.isOn('learner');
    const limits = isLearner ? await requireLearnerSlot(session, isReplica) : undefined;
    const response = await session.call(clusterService.memberAdd, { peerURLs: urls, isLearner });
    const { header, member, members } = response;
    const limit = await maxLearnersSetting(session, response, limits);
    const replicaSetting = isReplica ? 'QUORATE_REPLICA="true"\n' : '';
    const learnerText = member?.isLearner ? 'as learner ' : '';
    const named = members.map((each) => (each.ID === member?.ID ? { ...each, name } : each));
    const cluster = named.flatMap((each) => each.peerURLs.map((url) => `${each.name}=${url}`)).join(',');
    session.show({
      simple: () => `Member ${paddedId(member?.ID)} added ${learnerText}to cluster ${paddedId(header?.clusterId)}

ETCD_NAME=${quote(name)}
ETCD_INITIAL_CLUSTER=${quote(cluster)}
ETCD_INITIAL_ADVERTISE_PEER_URLS=${quote(urls.join(','))}
ETCD_INITIAL_CLUSTER_STATE="existing"
${limit}${replicaSetting}`,
      ...memberFormats(clusterService.memberAdd.response, response, session.isHex),
    });
  }),
};

type Change = 'memberRemove' | 'memberUpdate' | 'memberPromote';

/** Creates a command that changes one member and prints, for example, `Member 8211f1d0f64f3269 removed from cluster ...`. */
const changeCommand = (command: Omit<Command, 'run'>, method: Change, verb: string): Command => ({
  ...command,
  run: inSession(async (session) => {
    const word = session.onlyArgument('member ID is not provided');
    const change = method === 'memberUpdate' && { peerURLs: peerUrlsOf(session) };
    const ID = await resolveMemberId(session, word);
    const response = await session.call(clusterService[method], { ID, ...change });
    session.show({
      simple: () => `Member ${paddedId(ID)} ${verb} cluster ${paddedId(response.header?.clusterId)}\n`,
      ...memberFormats(clusterService[method].response, response, session.isHex),
    });
  }),
});

const listCommand: Command = {
  use: 'list',
  short: 'Lists all members in the cluster',
  long: `Lists all members in the cluster, each on a line:
id, status, name, peer URLs, client URLs, whether it is a learner.`,
  flags: [consistencyFlag],
  run: inSession(async (session) => {
    limitArguments('member list', session.args, 0);
    const linearizable = !isSerializable(session.text('consistency'));
    const response = await session.call(clusterService.memberList, { linearizable });
    session.show({
      simple: () => memberRows(response).map((row) => `${row.join(', ')}\n`),
      table: () => [['ID', 'Status', 'Name', 'Peer Addrs', 'Client Addrs', 'Is Learner'], ...memberRows(response)],
      fields: () => memberFields(response, session.isHex),
      ...memberFormats(clusterService.memberList.response, response, session.isHex),
    });
  }),
};

function memberRows({ members }: MemberListResponse): string[][] {
  return members.map(({ ID, name, peerURLs, clientURLs, isLearner }) => [
    idToHex(ID),
    name === '' ? 'unstarted' : 'started',
    name,
    peerURLs.join(','),
    clientURLs.join(','),
    String(isLearner),
  ]);
}

function memberFields({ header, members }: MemberListResponse, isHex: boolean): string[] {
  return [
    headerFields(header, isHex),
    ...members.flatMap(({ ID, name, peerURLs, clientURLs, isLearner }) => [
      idField('ID', ID, isHex),
      textField('Name', name),
      ...peerURLs.map((url) => textField('PeerURL', url)),
      ...clientURLs.map((url) => textField('ClientURL', url)),
      field('IsLearner', isLearner),
      '\n',
    ]),
  ];
}

export const memberCommand: Command = {
  use: 'member <subcommand>',
  short: 'Membership related commands. Use `quoratectl member --help` to see subcommands',
  long: 'Membership related commands',
  group: groups.maintenance,
  flags: [],
  commands: [
    addCommand,
    changeCommand(
      { use: 'remove <memberID>', short: 'Removes a member from the cluster', flags: [] },
      'memberRemove',
      'removed from',
    ),
    changeCommand(
      { use: 'update <memberID> [options]', short: 'Updates a member in the cluster', flags: [peerUrls('updated')] },
      'memberUpdate',
      'updated in',
    ),
    listCommand,
    changeCommand(
      { use: 'promote <memberID>', short: 'Promotes a non-voting member in the cluster', flags: [] },
      'memberPromote',
      'promoted in',
    ),
  ],
};

interface MembershipResponse {
  readonly header?: ResponseHeader | undefined;
  readonly member?: Member | undefined;
  readonly members: readonly Member[];
}

/** Formats membership responses as JSON or protobuf. With `--hex`, IDs in JSON are hexadecimal, as in etcdctl. */
function memberFormats<T extends MembershipResponse>(
  table: Table<T>,
  response: T,
  isHex: boolean,
): Pick<Printable, 'json' | 'protobuf'> {
  const formats = messageFormats(table, response);
  return isHex ? { ...formats, json: () => hexJson(response) } : formats;
}

function hexJson({ header, member, members }: MembershipResponse): JsonOut {
  return {
    header: header && {
      ...messageJson(headerTable, header),
      cluster_id: idToHex(header.clusterId),
      member_id: idToHex(header.memberId),
    },
    member: member && memberJson(member),
    members: members.map(memberJson),
  };
}

const memberJson = (member: Member): JsonOut => ({ ...messageJson(memberTable, member), ID: idToHex(member.ID) });
