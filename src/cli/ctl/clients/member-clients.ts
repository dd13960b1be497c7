/** Lists and moves the clients of one member. The request goes to that member, which checks the user's own login. */
import { idToHex } from '../../../base/ids.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { EtcdError } from '../../../client/errors.js';
import type { ClientsReport, ClientsSummary } from '../../../diagnosis/clients.js';
import { maintenanceService } from '../../../gen/api.js';
import type { ClientAction } from '../../../http/ui-api/client-routes.js';
import { findMemberInfos, type MemberInfo } from '../diagnostics/member-info.js';
import { exitCode, Failure, goErrorText, isExpected } from '../failure.js';
import { QuorateApi, RouteMissing } from '../quorate-api.js';
import type { Session } from '../session.js';
import type { ExaminedMember } from './health-check.js';

type Parameters = Readonly<Record<string, string>>;

export class MemberClients {
  readonly info: MemberInfo;
  /** Safe to print. */
  readonly name: string;
  readonly #session: Session;
  readonly #api: QuorateApi;

  constructor(session: Session, info: MemberInfo) {
    this.#session = session;
    this.info = info;
    this.name = visibleText(info.name);
    this.#api = new QuorateApi(session, `the clients of ${info.name}`, [info.endpoint]);
  }

  async summary(): Promise<ClientsSummary> {
    return (await this.#request('GET', '', { summary: '' })) as ClientsSummary;
  }

  async report(filter: { readonly address?: string } = {}): Promise<ClientsReport> {
    return (await this.#request('GET', '', filter)) as ClientsReport;
  }

  async act(action: ClientAction, parameters: Parameters = {}): Promise<ClientsSummary & { readonly moved?: number }> {
    return (await this.#request('POST', `/${action}`, parameters)) as ClientsSummary;
  }

  async examine(): Promise<ExaminedMember> {
    const responds = this.info.status !== undefined;
    const member = {
      id: idToHex(this.info.id),
      name: this.name,
      isLearner: this.info.isLearner,
      responds,
      isDrained: false,
      unreached: [],
    };
    const failed = (problem: string, cause: unknown) =>
      isExpected(cause) ? { ...member, problem: `${problem}: ${goErrorText(cause)}` } : Promise.reject(cause);
    if (!responds) return { ...member, problem: 'does not respond' };
    try {
      await this.#applyEntry();
    } catch (cause) {
      const isLearner = cause instanceof EtcdError && cause.is('notSupportedForLearner');
      return isLearner
        ? { ...member, problem: 'is a learner, so promote or remove it first' }
        : failed('cannot complete a write', cause);
    }
    return this.summary().then(
      ({ isDrained, unreached }) => ({ ...member, isDrained, unreached, problem: undefined }),
      // etcd and older releases have no summary, and cannot be drained.
      (cause) =>
        cause instanceof RouteMissing ? { ...member, problem: undefined } : failed('is in an unknown state', cause),
    );
  }

  /** Lists the alarms. That changes nothing, but goes through the log, and ends when this member has applied it. */
  async #applyEntry(): Promise<void> {
    const channel = await this.#session.channel();
    await channel.logIn(this.#session.connectTimeoutMs);
    const options = { endpoint: this.info.endpoint, timeoutMs: this.#session.durationMs('command-timeout') };
    await channel.call(maintenanceService.alarm, {}, options);
  }

  async #request(method: string, path: string, parameters: Parameters): Promise<unknown> {
    if (this.info.status === undefined) throw new Failure(`${this.name} does not respond`, exitCode.error);
    const query = new URLSearchParams({ member: idToHex(this.info.id), ...parameters });
    return this.#api.fetch(method, `/quorate/connections${path}?${query}`);
  }
}

/** Returns all members, sorted by name. One that does not respond has no status. */
export async function findMemberClients(session: Session): Promise<MemberClients[]> {
  return (await findMemberInfos(session)).map((info) => new MemberClients(session, info));
}

export const examineAll = (members: readonly MemberClients[]): Promise<ExaminedMember[]> =>
  Promise.all(members.map((member) => member.examine()));

/** Asks all members at once. It warns of each that fails, and rejects if all do. */
export async function askEach<Result>(
  session: Session,
  members: readonly MemberClients[],
  ask: (member: MemberClients) => Promise<Result>,
): Promise<{ readonly member: MemberClients; readonly result: Result }[]> {
  const failures: unknown[] = [];
  const results = await Promise.all(
    members.map((member) =>
      ask(member).then(
        (result) => [{ member, result }],
        (cause: unknown) => {
          if (!isExpected(cause)) throw cause;
          failures.push(cause);
          return [];
        },
      ),
    ),
  );
  if (failures.length > 0 && failures.length === members.length) throw failures.at(-1);
  for (const cause of failures) session.output.err(`Warning: ${goErrorText(cause)}\n`);
  return results.flat();
}
