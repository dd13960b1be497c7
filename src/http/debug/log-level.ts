/**
 * `/config/local/log`: the log level at run time. etcd had this endpoint until 3.4, and operators still find it in its
 * documentation:
 *
 *     curl http://127.0.0.1:2379/config/local/log -XPUT -d '{"Level":"DEBUG"}'
 */
import type { Guard } from '../../auth/guard.js';
import { text } from '../../base/bytes.js';
import { changeLevel, type Logger, levelOf } from '../../base/logger.js';
import { jsonText } from '../../base/text/json.js';
import { errors } from '../../wire/errors.js';
import { errorResponse, type Handler, type HttpRequest, type HttpResponse, jsonResponse } from '../message.js';
import { checkRootAccess } from '../root-access.js';

export const logLevelPath = '/config/local/log';

export function logLevelHandler({ log, guard }: { readonly log: Logger; readonly guard: Guard }): Handler {
  return (request, respond) => {
    const { method } = request;
    if (method !== 'GET' && method !== 'PUT') {
      return respond(errorResponse(405, 'Method Not Allowed', { Allow: 'GET, PUT' }));
    }
    const error = checkRootAccess(guard, request);
    if (error !== undefined) {
      return respond(errorResponse(error === 'permissionDenied' ? 403 : 401, errors[error].text));
    }
    respond(
      method === 'PUT' ? setLevel(log, request) : jsonResponse(`${jsonText({ level: log.level ?? 'unknown' })}\n`),
    );
  };
}

function setLevel(log: Logger, { body, peer = '' }: HttpRequest): HttpResponse {
  const name = levelNameIn(text(body));
  if (name === undefined) return errorResponse(400, 'Invalid json body');
  const level = levelOf(name);
  if (level === undefined) return errorResponse(400, `Invalid log level ${name}`);
  if (log.level === undefined) return errorResponse(501, 'the program around this member decides what is logged');
  changeLevel(log, level, peer);
  return { status: 204, headers: {}, body: '' };
}

/** As in Go, the key may be written in any case. */
function levelNameIn(body: string): string | undefined {
  try {
    const members: Readonly<Record<string, unknown>> = Object(JSON.parse(body));
    const [, name] = Object.entries(members).find(([key]) => key.toLowerCase() === 'level') ?? [];
    return typeof name === 'string' ? name : undefined;
  } catch {
    return undefined;
  }
}
