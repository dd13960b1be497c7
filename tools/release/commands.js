// @ts-check
/** Runs the programs that build and publish a release. */
import { spawnSync } from 'node:child_process';

/** A failure whose message says all that the user needs. */
export class ReleaseError extends Error {}

/**
 * Returns the output. Throws unless the program succeeds.
 *
 * @param {string} program
 * @param {readonly string[]} args
 * @param {{ cwd?: string, env?: NodeJS.ProcessEnv }} [options]
 * @returns {string}
 */
export function command(program, args, { cwd, env } = {}) {
  const { error, status, signal, stdout, stderr } = spawnSync(program, args, {
    cwd,
    // These variables would change what is built.
    env: { ...process.env, LC_ALL: 'C', NODE_OPTIONS: undefined, TAR_OPTIONS: undefined, GZIP: undefined, ...env },
    encoding: 'utf8',
  });
  if (error !== undefined) throw new ReleaseError(`${program}: ${error.message}`);
  if (status === 0) return stdout;
  throw new ReleaseError(`${program} ${args.join(' ')} ended with ${status ?? signal}:\n${stdout}${stderr}`);
}

/**
 * Like `command`, but returns undefined if the program fails with a message that matches `notFound`. Other failures
 * still throw, so that an outage is never taken for absence.
 *
 * @param {string} program
 * @param {readonly string[]} args
 * @param {RegExp} notFound
 */
export function lookUp(program, args, notFound) {
  try {
    return command(program, args);
  } catch (error) {
    if (error instanceof ReleaseError && notFound.test(error.message)) return undefined;
    throw error;
  }
}

/** @param {string} program */
export const isInstalled = (program) => spawnSync(program, ['--version'], { stdio: 'ignore' }).error === undefined;

/** @param {readonly string[]} others Programs that only some runs need. Each has the name of its Debian package. */
export function requirePrograms(others) {
  if (process.platform !== 'linux' || !isInstalled('apt-get'))
    throw new ReleaseError('a release is built on Debian or Ubuntu, or in a container of either');
  const missing = ['tar', 'gzip', 'patchelf', ...others].filter((program) => !isInstalled(program));
  if (missing.length > 0) throw new ReleaseError(`programs are missing: run "apt-get install ${missing.join(' ')}"`);
}
