/**
 * Reads `--auth-token`: `simple`, nothing, or `jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m`. Errors are
 * etcd's.
 */
import { readFileSync } from 'node:fs';
import { noTokens, type Tokens } from '../../auth/tokens.js';
import type { Logger } from '../../base/logger.js';
import { parseDurationMs } from '../../base/text/go-text.js';
import { JsonWebTokens, jwtAlgorithms } from './json-web-tokens.js';

const invalidOptions = 'auth: invalid auth options';
const jwtOptionNames = ['sign-method', 'pub-key', 'priv-key', 'ttl'];
const defaultJwtTtl = '5m';

/** Returns undefined for simple tokens, which the member provides itself. Throws if the option is invalid. */
export function tokensOf(option: string, log: Logger): Tokens | undefined {
  const [type = '', ...settings] = option.split(',');
  const options = settingsOf(option, settings, log);
  switch (type) {
    case 'simple':
      log.warn('simple token is not cryptographically signed');
      return undefined;
    case 'jwt':
      return jsonWebTokens(options, log);
    case '':
      return noTokens;
    default:
      log.warn('unknown token type', { type, error: invalidOptions });
      throw new Error(invalidOptions);
  }
}

function settingsOf(option: string, settings: readonly string[], log: Logger): ReadonlyMap<string, string> {
  const options = new Map<string, string>();
  for (const setting of settings) {
    const [name = '', value, ...rest] = setting.split('=');
    if (value === undefined || rest.length > 0 || options.has(name)) {
      log.error('invalid token option', { option, ...(options.has(name) && { 'duplicate-parameter': name }) });
      throw new Error(invalidOptions);
    }
    options.set(name, value);
  }
  return options;
}

function jsonWebTokens(options: ReadonlyMap<string, string>, log: Logger): Tokens {
  const algorithm = options.get('sign-method') ?? '';
  const lifetimeMs = parseDurationMs(options.get('ttl') || defaultJwtTtl);
  const read = (name: string) => {
    const path = options.get(name);
    return path ? readFileSync(path) : undefined;
  };
  let keys: { readonly privateKey?: Buffer | undefined; readonly publicKey?: Buffer | undefined };
  try {
    if (lifetimeMs === undefined) throw new Error(`time: invalid duration "${options.get('ttl')}"`);
    keys = { publicKey: read('pub-key'), privateKey: read('priv-key') };
    if (!jwtAlgorithms.has(algorithm)) throw new Error('auth: invalid auth signature method');
  } catch (cause) {
    log.error('problem loading JWT options', { error: cause instanceof Error ? cause.message : String(cause) });
    throw new Error(invalidOptions);
  }
  const unknown = [...options.keys()].filter((name) => !jwtOptionNames.includes(name));
  if (unknown.length > 0) log.warn('unknown JWT options', { keys: unknown });
  return new JsonWebTokens({ ...keys, algorithm, lifetimeMs, log });
}
