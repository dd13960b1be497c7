/** Asks a running cluster about its continuous backup. */
import { parseJson } from '../../../base/json.js';
import { visibleText } from '../../../base/visible-text.js';
import { EtcdError } from '../../../client/errors.js';
import { authService } from '../../../gen/api.js';
import type { BackupReport, MemberReports } from '../../../http/ui-api/views.js';
import { endpointsOf } from '../connect.js';
import { errorText, exitCode, Failure } from '../failure.js';
import { requestAt } from '../metrics.js';
import type { Session } from '../session.js';

export type NamedReport = BackupReport & { readonly name: string };

export class BackupApi {
  readonly #session: Session;
  #token = '';
  /** The one that answered last comes first. */
  #endpoints: readonly string[];

  /** `preferred` are tried before the endpoints of the command line, which may be members that run etcd. */
  constructor(session: Session, preferred: readonly string[] = []) {
    this.#session = session;
    this.#endpoints = preferred;
  }

  /** One for each member that answers and makes backups. */
  async reports(): Promise<NamedReport[]> {
    const { members = [] }: Partial<MemberReports<BackupReport>> = Object(await this.#ask('GET', '/quorate/backups'));
    return members.flatMap(({ name, told }) => (told ?? []).map((report) => ({ ...report, name })));
  }

  /** The chains that members know as the cluster's. Undefined if none tells, as with etcd or a proxy. */
  async chains(): Promise<string[] | undefined> {
    // Users other than root get only the chain of the member that they ask.
    const ofOneMember = async () => [Object(await this.#ask('GET', '/quorate/backups/chain'))];
    const reports: { chain?: unknown }[] | undefined = await this.reports()
      .catch(ofOneMember)
      .catch(() => undefined);
    return reports?.flatMap(({ chain }) => (typeof chain === 'string' && chain !== '' ? [chain] : []));
  }

  /** Returns the log entry that the snapshot will include. */
  async requestSnapshot(): Promise<number> {
    return Number(Object(await this.#ask('POST', '/quorate/backups/snapshot')).index);
  }

  async #ask(method: string, path: string): Promise<unknown> {
    const timeoutMs = this.#session.durationMs('command-timeout');
    let why = '';
    for (const endpoint of new Set([...this.#endpoints, ...(await endpointsOf(this.#session))])) {
      const send = () =>
        requestAt(this.#session, endpoint, {
          method,
          path,
          timeoutMs,
          headers: this.#token === '' ? {} : { Authorization: this.#token },
        }).catch((cause: unknown) => ({ status: 0, body: errorText(cause) }));
      let reply = await send();
      if ([401, 403].includes(reply.status) && (await this.#logIn())) reply = await send();
      if (reply.status === 200) {
        this.#endpoints = [endpoint];
        return parseJson(reply.body);
      }
      why = `${endpoint}: ${reply.status === 404 ? 'this is etcd, a proxy or an older release' : reply.body.trim().slice(0, 400)}`;
    }
    throw new Failure(visibleText(`cannot ask for the state of the backup at ${why}`), exitCode.error);
  }

  async #logIn(): Promise<boolean> {
    const { user: name, password, authToken = '' } = await this.#session.identity();
    try {
      this.#token =
        name && password ? (await this.#session.call(authService.authenticate, { name, password })).token : authToken;
    } catch (cause) {
      if (!(cause instanceof EtcdError && cause.is('authNotEnabled'))) throw cause;
    }
    return this.#token !== '';
  }
}

/** The details behind the findings of `doctor`. */
export function problemLines(reports: readonly NamedReport[]): string[] {
  const flags = new Set(reports.flatMap(({ differingFlags }) => differingFlags));
  const lines = reports
    .filter(({ error }) => error !== '')
    .map(({ name, error }) => `Backup error on ${name}: ${error}`);
  if (flags.size > 0) lines.push(`Backup flags that differ: ${[...flags].join(', ')}`);
  return lines.map((line) => `${visibleText(line)}\n`);
}
