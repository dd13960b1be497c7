/**
 * Builds the server's configuration from the command line, the environment and the configuration file. On failure, it
 * reports the error that etcd would, followed by all others.
 *
 * This module is pure: the caller supplies all input, and gets back what to print or log.
 */

import { quotaBytesOf } from '../../../apply/quota.js';
import { finish } from '../../../base/tasks/work.js';
import { redactArguments } from '../../../base/text/redact.js';
import { visibleText } from '../../../base/text/visible-text.js';
import type { LogSettings } from '../../../host/logging/open-logger.js';
import { parseRules } from '../../../host/quotas-file.js';
import { isForUsers } from '../../../quotas/rules.js';
import { configText } from '../config-file/config-text.js';
import { help, usage, versionText } from '../help.js';
import type { Config, OptionName } from '../options.js';
import { quotaWarnings } from '../settings/quota-warnings.js';
import { parseCommandLine } from '../sources/command-line.js';
import type { Note } from './note.js';
import { reportOf } from './options-report.js';
import { type Inputs, type Problem, type Resolution, resolveConfig } from './resolve-config.js';
import { unsetAdvertiseClientUrls } from './validate.js';

export type { FileContent, Inputs } from './resolve-config.js';

/** `early` lines are logged with the default settings. `late` lines use `logging`, if it was parsed. */
type Notes = {
  readonly early: readonly Note[];
  readonly late: readonly Note[];
  readonly logging: LogSettings | undefined;
};

export type Start = Print | StartDecision;
type Print = { readonly kind: 'print'; readonly stdout: string; readonly stderr: string; readonly exitCode: number };
export type StartDecision =
  | ({ readonly kind: 'refused'; readonly exitCode: number } & Notes)
  | ({
      readonly kind: 'run';
      readonly config: Config;
      /** What set each option: a flag, a variable or the path of the configuration file. */
      readonly origins: ReadonlyMap<OptionName, string>;
    } & Notes);

const printResult = (stdout: string, stderr: string, exitCode: number): Print => ({
  kind: 'print',
  stdout,
  stderr,
  exitCode,
});

const joinLines = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');

export function startOf(inputs: Inputs): Start {
  const line = parseCommandLine(inputs.argv.slice(1));
  if (line.kind === 'help') return printResult(help, usage, 0);
  if (line.version && line.errors.length === 0 && line.stray === undefined) return printResult(versionText, '', 0);
  const result = resolveConfig(inputs, line);
  if (line.checkConfig) return checkConfigOutput(inputs, result);
  const { early, late, logging, resolved, problems } = result;
  if (resolved === undefined) return reportProblems(inputs, problems[0] as Problem, result);
  const { config, origins, derived } = resolved;
  return { kind: 'run', config, origins, early, late: [...late, runningNote(inputs), ...derived], logging };
}

/** Returns the output of `--check-config`: the effective configuration, or its errors. */
function checkConfigOutput(inputs: Inputs, result: Resolution): Print {
  const { problems: optionErrors, notes, config } = reportOf(result);
  const { errors = [], warnings = [] } = config?.quotasFile ? checkQuotas(inputs, config, result) : {};
  const problems = [...optionErrors, ...errors];
  const prefix = result.problems[0]?.report === 'failedToVerify' ? `${failedToVerify}: ` : '';
  const stderr = prefix + joinLines([...problems, ...notes, ...warnings]);
  if (result.resolved === undefined || problems.length > 0) return printResult('', stderr, 1);
  return printResult(configText(result.resolved.config, result.resolved.origins), stderr, 0);
}

/** Validates `--quotas-file`. An invalid file fails only `--check-config`: a member starts without the rules. */
function checkQuotas(
  { readFile }: Inputs,
  config: Config,
  { resolved }: Resolution,
): { errors?: string[]; warnings?: string[] } {
  const file = readFile(config.quotasFile);
  if (!file.ok) return { errors: [`--quotas-file: ${file.why}`] };
  const rules = finish(parseRules(file.content));
  if (!rules.ok) return { errors: [`--quotas-file: ${config.quotasFile}: ${visibleText(rules.why)}`] };
  // Without the flag, the quota depends on the data directory, which this check does not read.
  const quotaBytes = resolved?.origins.has('quotaBackendBytes') ? quotaBytesOf(config.quotaBackendBytes) : Infinity;
  const memoryLimitBytes = config.memoryLimitBytes > 0 ? config.memoryLimitBytes : Infinity;
  const warnings = quotaWarnings(rules.value, config, quotaBytes, memoryLimitBytes);
  if (!config.clientCertAuth && rules.value.some(isForUsers))
    warnings.push('without --client-cert-auth, the rules for users apply only while authentication is enabled');
  return { warnings: warnings.map((text) => `--quotas-file: warning: ${visibleText(text)}`) };
}

function reportProblems(inputs: Inputs, first: Problem, result: Resolution): Start {
  const { early, late, logging } = result;
  const { why, suggestion, hint } = first;
  const others = reportOf(result).problems.slice(1);
  const more = others.length === 0 ? {} : { 'other-errors': others };
  const rejected = (lines: Partial<Notes>): Start => ({ kind: 'refused', exitCode: 1, early, late, logging, ...lines });
  switch (first.report) {
    case 'usage':
      return printResult(
        '',
        joinLines([
          why,
          ...(suggestion === undefined ? [] : [`did you mean ${suggestion}?`]),
          ...(hint === undefined ? [] : [hint]),
          ...others,
        ]) + usage,
        2,
      );
    case 'stderr':
      return printResult('', joinLines([why, ...others]), first.exitCode);
    case 'fatal':
      return rejected({ early: [...early, { ...first.note, fields: { ...first.note.fields, ...more } }] });
    case 'impossible':
      return rejected({ late: [...late, runningNote(inputs), { level: 'fatal', msg: why, fields: more }] });
    case 'failedToVerify': {
      const notes: Note[] = [
        { level: 'warn', msg: failedToVerify, fields: { error: why, 'did-you-mean': suggestion, hint, ...more } },
      ];
      if (why === unsetAdvertiseClientUrls)
        notes.push({ level: 'warn', msg: 'advertise client URLs are not set', fields: { error: why } });
      return rejected({ late: [...late, runningNote(inputs), ...notes] });
    }
  }
}

export const failedToVerify = 'failed to verify flags';

const runningNote = ({ argv }: Inputs): Note => ({
  level: 'info',
  msg: 'Running: ',
  fields: { args: redactArguments(argv) },
});
