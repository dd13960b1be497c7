/** Options for the v2 HTTP proxy mode, which etcd supported up to 3.5. */
import { parsed } from '../../../base/text/go-text.js';
import { option } from './option.js';
import { oneOf, uint, type ValueType } from './value-types.js';

const modeNames = oneOf(['off', 'readonly', 'on']);
/** The type of `--proxy`. It also accepts booleans, because YAML parses unquoted `on` and `off` as such. */
const mode: ValueType<string> = {
  ...modeNames,
  fromFile: (value, fallback) =>
    typeof value === 'boolean' ? parsed(value ? 'on' : 'off') : modeNames.fromFile(value, fallback),
};

export const proxy = {
  proxy: option(
    'proxy',
    'off',
    mode,
    'Run as a proxy instead of as a member: "on", "readonly" (only GET requests) or "off". ' +
      'The proxy forwards HTTP requests to the members in --initial-cluster.',
  ),
  proxyFailureWaitMs: option(
    'proxy-failure-wait',
    5000,
    uint,
    'Milliseconds before the proxy retries a failed member.',
  ),
  proxyRefreshIntervalMs: option(
    'proxy-refresh-interval',
    30_000,
    uint,
    "Milliseconds between refreshes of the proxy's member list.",
  ),
  proxyDialTimeoutMs: option(
    'proxy-dial-timeout',
    1000,
    uint,
    'Timeout in milliseconds for connecting to a member. 0 means no limit.',
  ),
  proxyWriteTimeoutMs: option(
    'proxy-write-timeout',
    5000,
    uint,
    'Timeout in milliseconds for writing a request to a member. 0 means no limit.',
  ),
  proxyReadTimeoutMs: option(
    'proxy-read-timeout',
    0,
    uint,
    "Timeout in milliseconds for reading a member's response. 0 means no limit, which long polls need.",
  ),
};
