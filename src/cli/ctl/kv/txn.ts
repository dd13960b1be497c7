/** `quoratectl txn` */

import type { Init } from '../../../base/message-table.js';
import type { JsonOut } from '../../../base/text/json.js';
import {
  type Compare,
  kvService,
  type RequestOp,
  ResponseHeader,
  ResponseOp,
  type TxnResponse,
} from '../../../gen/api.js';
import { readFlags } from '../../command-flags.js';
import { type Command, flagsOf, type Output } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { badArguments, EmptyPassword, invalidInput, withNote } from '../failure.js';
import { field, headerFields } from '../fields.js';
import { groups } from '../groups.js';
import { messageJson } from '../message-json.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession, type Session } from '../session.js';
import { hasReadInput, lastLineNumber, readLine, requireEndOfInput } from '../stdin.js';
import { comparisonOf } from './comparison.js';
import { delCommand, deleteRequest, formatDelete } from './del.js';
import { formatRange, getCommand, getRequest } from './get.js';
import type { PairStyle } from './pair-text.js';
import { formatPut, putCommand, putRequest } from './put.js';
import { wordsOf } from './words.js';

export const txnCommand: Command = {
  use: 'txn [options]',
  short: 'Txn processes all the requests in one transaction',
  long: `Reads a transaction from standard input and applies it as a whole: conditions, what to do if all of them hold,
and what to do otherwise. An empty line ends each part.

mod("key1") > "0"

put key1 "overwrote-key1"

put key1 "created-key1"
put key2 "some extra key"

Conditions compare create, mod, ver, val or lease of a key by =, !=, < or >.`,
  group: groups.keyValue,
  flags: [{ ...bool('interactive', 'Input transaction in interactive mode'), short: 'i' }],
  run: inSession(async (session) => {
    if (session.args.length > 0) throw badArguments('txn command does not accept argument');
    session.configure();
    const prompt = (text: string) => session.isOn('interactive') && session.print(`${text}\n`);
    await readPasswordFirst(session);
    prompt('compares:');
    const compare = await readPart<Compare>('conditions', async (line) => comparisonOf(line));
    const operation = (line: string) => operationOf(line, session.output);
    prompt('success requests (get, put, del):');
    const success = await readPart<RequestOp>('success requests', operation);
    prompt('failure requests (get, put, del):');
    const failure = await readPart<RequestOp>('failure requests', operation);
    await requireEndOfInput('the transaction, which has three parts that each end with one empty line');
    const response = await session.call(kvService.txn, { compare, success, failure });
    session.show(formatTxn(response, session));
  }),
};

/** The first line of a transaction: empty, or a condition, even a mistyped one or one that has lost its quotes. */
const transactionStart = /^\s*($|\w+\s*\((\s*["']|.*\)\s*[=!<>]))/;

/**
 * Like etcdctl, reads a missing password before the transaction. A cluster without authentication accepts any password,
 * so a line of the transaction in its place would be dropped, and another transaction would run.
 */
async function readPasswordFirst(session: Session): Promise<void> {
  const { password = '' } = await session.identity().catch((cause: unknown) => {
    if (cause instanceof EmptyPassword && hasReadInput()) return { password: '' };
    throw cause;
  });
  if (hasReadInput() && transactionStart.test(password))
    throw invalidInput(
      'the first line is empty or looks like a condition, but the password must come before the transaction: add it, or pass --password-file',
    );
}

async function readPart<T>(part: string, read: (line: string) => Promise<Init<T>>): Promise<Init<T>[]> {
  const items: Init<T>[] = [];
  for (;;) {
    const line = await readLine();
    // Never apply a truncated transaction.
    if (!line.endsWith('\n'))
      throw invalidInput(
        `EOF\nHint: the input ends in line ${lastLineNumber()}, but an empty line must end the ${part}.`,
      );
    if (line.trim() === '') return items;
    try {
      items.push(await read(line.trim()));
    } catch (cause) {
      throw withNote(cause, `Hint: see line ${lastLineNumber()}, among the ${part}. Nothing was written.`);
    }
  }
}

const commands = [putCommand, getCommand, delCommand];
/** Flags that work only if the request is a command of its own. */
const commandOnlyFlags = ['print-value-only', 'stream', 'time', 'tree', 'decode', 'show-secrets', 'dry-run', 'glob'];

/** Reads a line such as `put --lease=1 key "a value"`. */
async function operationOf(line: string, output: Output): Promise<Init<RequestOp>> {
  const [name = '', ...words] = wordsOf(line);
  if (words.length === 0) throw invalidInput(`invalid txn compare request: ${line}`);
  const command = commands.find(({ use }) => name !== '' && use.startsWith(name));
  const flags = command === undefined ? '' : readFlags(words, flagsOf([command]));
  if (typeof flags === 'string' && flags !== '') throw invalidInput(`invalid txn request: ${line}\nHint: ${flags}.`);
  if (typeof flags === 'string' || flags.values.get('help') === 'true')
    throw invalidInput(`invalid txn request: ${line}`);
  const { args, values, given } = flags;
  const unused = commandOnlyFlags.find((flag) => given.has(flag));
  if (unused !== undefined) throw invalidInput(`--${unused} does not work in a transaction`);
  if (command === putCommand) return { requestPut: await putRequest(args, values, true) };
  if (command === getCommand) return { requestRange: getRequest(args, values) };
  return { requestDeleteRange: await deleteRequest(args, values, output) };
}

function formatTxn(response: TxnResponse, style: PairStyle): Printable {
  const { header, succeeded, responses } = response;
  const shown = responses.map((each) => formatOperation(each, style));
  return {
    simple: () => [succeeded ? 'SUCCESS\n' : 'FAILURE\n', ...shown.map((each) => ['\n', each.simple()])],
    fields: () => [
      headerFields(header, style.isHex),
      field('Succeeded', succeeded),
      ...shown.map((each) => each.fields?.() ?? ''),
    ],
    ...messageFormats(kvService.txn.response, response),
    json: () => ({
      header: header && messageJson(ResponseHeader, header),
      succeeded: succeeded || undefined,
      responses:
        responses.length === 0
          ? undefined
          : responses.map((each): JsonOut => ({ Response: messageJson(ResponseOp, each) })),
    }),
  };
}

function formatOperation({ responsePut, responseRange, responseDeleteRange }: ResponseOp, style: PairStyle): Printable {
  if (responsePut !== undefined) return formatPut(responsePut, style);
  if (responseRange !== undefined) return formatRange(responseRange, style);
  if (responseDeleteRange !== undefined) return formatDelete(responseDeleteRange, style);
  return { simple: () => '' };
}
