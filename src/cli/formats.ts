/** The output formats of `quoratectl` and `quorateutl`. */
import type { CommandFlag } from './command-tree.js';
import { text } from './flags.js';

export const formats = ['fields', 'json', 'protobuf', 'simple', 'table'] as const;
export type Format = (typeof formats)[number];

export const isFormat = (word: string): word is Format => formats.some((format) => format === word);

export const formatFlag: CommandFlag = {
  ...text('write-out', `set the output format (${formats.join(', ')})`, 'simple'),
  short: 'w',
};
