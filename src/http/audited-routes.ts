/** Identifies the clients of HTTP requests outside the JSON gateway, and writes their audit log lines. */
import { utf8 } from '../base/bytes.js';
import type { Usage } from '../base/metrics/usage.js';
import { jsonTextField } from '../rpc/clients/audit-log.js';
import type { Meter } from '../rpc/clients/meter.js';
import type { Exchange, Serve } from './exchange.js';
import { credentialsOf } from './root-access.js';
import { changesPath } from './ui-api/settings-routes.js';

const v2Keys = '/v2/keys';
const auditedPaths = /^\/(v2|config|quorate)\//;
const writingMethods = ['PUT', 'POST', 'DELETE', 'PATCH'];

export const clientUsageOf = (meter: Meter, { head, login }: Exchange): Usage =>
  login?.isValid === true ? meter.ofUser(login.user) : meter.identify(credentialsOf(head));

const changeFields = (change: URLSearchParams): string =>
  ['set', 'reset', 'for']
    .filter((name) => change.has(name))
    .map((name) => jsonTextField(name, utf8(change.getAll(name).join(' '))))
    .join('');

/** Audits writes and failed logins. Logs the path without the query, which may hold a v2 value. */
export function withAudit(meter: Meter, serve: Serve): Serve {
  const { audit } = meter;
  if (audit === undefined) return serve;
  return (exchange) => {
    const { method, path, query, peer = '' } = exchange.head;
    if (!auditedPaths.test(path)) return serve(exchange);
    exchange.onStatus = (status, index) => {
      const { login } = exchange;
      const { name } = clientUsageOf(meter, exchange);
      const result = `,"result":"${status === 0 ? 'canceled' : status < 300 ? 'ok' : `status ${status}`}"`;
      if (login?.isValid === false)
        audit.write(name, peer, 'Authenticate', jsonTextField('user', utf8(login.user)) + result);
      if (!writingMethods.includes(method)) return;
      const change = path === changesPath ? new URLSearchParams(query) : undefined;
      if (change?.has('dry-run') && status === 200) return;
      const key = jsonTextField('key', utf8(path.slice(v2Keys.length)));
      const keys = path.startsWith(v2Keys) ? `,"keys":[{"op":"${method === 'DELETE' ? 'delete' : 'put'}"${key}}]` : '';
      audit.write(
        name,
        peer,
        method,
        `${jsonTextField('path', utf8(path))}${keys}${change ? changeFields(change) : ''}${result}${index ? `,"index":${index}` : ''}`,
      );
    };
    return serve(exchange);
  };
}
