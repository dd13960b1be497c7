/** The log of `quoratectl`. */

import { withoutCredentials } from '../../base/redact.js';
import { visibleJson } from '../../base/visible-text.js';

/** A line of the program's log, in the format of the server's. Scripts that read errors skip such lines. */
export function logLine(level: 'info' | 'warn', msg: string, fields: Readonly<Record<string, unknown>>): string {
  const line = { level, ts: new Date().toISOString(), logger: 'quoratectl', msg, ...fields };
  return `${visibleJson(JSON.stringify(line, (_, value) => (typeof value === 'string' ? withoutCredentials(value) : value)))}\n`;
}
