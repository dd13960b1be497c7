/** Lists and moves the clients of one member. The request goes to that member, which checks the user's own login. */
import { idToHex } from '../../../base/ids.js';
import { visibleText } from '../../../base/text/visible-text.js';
import type { ClientsReport, ClientsSummary } from '../../../diagnosis/clients.js';
import type { ClientAction } from '../../../http/ui-api/client-routes.js';
import { entriesBehind } from '../diagnostics/diagnosis.js';
import { fetchMemberInfo, findMembers, type MemberInfo, withoutForeign } from '../diagnostics/member-info.js';
import { exitCode, Failure, goErrorText, isExpected } from '../failure.js';
import { QuorateApi, RouteMissing } from '../quorate-api.js';
import type { Session } from '../session.js';
import type { CheckedMember } from './health-check.js';

type Parameters = Readonly<Record<string, string>>;

export class MemberClients {
  readonly info: MemberInfo;
  /** Safe to print. */
  readonly name: string;
  readonly #api: QuorateApi;

  constructor(session: Session, info: MemberInfo) {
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

  async #request(method: string, path: string, parameters: Parameters): Promise<unknown> {
    if (this.info.status === undefined) throw new Failure(`${this.name} does not respond`, exitCode.error);
    const query = new URLSearchParams({ member: idToHex(this.info.id), ...parameters });
    return this.#api.fetch(method, `/quorate/connections${path}?${query}`);
  }
}

/** Returns all members, sorted by name. One that does not respond has no status. */
export async function findMemberClients(session: Session): Promise<MemberClients[]> {
  session.configure();
  const timeoutMs = Math.max(2000, session.durationMs('dial-timeout'));
  const infos = await fetchMemberInfo(session, await findMembers(session, timeoutMs), timeoutMs);
  const own = withoutForeign(infos);
  return infos.map((info) => new MemberClients(session, own.includes(info) ? info : { ...info, status: undefined }));
}

/** etcd and older releases have no summary, and cannot be drained. After any other error, the state is unknown. */
function unknownSummary(cause: unknown): CheckedMember['summary'] {
  if (!isExpected(cause)) throw cause;
  if (cause instanceof RouteMissing) return undefined;
  return {
    isDrained: false,
    problem: `is in an unknown state: ${goErrorText(cause)}`,
    unreached: [],
    needingSnapshot: [],
  };
}

/** Adds each member's summary to its status. */
export function checkedMembers(members: readonly MemberClients[]): Promise<CheckedMember[]> {
  const infos = members.map(({ info }) => info);
  const describe = async (member: MemberClients): Promise<CheckedMember> => {
    const { id, isLearner, status } = member.info;
    const leader = status?.leader ? idToHex(status.leader) : '';
    return {
      id: idToHex(id),
      name: member.name,
      isLearner,
      status: status && { leader, term: status.raftTerm, behindEntries: entriesBehind(member.info, infos) },
      summary: await member.summary().catch(unknownSummary),
    };
  };
  return Promise.all(members.map(describe));
}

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
