/** Findings as `doctor` and `top` print them: a sentence or two, and the commands that fix the problem. */

import { printBytes } from '../../../base/go-text.js';
import { durationParts, filled } from '../../../diagnosis/advice.js';
import type { BackupAges } from '../../../diagnosis/backups.js';
import type { Finding as Found, Level } from '../../../diagnosis/finding.js';
import { wordingOf } from '../../../diagnosis/wording.js';

export interface Finding {
  readonly level: Level;
  readonly text: string;
  /** Suggested commands or actions, one per line. */
  readonly remedy: readonly string[];
}

const duration = (seconds: number): string => durationParts(seconds).join(' ');
const line = (...parts: (string | undefined)[]): string => parts.filter(Boolean).join(' ');

export function formatFinding(found: Found): Finding {
  const { title, text, steps } = wordingOf(found, { say: filled, size: printBytes, duration });
  return { level: found.level, text: line(title, text), remedy: steps.map((step) => line(step.text, step.command)) };
}

export function backupLine({ backupSeconds, verifiedSeconds }: BackupAges): string {
  const ago = (seconds: number | undefined) => (seconds === undefined ? 'none yet' : `${duration(seconds)} ago`);
  return `Last good backup: ${ago(backupSeconds)}. Last verified: ${ago(verifiedSeconds)}.`;
}
