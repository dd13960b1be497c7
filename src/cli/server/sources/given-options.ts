/** Tracks the explicitly set options and their origins: a flag, an environment variable or the configuration file. */
import { type Parsed, parsed } from '../../../base/text/go-text.js';
import type { OldOption } from '../options/old-options.js';
import { anyOption, type Config, defaultConfig, type OptionName } from '../options.js';

/** An option of an older etcd. `key` is set if it is from the configuration file. */
export type OldSetting = {
  readonly option: OldOption;
  readonly value: unknown;
  readonly origin: string;
  readonly key?: string;
};

export class GivenOptions {
  readonly #values = new Map<OptionName, unknown>();
  readonly #origins = new Map<OptionName, string>();
  readonly #texts = new Map<OptionName, readonly string[]>();
  readonly #old = new Map<string, OldSetting>();
  /** The options whose values failed to parse. */
  readonly invalid: OptionName[] = [];

  has(name: OptionName): boolean {
    return this.#values.has(name);
  }

  /** Parses the value of a flag or variable. An empty list of URLs keeps the earlier value. */
  read(name: OptionName, text: string, origin: string): Parsed<unknown> {
    const { type, fallback } = anyOption(name);
    const result = type.parse(text, this.has(name) ? this.#values.get(name) : fallback);
    if (result.ok) this.set(name, result.value, origin, text);
    else this.invalid.push(name);
    return result.ok ? parsed(result.value) : result;
  }

  /** Parses the value of an old flag or its variable. */
  readOld(option: OldOption, text: string, origin: string): Parsed<unknown> {
    const result = option.type.parse(text, undefined);
    if (result.ok) this.setOld({ option, value: result.value, origin });
    return result;
  }

  /** Records an old option. If it is repeated, the last value wins. */
  setOld(setting: OldSetting): void {
    this.#old.set(setting.key ?? setting.origin, setting);
  }

  /** The old options that were set. `translate.ts` maps them to current ones. */
  get old(): readonly OldSetting[] {
    return [...this.#old.values()];
  }

  /** The raw strings from which the option's value was parsed. */
  textsOf(name: OptionName): readonly string[] {
    return this.#texts.get(name) ?? [];
  }

  unset(name: OptionName): void {
    this.#values.delete(name);
    this.#origins.delete(name);
  }

  set(name: OptionName, value: unknown, origin: string, text?: string): void {
    if (text !== undefined) this.#texts.set(name, [...this.textsOf(name), text]);
    this.#values.set(name, value);
    this.#origins.set(name, origin);
  }

  /** The origin of each option, such as `--name`, `ETCD_NAME` or the configuration file's path. */
  get origins(): ReadonlyMap<OptionName, string> {
    return this.#origins;
  }

  get flags(): readonly string[] {
    const old = this.old.flatMap(({ option }) => option.flag ?? []);
    return [...[...this.#values.keys()].map((name) => anyOption(name).flag), ...old];
  }

  /** The full configuration, with defaults for unset options. */
  get config(): Config {
    return { ...defaultConfig(), ...Object.fromEntries(this.#values) };
  }
}
