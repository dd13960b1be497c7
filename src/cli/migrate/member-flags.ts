/** Checks how Quorate would treat etcd's flags, environment variables and configuration file. */
import { basename } from 'node:path';
import type { Config } from '../server/options.js';
import { checkOptions } from '../server/validation/check-options.js';
import { type Finding, note, obstacle } from './findings.js';

export interface MemberFlags {
  /** The part of the configuration that could be parsed. */
  readonly config: Config | undefined;
  readonly findings: readonly Finding[];
}

/** Checks a member's flags. `words` may begin with the program name, as in a unit file or a manifest. */
export function examineFlags(words: readonly string[], environment: NodeJS.ProcessEnv): MemberFlags {
  const args = /^(etcd|quorate)/.test(basename(words[0] ?? '')) && !words[0]?.startsWith('-') ? words.slice(1) : words;
  const { problems, notes, oldOptions, config } = checkOptions({ args, environment });
  const findings = [
    ...problems.map((problem) => obstacle(`The member would not start: ${problem}`)),
    ...oldOptions.map((old) =>
      note(
        'use' in old
          ? `${old.given} is accepted, and is now ${old.use}.`
          : `${old.given} has no effect: ${old.ignoredBecause}.`,
      ),
    ),
    // Skip the warning about old options, which are already listed above.
    ...notes
      .filter((warning) => !warning.startsWith('accepted options of an older etcd'))
      .map((warning) => note(`The member would warn: ${warning}`)),
  ];
  return { config, findings };
}
