/** Reports what a member would say about a command line, an environment and a configuration file, without starting one. */

import { readFile } from '../read-options.js';
import { parseCommandLine } from '../sources/command-line.js';
import type { Environment } from '../sources/environment.js';
import { examine, type FileContent } from './examine.js';
import { type OptionsReport, reportOf } from './options-report.js';

export interface OptionsToCheck {
  /** The arguments after the program's name. */
  readonly args?: readonly string[];
  /** The member's variables. Those of this process are never used. */
  readonly environment?: Environment;
  /**
   * The text of the configuration file, which replaces flags and variables. Without it, a file that they name is read
   * from the disk.
   */
  readonly file?: string | undefined;
  /** The Node that will run the member. By default, this one. */
  readonly nodeVersion?: string;
}

/** Files that the options name, such as certificates, are not opened. */
export function checkOptions({
  args = [],
  environment = {},
  file,
  nodeVersion = process.versions.node,
}: OptionsToCheck): OptionsReport {
  const line = parseCommandLine(file === undefined ? args : ['--config-file=the configuration file', ...args]);
  if (line.kind === 'help' || line.version)
    return { problems: ['--help and --version start no member'], notes: [], oldOptions: [], config: undefined };
  const read = file === undefined ? readFile : (): FileContent => ({ ok: true, content: file });
  const inputs = { argv: ['quorate', ...args], environment, readFile: read, defaultHost: undefined, nodeVersion };
  return reportOf(examine({ ...inputs, platform: process.platform }, line));
}
