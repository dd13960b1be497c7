/** `quoratectl put` */

import type { Bytes } from '../../../base/bytes.js';
import { plainBytes } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import { kvService, type PutRequest, PutResponse } from '../../../gen/api.js';
import type { Command, CommandFlag, FlagValues } from '../../command-tree.js';
import { bool, text } from '../../flags.js';
import { argumentBytes } from '../argument-bytes.js';
import { limitArguments } from '../argument-limit.js';
import { badArguments } from '../failure.js';
import { headerFields, pairFields } from '../fields.js';
import { groups } from '../groups.js';
import { leaseId } from '../ids.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession } from '../session.js';
import { readInput } from '../stdin.js';
import { type PairStyle, pairText } from './pair-text.js';

const putFlags: readonly CommandFlag[] = [
  text('lease', 'lease ID (in hexadecimal) to attach to the key', '0'),
  bool('prev-kv', 'return the previous key-value pair before modification'),
  bool('ignore-value', 'updates the key using its current value'),
  bool('ignore-lease', 'updates the key using its current lease'),
];

export const putCommand: Command = {
  use: 'put [options] <key> <value> (<value> can also be given from stdin)',
  short: 'Puts the given key into the store',
  long: `Puts the given key into the store.

Without <value>, the value is read from standard input:

$ quoratectl put <key> < file

A <value> that begins with '-' would be read as a flag. Write '--' before it:

$ quoratectl put <key> -- -1
`,
  group: groups.keyValue,
  flags: putFlags,
  run: inSession(async (session) => {
    const request = await putRequest(session.args, session.flags);
    const response = await session.call(kvService.put, request);
    session.show(formatPut(response, session));
  }),
};

/** Builds the request for `put`, either as a command or inside `txn`, where the value cannot come from stdin. */
export async function putRequest(
  args: readonly string[],
  flags: FlagValues,
  isInTxn = false,
): Promise<Init<PutRequest>> {
  const isOn = (name: string) => flags.get(name) === 'true';
  limitArguments('put', args, 2);
  const [key, value] = args;
  if (key === undefined || (isInTxn && value === undefined && !isOn('ignore-value'))) throw badArguments(noValueError);
  if (isOn('ignore-value') && value !== undefined)
    throw badArguments("put command needs only 1 argument when 'ignore-value' is set");
  return {
    key: argumentBytes(key),
    ...(!isOn('ignore-value') && { value: value === undefined ? await valueFromInput() : argumentBytes(value) }),
    lease: leaseId(flags.get('lease') ?? '0', 'bad lease ID'),
    prevKv: isOn('prev-kv'),
    ignoreValue: isOn('ignore-value'),
    ignoreLease: isOn('ignore-lease'),
  };
}

const noValueError = 'put command needs 1 argument and input from stdin or 2 arguments';

async function valueFromInput(): Promise<Bytes> {
  const input = await readInput();
  if (input.length === 0) throw badArguments(noValueError);
  return plainBytes(input);
}

export function formatPut(response: PutResponse, style: PairStyle): Printable {
  const { header, prevKv } = response;
  return {
    simple: () => ['OK\n', prevKv === undefined ? '' : pairText(prevKv, style)],
    fields: () => [
      headerFields(header, style.isHex),
      prevKv === undefined ? '' : pairFields('Prev', prevKv, style.isHex),
    ],
    ...messageFormats(PutResponse, response),
  };
}
