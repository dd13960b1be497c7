/** The browser's replacement for `src/cli/ctl/quorate-api.ts`: it calls this member, as the user who is logged in. */
import { visibleText } from '../../src/base/text/visible-text';
import { exitCode, Failure } from '../../src/cli/ctl/failure';
import type { QuorateApi as Original } from '../../src/cli/ctl/quorate-api';
import type { Session } from '../../src/cli/ctl/session';
import type { ClientsReport } from '../../src/diagnosis/clients';
import type { Cluster, MemberReports } from '../../src/http/ui-api/views';
import { fetchJson, readSettings } from '../api/api';
import { canChange } from '../api/can-change';
import { ApiError, errorMessage, isDenial } from '../api/errors';
import { ownEndpoint, readOnlyText } from './connect';
import { deadlineIn, running } from './interruption';
import { needsShell, Rejection } from './rejections';

/** Never thrown here, because the member that serves the page has every route. */
export class RouteMissing extends Failure {}

export class RequestRejected extends Failure {}

export class QuorateApi implements Pick<Original, 'fetch'> {
  readonly #session: Session;
  readonly #subject: string;

  constructor(session: Session, subject: string) {
    this.#session = session;
    this.#subject = subject;
  }

  async fetch(method: string, path: string, timeoutMs = this.#session.durationMs('command-timeout')): Promise<unknown> {
    const signal = deadlineIn(timeoutMs);
    try {
      return await (method === 'GET' ? read(path, signal) : change(path, signal));
    } catch (cause) {
      running.stopped.throwIfAborted();
      if (cause instanceof Rejection) throw cause;
      const reason = visibleText(signal.aborted ? 'context deadline exceeded' : errorMessage(cause));
      const isRejected = method !== 'GET' && cause instanceof ApiError && !isDenial(reason);
      if (isRejected) throw new RequestRejected(reason, exitCode.badArguments);
      throw new Failure(`cannot fetch ${this.#subject} from ${ownEndpoint}: ${reason}`, exitCode.error);
    }
  }
}

const queryOf = (path: string) => new URL(path, location.origin).searchParams;

/** The ID of the member that a request is meant for, unless that is this one. */
async function otherMemberIn(path: string, signal: AbortSignal): Promise<string | undefined> {
  const member = queryOf(path).get('member');
  if (member === null) return undefined;
  const { seenFrom } = await fetchJson<Cluster>('quorate/cluster?seconds=0&minutes=0', undefined, signal);
  return member === seenFrom ? undefined : member;
}

async function read(path: string, signal: AbortSignal): Promise<unknown> {
  const other = await otherMemberIn(path, signal);
  if (other === undefined) return fetchJson(path.slice(1), undefined, signal);
  // This member fetches the busiest connections of the others, but nothing else about them.
  if (path !== `/quorate/connections?member=${other}`) throw needsOthers();
  const { members } = await fetchJson<MemberReports<ClientsReport>>('quorate/clients', undefined, signal);
  const report = members.find(({ id }) => id === other)?.told?.[0];
  if (report === undefined) throw new Error('that member has sent no report');
  return report;
}

/** `config` begins with a dry run at every member, so a rejection here comes before any member has changed. */
async function change(path: string, signal: AbortSignal): Promise<unknown> {
  // `send` does this only for the paths below `v3/`.
  await readSettings(signal);
  if (!canChange.value) throw new Rejection(readOnlyText);
  if ((await otherMemberIn(path, signal)) !== undefined) throw needsOthers();
  return fetchJson(path.slice(1), {}, signal);
}

const needsOthers = () => needsShell(running.name, 'others');
