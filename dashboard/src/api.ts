/** Requests to the member that serves this page, and to no other host. */
import { Refused } from './refused';
import { mustLogIn, token, user } from './session';

/** The page is at `.../ui/`, perhaps below the path of a proxy. The API is beside it. */
const base = new URL('../', location.href.replace(/[?#].*/, ''));

export async function ask<Answer>(path: string, body?: unknown, signal?: AbortSignal): Promise<Answer> {
  const response = await send(path, body, signal);
  return (await response.json()) as Answer;
}

export async function send(path: string, body?: unknown, signal?: AbortSignal): Promise<Response> {
  const sent = token.value;
  const response = await fetch(new URL(path, base), {
    method: body === undefined ? 'GET' : 'POST',
    headers: sent === '' ? {} : { Authorization: sent },
    body: body === undefined ? null : JSON.stringify(body),
    credentials: 'omit',
    cache: 'no-store',
    signal: signal ?? null,
  });
  if (response.ok) return response;
  const reason = reasonIn(await response.text());
  // Somebody may have logged in since this request was sent.
  const isOld = sent !== token.value;
  if (!isOld && /invalid auth token|user name is empty|revision of auth store is old/.test(reason))
    mustLogIn.value = true;
  throw new Refused(reason);
}

/** The messages of a stream, which has one on each line. */
export async function* resultsIn<Result>(response: Response): AsyncGenerator<Result> {
  const reader = response.body?.getReader();
  const decoder = new TextDecoder();
  for (let rest = ''; reader !== undefined; ) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (rest + decoder.decode(value, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines.filter((each) => each !== '')) {
      const { result } = JSON.parse(line) as { result?: Result };
      if (result === undefined) throw new Refused(reasonIn(line));
      yield result;
    }
  }
}

/** `/v3/` answers with JSON, the other endpoints with text. */
function reasonIn(text: string): string {
  try {
    const { message, error } = JSON.parse(text) as { message?: string; error?: string | { message?: string } };
    return message ?? (typeof error === 'string' ? error : error?.message) ?? text;
  } catch {
    return text.trim();
  }
}

export async function logIn(name: string, password: string): Promise<void> {
  const answer = await ask<{ token: string }>('v3/auth/authenticate', { name, password });
  const isOther = user.value !== '' && user.value !== name;
  token.value = answer.token;
  user.value = name;
  // What the user before has seen must not stay in the page.
  if (isOther) location.reload();
  mustLogIn.value = false;
}
