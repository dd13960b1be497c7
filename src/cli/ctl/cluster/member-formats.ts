/** Formats membership responses as JSON or protobuf. With `--hex`, IDs in JSON are hexadecimal, as in etcdctl. */
import { idToHex } from '../../../base/ids.js';
import type { JsonOut } from '../../../base/json.js';
import type { Table } from '../../../base/message-table.js';
import type { Member, ResponseHeader } from '../../../gen/api.js';
import { ResponseHeader as headerTable, Member as memberTable } from '../../../gen/api.js';
import { messageJson } from '../message-json.js';
import { messageFormats, type Printable } from '../printable.js';

interface AboutMembers {
  readonly header?: ResponseHeader | undefined;
  readonly member?: Member | undefined;
  readonly members: readonly Member[];
}

export function memberFormats<T extends AboutMembers>(
  table: Table<T>,
  response: T,
  isHex: boolean,
): Pick<Printable, 'json' | 'protobuf'> {
  const formats = messageFormats(table, response);
  return isHex ? { ...formats, json: () => hexJson(response) } : formats;
}

function hexJson({ header, member, members }: AboutMembers): JsonOut {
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
