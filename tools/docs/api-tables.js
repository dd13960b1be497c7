// @ts-check
/** The tables of the v3 API's reference, from the protobuf descriptors and the tables of permissions, paths and errors. */
import { ScalarType } from '@bufbuild/protobuf';
import { methodDemands } from '../../dist/auth/demands.js';
import * as rpc from '../../dist/gen/etcdserverpb/rpc_pb.js';
import { Health } from '../../dist/gen/grpc/health/v1/health_pb.js';
import { EventSchema, KeyValueSchema } from '../../dist/gen/mvccpb/kv_pb.js';
import { Election, LeaderKeySchema } from '../../dist/gen/v3electionpb/v3election_pb.js';
import { Lock } from '../../dist/gen/v3lockpb/v3lock_pb.js';
import { gatewayPaths, methodPathOf, ownPaths } from '../../dist/http/json/paths.js';
import { codeNames, errors } from '../../dist/wire/errors.js';

/** @import { DescField, DescMessage } from '@bufbuild/protobuf' */
/** @import { Table } from './tables.js' */

const services = [rpc.KV, rpc.Watch, rpc.Lease, rpc.Cluster, rpc.Maintenance, rpc.Auth, Lock, Election, Health];
const methods = [...services.flatMap((service) => service.methods), ...Object.values(ownPaths)];
const messages = [...rpc.KV.file.messages, KeyValueSchema, EventSchema, LeaderKeySchema];

/** @type {Record<string, string>} */
const permissions = { nothing: 'none', token: 'none', user: 'any user', readWrite: 'read, write' };

/** @type {(message: DescMessage, page: string) => string | undefined} */
const linkTo = ({ name }, page) =>
  page.includes(`<!-- table: message ${name} -->`) ? `[${name}](#${name.toLowerCase()})` : undefined;

/** @type {(message: DescMessage) => DescField[]} */
const fieldsOf = ({ fields }) => fields.filter(({ name }) => name !== 'header');

/**
 * A message without a table of its own is spelled out where it is used, so the page names every field.
 *
 * @type {(message: DescMessage, page: string) => string}
 */
const spelledOut = (message, page) =>
  fieldsOf(message)
    .map((field) => `\`${field.name}\` ${typeOf(field, page)}`)
    .join(', ');

/** @type {(field: DescField, page: string) => string} */
function typeOf({ fieldKind, scalar, message, enum: choices }, page) {
  const prefix = fieldKind === 'list' ? 'list of ' : fieldKind === 'map' ? 'map of ' : '';
  if (message !== undefined) return prefix + (linkTo(message, page) ?? `(${spelledOut(message, page) || 'empty'})`);
  if (choices !== undefined) return prefix + choices.values.map(({ name }) => name).join(' / ');
  return prefix + ScalarType[scalar ?? 0]?.toLowerCase();
}

/** @type {(names: string[], page: string) => Table} */
export function serviceTable([name], page) {
  /** @type {(message: DescMessage, isStream: boolean) => string} */
  const cell = (message, isStream) =>
    (isStream ? 'stream of ' : '') + (linkTo(message, page) ?? spelledOut(message, page));
  const rows = methods
    .filter(({ parent }) => parent.typeName === name)
    .map((method) => {
      const demand = methodDemands[methodPathOf(method)] ?? '';
      return [
        `\`${method.name}\``,
        cell(method.input, method.methodKind === 'bidi_streaming'),
        cell(method.output, method.methodKind !== 'unary'),
        permissions[demand] ?? demand,
      ];
    });
  return { head: ['method', 'request', 'response', 'permission', 'description'], rows };
}

/** @type {(names: string[], page: string) => Table} */
export function messageTable([name], page) {
  const message = messages.find((each) => each.name === name);
  if (message === undefined) throw new Error(`there is no message ${name}`);
  const rows = fieldsOf(message).map((field) => [`\`${field.name}\``, typeOf(field, page)]);
  return { head: ['field', 'type', 'description'], rows };
}

/** @type {() => Table} */
export const errorTable = () => ({
  head: ['name', 'code', 'message', 'description'],
  rows: Object.entries(errors).map(([name, { code, text }]) => [
    `\`${name}\``,
    `${code} ${codeNames[code]}`,
    `\`${text}\``,
  ]),
});

/** @type {() => Table} */
export function pathTable() {
  const paths = Object.entries({ ...gatewayPaths, ...ownPaths });
  const rows = [...new Set(paths.map(([, method]) => method))].map((method) => [
    paths.flatMap(([path, each]) => (each === method ? [`\`${path}\``] : [])).join(', '),
    `[${method.parent.name}](v3-api.md#${method.parent.name.toLowerCase()}).${method.name}`,
  ]);
  return { head: ['path', 'method'], rows };
}
