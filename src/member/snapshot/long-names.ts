/**
 * Users and roles whose names are too long to be keys of a bbolt file. Such names are rejected, but earlier versions
 * accepted them, so a store may have some.
 *
 * In a snapshot, such a record has a shorter key. The record itself contains the full name, so an import restores the
 * original key. A Go etcd lists these users and roles, but cannot look them up.
 *
 *     beginning of the name | 0xff | SHA-256 of the name        no name has the byte 0xff, because names are UTF-8
 */
import { fromBinary } from '@bufbuild/protobuf';
import { type Bytes, concatBytes, equalBytes } from '../../base/bytes.js';
import { sha256 } from '../../base/hashes/digest.js';
import { keyBytesMax } from '../../formats/bolt/format.js';
import { RoleSchema, UserSchema } from '../../gen/authpb/auth_pb.js';
import { buckets } from '../../mvcc/buckets.js';

const separator = 0xff;
const digestBytes = 32;
const separatorAt = keyBytesMax - digestBytes - 1;

/** The key that a record has in a snapshot. */
export function snapshotKey(key: Bytes): Bytes {
  if (key.length <= keyBytesMax) return key;
  const sum = sha256();
  sum.update(key);
  return concatBytes([key.subarray(0, separatorAt), Uint8Array.of(separator), sum.digest()]);
}

/** The key that a record of a snapshot has in the value store. */
export function storeKey(bucket: string, key: Bytes, value: Bytes): Bytes {
  if (key.length !== keyBytesMax || key[separatorAt] !== separator) return key;
  const name = nameIn(bucket, value);
  return name !== undefined && equalBytes(snapshotKey(name), key) ? name : key;
}

function nameIn(bucket: string, value: Bytes): Bytes | undefined {
  if (bucket !== buckets.authUsers && bucket !== buckets.authRoles) return undefined;
  try {
    return fromBinary(bucket === buckets.authUsers ? UserSchema : RoleSchema, value).name;
  } catch {
    // An import copies records as they are, even damaged ones.
    return undefined;
  }
}
