import type { Fields, Level } from '../../../base/logger.js';

/** A log line to write once the logger exists. Option parsing is pure, so it returns notes instead of logging. */
export type Note = { readonly level: Level; readonly msg: string; readonly fields?: Fields };

/** Formats a note as plain text: `unrecognized environment variable: ETCD_NAMES=a (did you mean ETCD_NAME?)`. */
export function noteText({ msg, fields = {} }: Note): string {
  const { 'did-you-mean': suggestion, ...facts } = fields;
  const hint = suggestion === undefined ? '' : ` (did you mean ${suggestion}?)`;
  return [msg, ...Object.values(facts).filter((value) => value !== undefined)].join(': ') + hint;
}
