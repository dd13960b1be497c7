// @ts-check
/** Reads the image's settings from the last stage of `deploy/Dockerfile`, so that both ways to build it agree. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';
import { ReleaseError } from './commands.js';

/** @type {(names: readonly string[]) => Record<string, object>} */
const setOf = (names) => Object.fromEntries(names.map((name) => [name, {}]));

/** @type {Record<string, (rest: string) => object>} The fields of the image's configuration that each instruction sets. */
const instructions = {
  COPY: () => ({}),
  ENV: (rest) => ({ Env: rest.split(' ') }),
  WORKDIR: (rest) => ({ WorkingDir: rest }),
  VOLUME: (rest) => ({ Volumes: setOf(rest.split(' ')) }),
  EXPOSE: (rest) => ({ ExposedPorts: setOf(rest.split(' ').map((port) => `${port}/tcp`)) }),
  ENTRYPOINT: (rest) => ({ Entrypoint: JSON.parse(rest) }),
  HEALTHCHECK(rest) {
    const nanoseconds = (/** @type {string} */ flag) =>
      1e9 * Number(new RegExp(`--${flag}=(\\d+)s`).exec(rest)?.[1] ?? 0);
    const Test = ['CMD', ...JSON.parse(rest.slice(rest.indexOf('[')))];
    const times = {
      Interval: nanoseconds('interval'),
      Timeout: nanoseconds('timeout'),
      StartPeriod: nanoseconds('start-period'),
    };
    return { Healthcheck: { Test, ...times } };
  },
};

/** @returns {object} */
export function imageSettings() {
  const text = readFileSync(join(root, 'deploy', 'Dockerfile'), 'utf8').replace(/ *\\\r?\n */g, ' ');
  const lastStage = text.split(/^FROM .*$/m).at(-1) ?? '';
  const fields = [...lastStage.matchAll(/^([A-Z]+) (.*)$/gm)].map(([, name = '', rest = '']) => {
    const read = instructions[name];
    if (read === undefined) throw new ReleaseError(`tools/release/dockerfile.js does not know the instruction ${name}`);
    return read(rest);
  });
  return Object.assign({}, ...fields);
}
