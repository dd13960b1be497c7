// @ts-check
/** The tables of the v3 API's reference, from the protobuf descriptors and the tables of permissions, paths and errors. */
import { ScalarType } from '@bufbuild/protobuf';
import { methodDemands } from '../../dist/auth/demands.js';
import * as rpc from '../../dist/gen/etcdserverpb/rpc_pb.js';
import { Health } from '../../dist/gen/grpc/health/v1/health_pb.js';
import { Election } from '../../dist/gen/v3electionpb/v3election_pb.js';
import { Lock } from '../../dist/gen/v3lockpb/v3lock_pb.js';
import { gatewayPaths, methodPathOf, ownPaths } from '../../dist/http/json/paths.js';
import { codeNames, errors } from '../../dist/wire/errors.js';

/** @import { DescField, DescMessage, DescMethod } from '@bufbuild/protobuf' */
/** @import { Table } from './tables.js' */

const etcdServices = [rpc.KV, rpc.Watch, rpc.Lease, rpc.Cluster, rpc.Maintenance, rpc.Auth, Lock, Election, Health];

/** @type {Record<string, string>} */
const permissions = { nothing: 'none', token: 'none', user: 'any user', readWrite: 'read, write' };

/** @type {(method: DescMethod) => string} */
function permissionOf(method) {
  const demand = methodDemands[methodPathOf(method)] ?? '';
  return permissions[demand] ?? demand;
}

/** @type {() => Table} The methods that etcd has too, with a row for each service and permission. */
export function methodTable() {
  const rows = etcdServices.flatMap(({ typeName, methods }) =>
    [...new Set(methods.map(permissionOf))].map((permission) => {
      const names = methods.filter((method) => permissionOf(method) === permission).map(({ name }) => `\`${name}\``);
      return [`\`${typeName}\``, permission, names.join(', ')];
    }),
  );
  return { head: ['service', 'permission', 'methods'], rows };
}

/** @type {(message: DescMessage) => string} */
const spelledOut = ({ fields }) =>
  fields
    .filter(({ name }) => name !== 'header')
    .map((field) => `\`${field.name}\` ${typeOf(field)}`)
    .join(', ');

/** @type {(field: DescField) => string} */
function typeOf({ fieldKind, scalar, message, enum: choices }) {
  const prefix = fieldKind === 'list' ? 'list of ' : '';
  if (message !== undefined) return `${prefix}(${spelledOut(message)})`;
  if (choices !== undefined) return prefix + choices.values.map(({ name }) => name).join(' / ');
  return prefix + ScalarType[scalar ?? 0]?.toLowerCase();
}

/** @type {(names: string[]) => Table} One of Quorate's own services, with every field. */
export function serviceTable([name]) {
  const rows = Object.values(ownPaths)
    .filter(({ parent }) => parent.typeName === name)
    .map((method) => [`\`${method.name}\``, spelledOut(method.input), spelledOut(method.output), permissionOf(method)]);
  return { head: ['method', 'request', 'response', 'permission', 'description'], rows };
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
    `${method.parent.name}.${method.name}`,
  ]);
  return { head: ['path', 'method'], rows };
}
