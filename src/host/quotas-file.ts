/**
 * Reads `--quotas-file`, and reads it again every second. Polling also notices a replaced file or link, as in a ConfigMap.
 *
 * A change applies only after two consecutive reads match, because a half-written file can parse but lack most rules.
 */

import { readFile, stat } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { errorText } from '../base/error-text.js';
import type { Logger } from '../base/logger.js';
import type { Work } from '../base/tasks/work.js';
import { type Parsed, parseFailure } from '../base/text/go-text.js';
import { decodeTextFile } from '../base/text/text-file.js';
import { checksumOf, type Rule, type RulesSource, rulesFromYaml } from '../quotas/rules.js';
import { readYaml } from './yaml-reader.js';

const pollMs = 1000;
const fileBytesMax = 256 << 10;
const tooLarge = 'larger than 256 KiB';

/** Parses YAML or JSON. It yields between slices, because a thousand rules would block a running member. */
export function* parseRules(content: string): Work<Parsed<readonly Rule[]>> {
  if (content.length > fileBytesMax) return parseFailure(tooLarge);
  try {
    // Every value stays text, so that the user `007` keeps its name. Only a missing one is null.
    const missing = { tag: 'tag:yaml.org,2002:null', default: true, test: /^(~|null|)$/, resolve: () => null };
    const options = { schema: 'failsafe', customTags: [missing], merge: true, logLevel: 'error' as const };
    const { documents, errors } = yield* readYaml(content, options);
    const [error] = errors;
    if (error !== undefined) return parseFailure(`line ${error.line}: ${error.message}`);
    yield;
    const values = documents
      .map((document) => document.toJS({ maxAliasCount: 10_000 }))
      .filter((value) => value !== null);
    return values.length > 1 ? parseFailure('more than one YAML document') : rulesFromYaml(values[0]);
  } catch (cause) {
    return parseFailure(errorText(cause));
  }
}

export class QuotasFile implements RulesSource {
  rules: readonly Rule[] = [];
  fault: string | undefined = undefined;
  readonly #path: string;
  readonly #log: Logger;
  #warningsOf: (rules: readonly Rule[]) => readonly string[] = () => [];
  #lastRead: Parsed<string> | undefined;
  #applied: Parsed<string> | undefined;

  constructor(path: string, log: Logger) {
    this.#path = path;
    this.#log = log;
  }

  /** Reads the file now, and then for as long as the process runs. It never rejects. */
  async startPolling(): Promise<void> {
    await this.poll();
    setTimeout(() => void this.startPolling(), pollMs).unref();
  }

  /** Sets the function that finds warnings in the rules. They are logged now, and after each reload. */
  setWarningCheck(warningsOf: (rules: readonly Rule[]) => readonly string[]): void {
    this.#warningsOf = warningsOf;
    this.#warn();
  }

  #warn(): void {
    for (const warning of this.#warningsOf(this.rules))
      this.#log.warn('check the quotas file', { path: this.#path, warning });
  }

  async poll(): Promise<void> {
    const read = await this.#read();
    const isStable = isSame(read, this.#lastRead ?? read);
    this.#lastRead = read;
    if (!isStable || isSame(read, this.#applied)) return;
    this.#applied = read;
    this.#apply(read.ok ? await runInSlices(parseRules(read.value)) : read);
  }

  async #read(): Promise<Parsed<string>> {
    try {
      // Stat first, because opening a FIFO would block a thread-pool thread that the WAL needs.
      const found = await stat(this.#path);
      if (!found.isFile()) return parseFailure('not a regular file');
      // UTF-16 takes two bytes for each character.
      return found.size > 2 * fileBytesMax ? parseFailure(tooLarge) : decodeTextFile(await readFile(this.#path));
    } catch (cause) {
      return parseFailure(errorText(cause));
    }
  }

  #apply(parsed: Parsed<readonly Rule[]>): void {
    const path = this.#path;
    this.fault = parsed.ok ? undefined : parsed.why;
    if (!parsed.ok)
      return this.#log.error('cannot use the quotas file', {
        path,
        error: parsed.why,
        'rules-in-force': this.rules.length,
      });
    // Keep the old array if the rules are equal, so that editing a comment does not reset the rejection counters.
    if (JSON.stringify(parsed.value) !== JSON.stringify(this.rules)) this.rules = parsed.value;
    this.#log.info('loaded the quotas file', { path, rules: this.rules.length, checksum: checksumOf(this.rules) });
    this.#warn();
  }
}

const isSame = (a: Parsed<string>, b: Parsed<string> | undefined): boolean =>
  a.ok ? b?.ok === true && a.value === b.value : b?.ok === false && a.why === b.why;

async function runInSlices<T>(work: Work<T>): Promise<T> {
  for (let step = work.next(); ; step = work.next()) {
    if (step.done === true) return step.value;
    await nextTurn();
  }
}
