/** Sends API requests. They go only to the member that serves this page. */
import { signal } from '@preact/signals';
import { dashboardHeader } from '../../src/http/dashboard-requests';
import type { Cluster, PageSettings, Startup } from '../../src/http/ui-api/views';
import { checkAccess, logOut, mustLogIn, startLogin, token, wantsLogin } from '../app/session';
import { t } from '../app/texts';
import { isChange, isOnLearner, offersChanges } from './can-change';
import { ApiError, errorMessage, isDenial, LearnerRejection, NoChange } from './errors';
import { endPauses } from './pause';

/** The API's base URL. It is relative to `.../ui/`, because a proxy may add a path prefix. */
const base = new URL('../', location.href.replace(/[?#].*/, ''));

export async function fetchJson<Answer>(path: string, body?: unknown, signal?: AbortSignal): Promise<Answer> {
  const response = await send(path, body, signal);
  return (await response.json()) as Answer;
}

/** Set while the member is starting, and serves nothing but this page. */
export const startup = signal<Startup | undefined>(undefined);

/**
 * A starting member holds every request for data, and a browser opens only six connections to it, for all tabs. So after
 * a failed request and during a start, reads first share one request for the settings. A start ends the reads under way.
 */
let isInDoubt = false;
let sharedCheck: Promise<void> | undefined;
let reads = new AbortController();

export async function readSettings(signal?: AbortSignal): Promise<void> {
  const settings = await fetchJson<PageSettings>('ui/settings.json', undefined, signal);
  offersChanges.value = settings.canChange;
  startup.value = settings.startup;
  isInDoubt = settings.startup !== undefined;
  if (!isInDoubt) return;
  reads.abort();
  reads = new AbortController();
}

function checkMember(): Promise<void> {
  sharedCheck ??= readSettings().finally(() => (sharedCheck = undefined));
  return sharedCheck;
}

/** A change that cannot be sent within this time is given up, because its user has stopped waiting for it. */
const unsentMsMax = 5000;
let unsent = new AbortController();

/** Gives up the changes that have not been sent yet. */
export function dropUnsentChanges(): void {
  unsent.abort();
  unsent = new AbortController();
}

/** Asks before each change, because the member may have restarted without `--ui=on` since the last poll. */
async function requireChanges(signal: AbortSignal | undefined): Promise<void> {
  const givenUp = AbortSignal.any([AbortSignal.timeout(unsentMsMax), unsent.signal]);
  await readSettings(signal === undefined ? givenUp : AbortSignal.any([givenUp, signal])).catch((cause) => {
    throw givenUp.aborted ? new NoChange(t('The member did not respond.')) : cause;
  });
  if (!offersChanges.value) throw new ApiError('the dashboard is read-only: the member was started without --ui=on');
}

export async function send(path: string, body?: unknown, signal?: AbortSignal, more = {}): Promise<Response> {
  const changes = isChange(path, body);
  const isForData = !path.startsWith('ui/');
  if (changes) await requireChanges(signal);
  else if (isForData && isInDoubt) await checkMember();
  const starting = () => new ApiError(t('This member is starting.'));
  if (isForData && startup.peek() !== undefined) throw starting();
  const untilStart = isForData && !changes ? reads.signal : undefined;
  const sent = token.value;
  const response = await fetch(new URL(path, base), {
    method: body === undefined ? 'GET' : 'POST',
    headers: { [dashboardHeader]: '1', ...(sent !== '' && { Authorization: sent }), ...more },
    body: body === undefined ? null : JSON.stringify(body),
    // With 'omit', a browser would present no client certificate.
    credentials: 'same-origin',
    cache: 'no-store',
    signal: AbortSignal.any([signal, untilStart].filter((each) => each !== undefined)),
  }).catch((cause) => {
    signal?.throwIfAborted();
    throw untilStart?.aborted ? starting() : noResponse(changes, cause);
  });
  if (response.ok) return response;
  const text = await response.text();
  if (isFromProxy(path, response.status, text)) throw noResponse(changes, text);
  const reason = reasonIn(text) || `HTTP ${response.status}`;
  if (isAboveRate(reason) && path.endsWith('kv/range')) {
    await pause();
    return send(path, body, signal, more);
  }
  if (reason.endsWith('not supported for learner')) {
    isOnLearner.value = true;
    if (mayBeStale(path, body)) return send(path, { ...body, serializable: true }, signal, more);
    throw new LearnerRejection(t('This member is a learner, so this needs a voting member.'));
  }
  // The user may have logged in since this request was sent.
  const isOld = sent !== token.value;
  // Any user may view the cluster, so a denial means that the certificate matches no user.
  const isStranger = path.startsWith('quorate/cluster') && isDenial(reason);
  const isEnded = /invalid auth token|user name is empty|revision of auth store is old/.test(reason);
  // Most endpoints reject a login made without a quorum. That does not mean it has expired.
  const isLimited = sent.startsWith('local-') && !path.startsWith('quorate/cluster');
  if (!isOld && (isStranger || (isEnded && !isLimited))) mustLogIn.value = true;
  throw new ApiError(reason);
}

/** A range that sets `serializable` to false, instead of omitting it, prefers a stale response to none. */
const mayBeStale = (path: string, body: unknown): body is object =>
  path === 'v3/kv/range' && (body as { serializable?: boolean }).serializable === false;

function noResponse(changes: boolean, cause: unknown): Error {
  startup.value = undefined;
  isInDoubt = true;
  if (changes) return new Error(t('The member did not respond. It may have made the change.'), { cause });
  return new NoChange(t('The member did not respond.'), { cause });
}

/** Whether a reverse proxy reports that it has lost the member, whose own errors below `v3/` are JSON with a code. */
const isFromProxy = (path: string, status: number, text: string): boolean =>
  path.startsWith('v3/') ? status >= 500 && !/"(grpc_)?code":\d{1,2}\b/.test(text) : status === 502 || status === 504;

const isAboveRate = (reason: string) => reason.startsWith('quorate: rate limit exceeded');
const pause = () => new Promise((resolve) => setTimeout(resolve, 500));

/** Repeats a write that a rate has refused, until the user stops it. An import or a rename must not fail half-way. */
export async function paced<Answer>(write: () => Promise<Answer>, stopped: AbortSignal): Promise<Answer> {
  try {
    return await write();
  } catch (cause) {
    if (!(cause instanceof ApiError && isAboveRate(cause.message))) throw cause;
    await pause();
    if (stopped.aborted) throw cause;
    return paced(write, stopped);
  }
}

/** Yields the messages of a newline-delimited JSON stream. */
export async function* resultsIn<Result>(response: Response): AsyncGenerator<Result> {
  const reader = response.body?.getReader();
  const decoder = new TextDecoder();
  try {
    for (let rest = ''; reader !== undefined;) {
      const { done, value } = await reader.read();
      if (done) return;
      const lines = (rest + decoder.decode(value, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines.filter((each) => each !== '')) {
        const { result } = JSON.parse(line) as { result?: Result };
        if (result === undefined) throw new ApiError(reasonIn(line));
        yield result;
      }
    }
  } finally {
    // The member keeps a stream open after it has canceled the watch. This fails only if the stream has failed too.
    reader?.cancel().catch(() => {});
  }
}

/** Extracts an error message. `/v3/` returns errors as JSON, and the other endpoints as text. */
function reasonIn(text: string): string {
  try {
    const { message, error } = JSON.parse(text) as { message?: string; error?: string | { message?: string } };
    return message ?? (typeof error === 'string' ? error : error?.message) ?? text;
  } catch {
    return text.trim();
  }
}

/** The login has a timeout, because a leader takes seconds to notice that it has lost its quorum. */
const usualLogin = { 'Grpc-Metadata-Hasleader': 'true', 'Grpc-Timeout': '4S' };
const withoutQuorum = /no leader|timed out|deadline exceeded|leader changed/;

/**
 * Logs in and returns a token. A normal login goes through Raft, so a learner, or a member without a quorum,
 * checks the password locally.
 */
async function tokenFor(account: { readonly name: string; readonly password: string }): Promise<string> {
  const response = await send('v3/auth/authenticate', account, undefined, usualLogin).catch((cause) => {
    if (cause instanceof LearnerRejection || (cause instanceof ApiError && withoutQuorum.test(cause.message)))
      return send('v3/auth/authenticate-locally', account);
    throw cause;
  });
  return ((await response.json()) as { token: string }).token;
}

export async function logIn(name: string, password: string): Promise<void> {
  const newToken = await tokenFor({ name, password }).catch((cause) => {
    if (!errorMessage(cause).includes('authentication is not enabled')) throw cause;
  });
  if (newToken === undefined) return logOut();
  startLogin(name, newToken);
  // The form covers the page until it is known that this user may see it.
  checkAccess((await fetchJson<Cluster>('quorate/cluster?seconds=0&minutes=0')).access);
  mustLogIn.value = false;
  wantsLogin.value = false;
  endPauses();
}
