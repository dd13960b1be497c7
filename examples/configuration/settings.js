/**
 * Settings that change while a program runs.
 *
 *     const settings = await Settings.open(etcd, 'web', schema, 'web.settings.json');
 *     settings.values.greeting;                              // always the newest
 *     settings.on('change', (name, value) => ...);           // for what has to be built anew
 *
 * An invalid value changes nothing. While etcd is away, everything stays as it was, also over a restart: the last
 * settings are in a file.
 */
import { EventEmitter } from 'node:events';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';

/** For example, after the program's user was not allowed to read its settings. */
const retryMs = 10_000;

export class Settings extends EventEmitter {
  values;
  #etcd;
  #schema;
  #copy;

  static async open(etcd, app, schema, copy) {
    const settings = new Settings(etcd.collection(`configuration/${app}/`), schema, copy);
    const ready = settings.#follow();
    const last = settings.#lastKnown();
    if (last === undefined) await ready;
    else {
      Object.assign(settings.values, last);
      ready.catch((cause) => settings.#followLater(cause));
    }
    return settings;
  }

  constructor(etcd, schema, copy) {
    super();
    this.#etcd = etcd;
    this.#schema = schema;
    this.#copy = copy;
    this.values = Object.fromEntries(Object.entries(schema).map(([name, { fallback }]) => [name, fallback]));
  }

  /** Resolves when all settings are up to date for the first time. */
  async #follow() {
    const mirror = this.#etcd.mirror();
    mirror.on('change', ({ key, pair }) => this.#change(key, pair));
    mirror.on('error', (cause) => this.#followLater(cause));
    await mirror.ready;
    // Some may have been deleted since the last run.
    for (const name of Object.keys(this.#schema)) this.#change(name, mirror.get(name));
  }

  #followLater(cause) {
    console.log(`settings are not up to date: ${cause.message}`);
    setTimeout(() => this.#follow().catch((next) => this.#followLater(next)), retryMs).unref();
  }

  #change(name, pair) {
    const rule = this.#schema[name];
    if (rule === undefined) return;
    const old = this.values[name];
    try {
      const value = pair === undefined ? rule.fallback : pair.value;
      if (!rule.accepts(value)) throw new Error(`it must be ${rule.what}`);
      if (isDeepStrictEqual(value, old)) return;
      this.values[name] = value;
    } catch (cause) {
      return console.log(`setting ${name} stays ${JSON.stringify(old)}: ${cause.message}`);
    }
    this.#keep();
    this.emit('change', name, this.values[name]);
  }

  /** A crash leaves either the old file or the new one. */
  #keep() {
    writeFileSync(`${this.#copy}.new`, JSON.stringify(this.values));
    renameSync(`${this.#copy}.new`, this.#copy);
  }

  #lastKnown() {
    try {
      return JSON.parse(readFileSync(this.#copy, 'utf8'));
    } catch {
      return undefined;
    }
  }
}
