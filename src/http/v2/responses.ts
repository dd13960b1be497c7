/** Responses that all endpoints of the v2 API share. */
import { type JsonOut, jsonText } from '../../base/text/json.js';
import { type V2Error, v2Errors } from '../../v2/errors.js';
import { errorResponse, type HttpResponse } from '../message.js';

const json = { 'Content-Type': 'application/json' };

/** Builds an error response in the format of `/v2/keys`. */
export function v2ErrorResponse({ error, cause, index }: V2Error): HttpResponse {
  const { code: errorCode, status, message } = v2Errors[error];
  const body = `${jsonText({ errorCode, message, cause: cause || undefined, index })}\n`;
  return { status, headers: { ...json, 'X-Etcd-Index': String(index) }, body };
}

export const jsonReply = (value: JsonOut, status = 200, end = '\n'): HttpResponse => ({
  status,
  headers: json,
  body: jsonText(value) + end,
});

/** Builds an error response in the format of all endpoints other than `/v2/keys`. */
export const messageResponse = (status: number, message: string): HttpResponse => jsonReply({ message }, status, '');

export function wrongMethod(...allowed: readonly string[]): HttpResponse {
  return errorResponse(405, 'Method Not Allowed', { Allow: allowed.join(',') });
}
