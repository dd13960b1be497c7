/** Reads a condition of a transaction: `mod("key") > "0"`. */

import type { Init } from '../../../base/message-table.js';
import { quote } from '../../../base/text/go-text.js';
import { type Compare, CompareCompareResult, CompareCompareTarget } from '../../../gen/api.js';
import { argumentBytes } from '../argument-bytes.js';
import { invalidInput } from '../failure.js';
import { unquote } from './words.js';

const operators: Readonly<Record<string, CompareCompareResult>> = {
  '=': CompareCompareResult.EQUAL,
  '!=': CompareCompareResult.NOT_EQUAL,
  '<': CompareCompareResult.LESS,
  '>': CompareCompareResult.GREATER,
};

/** Go's two kinds of string. Backquotes have no escapes. */
const quoted = '"(?:[^"\\\\]|\\\\.)*"|`[^`]*`';
const comparisonPattern = new RegExp(`^\\s*(?:(${quoted})(?:\\)\\s*(?:(\\S+)(?:\\s+(${quoted}))?)?)?)?`);

export function comparisonOf(line: string): Init<Compare> {
  const open = line.indexOf('(');
  if (open < 0) throw invalidInput(`malformed comparison: ${line}`);
  const target = line.slice(0, open);
  const parts = comparisonPattern.exec(line.slice(open + 1)) ?? [];
  const [key, value] = [parts[1], parts[3]].map(
    (part) => part && (part.startsWith('`') ? part.slice(1, -1) : unquote(part)),
  );
  const operator = parts[2] ?? '';
  if (key === undefined || value === undefined) {
    const got = `${target}(${quote(key ?? '')}) ${operator} ${quote(value ?? '')}`;
    throw invalidInput(`malformed comparison: ${line}; got ${got}`);
  }
  if (line.slice(open + 1 + (parts[0]?.length ?? 0)).trim() !== '')
    throw invalidInput(`malformed comparison: ${line} (text follows the value; write one condition on each line)`);
  const result = Object.hasOwn(operators, operator) ? operators[operator] : undefined;
  if (result === undefined) throw invalidInput(`malformed comparison: ${line} (unknown operator ${operator})`);
  return { key: argumentBytes(key), result, ...operandOf(line, target, value) };
}

function operandOf(line: string, target: string, value: string): Init<Compare> {
  const { VERSION, CREATE, MOD, VALUE, LEASE } = CompareCompareTarget;
  const number = () => {
    if (!/^[+-]?\d+$/.test(value) || BigInt.asIntN(64, BigInt(value)) !== BigInt(value))
      throw invalidInput(`invalid txn compare request: ${line}`);
    return Number(value);
  };
  switch (target) {
    case 'ver':
    case 'version':
      return { target: VERSION, version: number() };
    case 'c':
    case 'create':
      return { target: CREATE, createRevision: number() };
    case 'm':
    case 'mod':
      return { target: MOD, modRevision: number() };
    case 'val':
    case 'value':
      return { target: VALUE, value: argumentBytes(value) };
    case 'lease':
      if (!/^[0-9a-f]{1,16}$/i.test(value)) throw invalidInput(`invalid txn compare request: ${line}`);
      return { target: LEASE, lease: BigInt.asIntN(64, BigInt(`0x${value}`)) };
    default:
      throw invalidInput(`malformed comparison: ${line} (unknown target ${target})`);
  }
}
