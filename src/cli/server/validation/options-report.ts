/** A human-readable report of a configuration's errors and warnings. */
import { withoutCredentials } from '../../../base/text/redact.js';
import type { Config } from '../options.js';
import type { Translation } from '../sources/translate.js';
import { noteText } from './note.js';
import type { Problem, Resolution } from './resolve-config.js';
import { startupErrors } from './startup-errors.js';

export interface OptionsReport {
  /** The errors that would prevent startup. Any error that etcd would report comes first. */
  readonly problems: readonly string[];
  /** The warnings that a member would log. One of them names all of `oldOptions`. */
  readonly notes: readonly string[];
  /** The options of older versions of etcd, with what replaces each, or why it has no effect. */
  readonly oldOptions: readonly Translation[];
  /**
   * The effective configuration, which may contain passwords. It is partial if there are problems, and undefined if the
   * configuration file is unreadable.
   */
  readonly config: Config | undefined;
}

export function reportOf({ problems, notes, translations, config, resolved }: Resolution): OptionsReport {
  const startErrors = config === undefined ? [] : startupErrors(config);
  const redact = (lines: readonly string[]) => lines.map((line) => withoutCredentials(line));
  return {
    problems: redact([...problems.map(problemText), ...startErrors]),
    notes: redact(notes.filter(({ level }) => level !== 'info').map(noteText)),
    oldOptions: translations,
    config: resolved?.config ?? config,
  };
}

const problemText = ({ why, suggestion, hint }: Problem): string =>
  suggestion !== undefined ? `${why} (did you mean ${suggestion}?)` : hint !== undefined ? `${why} (${hint})` : why;
