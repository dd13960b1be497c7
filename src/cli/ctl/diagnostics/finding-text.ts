/** Findings as `doctor` and `top` print them: a sentence or two, and the commands that fix the problem. */

import { printBytes } from '../../../base/text/go-text.js';
import type { BackupAges } from '../../../diagnosis/backups.js';
import type { Finding as Found, Level } from '../../../diagnosis/finding.js';
import { durationParts, fillTemplate, type Values } from '../../../diagnosis/template.js';
import { wordingOf } from '../../../diagnosis/wording.js';
import type { AddConnectionFlags } from '../context/connection-flags.js';

export interface Finding {
  readonly level: Level;
  readonly text: string;
  /** Suggested commands or actions, one per line. */
  readonly remedy: readonly string[];
}

const duration = (seconds: number): string => durationParts(seconds).join(' ');
const line = (...parts: (string | undefined)[]): string => parts.filter(Boolean).join(' ');

/** Formats a finding. Without `addFlags`, the caller must add the connection flags to its commands. */
export function formatFinding(found: Found, addFlags: AddConnectionFlags = (command) => command): Finding {
  const doctor = 'quoratectl doctor';
  const say = (template: string, values: Values) =>
    fillTemplate(template.replace(doctor, '{doctor}'), { ...values, doctor: addFlags(doctor) });
  const { title, text, steps } = wordingOf(found, { say, size: printBytes, duration });
  const remedy = steps.map(({ text, command }) => line(text, command && addFlags(command)));
  return { level: found.level, text: line(title, text), remedy };
}

export function backupLine({ backupSeconds, verifiedSeconds }: BackupAges): string {
  const ago = (seconds: number | undefined) => (seconds === undefined ? 'none yet' : `${duration(seconds)} ago`);
  return `Last good backup: ${ago(backupSeconds)}. Last verified: ${ago(verifiedSeconds)}.`;
}
