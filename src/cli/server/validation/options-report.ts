/** All problems and warnings of a configuration, as lines for a person. */
import { withoutCredentials } from '../../../base/redact.js';
import type { Config } from '../options.js';
import type { Translation } from '../sources/translate.js';
import type { Findings, Problem } from './examine.js';
import { noteText } from './note.js';
import { startFaults } from './start-fault.js';

export interface OptionsReport {
  /** Why a member would not start. The first is the error that etcd would report, if etcd has it too. */
  readonly problems: readonly string[];
  /** The warnings that a member would log. One of them names all of `oldOptions`. */
  readonly notes: readonly string[];
  /** The options of older versions of etcd, with what replaces each, or why it has no effect. */
  readonly oldOptions: readonly Translation[];
  /**
   * The configuration in force, which may hold passwords. If there are problems, it has what could be read, and is
   * undefined if the configuration file could not be read at all.
   */
  readonly config: Config | undefined;
}

export function reportOf({ problems, notes, translations, config, settled }: Findings): OptionsReport {
  const later = config === undefined ? [] : startFaults(config);
  const shown = (lines: readonly string[]) => lines.map((line) => withoutCredentials(line));
  return {
    problems: shown([...problems.map(problemText), ...later]),
    notes: shown(notes.filter(({ level }) => level !== 'info').map(noteText)),
    oldOptions: translations,
    config: settled?.config ?? config,
  };
}

const problemText = ({ why, meant }: Problem): string =>
  meant === undefined ? why : `${why} (did you mean ${meant}?)`;
