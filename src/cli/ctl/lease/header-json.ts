/** Formats the response header for lease JSON, where etcdctl inlines its fields. */
import type { JsonOut } from '../../../base/text/json.js';
import { ResponseHeader } from '../../../gen/api.js';
import { messageJson } from '../message-json.js';

export const headerJson = (header: ResponseHeader | undefined): { readonly [key: string]: JsonOut } =>
  header === undefined ? {} : messageJson(ResponseHeader, header);
