/**
 * Stores how far a mirror has come, with one record per source cluster.
 *
 * The record is a key of the destination, so that the mirror can restart on any machine. It is a local file if that key
 * would lie in a mirrored range, as with a mirror of all keys, or if the user may not write it.
 */
import { createHash } from 'node:crypto';
import { accessSync, constants, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { type Bytes, noBytes, text, utf8 } from '../../../base/bytes.js';
import { errorText } from '../../../base/error-text.js';
import { spanOf } from '../../../client/kv/keys.js';
import { writeOutput } from '../../../disk/offline/output-file.js';
import { kvService } from '../../../gen/api.js';
import { exitCode, Failure } from '../failure.js';
import { covers, ignoreDenial, type Route } from './route.js';
import type { Checkpoint, ClusterState } from './start-plan.js';

export interface CheckpointStore {
  /** Returns the checkpoints of all sources that were mirrored along this route. */
  load(): Checkpoint[];
  save(checkpoint: Required<Checkpoint>): Promise<void>;
}

const keyPrefix = '__quorate/make-mirror/';

export const isCheckpointKey = (key: Bytes): boolean => text(key).startsWith(keyPrefix);

type Warn = (text: string) => void;

export async function openCheckpoints(route: Route, endpoint: string, warn: Warn): Promise<CheckpointStore> {
  const prefixes = [route.source, route.destination].map(({ prefix }) => Buffer.from(prefix).toString('hex'));
  const keys = await openKeys(route, `${keyPrefix}${nameOf(prefixes)}/`);
  return keys ?? openFiles(nameOf([...prefixes, endpoint]), warn);
}

const nameOf = (parts: readonly string[]) => createHash('sha256').update(parts.join('/')).digest('hex').slice(0, 16);

async function openKeys({ source, destination }: Route, prefix: string): Promise<CheckpointStore | undefined> {
  const key = utf8(prefix);
  const isNamedBySource = source.prefix.length > 0 && covers(source, key);
  if (covers(destination, key) || isNamedBySource) return undefined;
  // The failure branch never runs. It makes the server check the permission to write.
  const request = { success: [{ requestRange: spanOf({ prefix }, noBytes) }], failure: [{ requestPut: { key } }] };
  const response = await destination.cluster.call(kvService.txn, request).catch(ignoreDenial);
  if (response === undefined) return undefined;
  const pairs = response.responses[0]?.responseRange?.kvs ?? [];
  return {
    load: () => pairs.map((pair) => parseCheckpoint(text(pair.value), `the destination's key ${text(pair.key)}`)),
    async save(checkpoint) {
      const value = utf8(JSON.stringify({ ...checkpoint, destination: undefined }));
      await destination.cluster.call(kvService.put, { key: utf8(`${prefix}${checkpoint.source.clusterId}`), value });
    },
  };
}

function openFiles(name: string, warn: Warn): CheckpointStore {
  let folder: string;
  try {
    folder = join(process.env.XDG_STATE_HOME || join(homedir(), '.local', 'state'), 'quorate', 'make-mirror', name);
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    accessSync(folder, constants.W_OK);
  } catch (cause) {
    // As with a read-only root file system. The next start is then like one whose checkpoint was lost.
    const advice = 'Set XDG_STATE_HOME to a writable directory that outlives the mirror.';
    warn(`cannot store the mirror's checkpoint, so a restart may fail: ${errorText(cause)}\n${advice}`);
    return { load: () => [], save: async () => {} };
  }
  let isFailing = false;
  return {
    load: () =>
      readdirSync(folder)
        .filter((file) => file.endsWith('.json'))
        .map((file) => parseCheckpoint(readFileSync(join(folder, file), 'utf8'), join(folder, file))),
    async save(checkpoint) {
      try {
        const content = utf8(`${JSON.stringify(checkpoint)}\n`);
        await writeOutput(join(folder, `${checkpoint.source.clusterId}.json`), (file) => file.write(content));
        isFailing = false;
      } catch (cause) {
        // As on a full disk. The checkpoint only lags, so the mirror goes on.
        if (!isFailing)
          warn(`cannot store the mirror's checkpoint in ${folder}, so a restart may fail: ${errorText(cause)}`);
        isFailing = true;
      }
    },
  };
}

function parseCheckpoint(json: string, place: string): Checkpoint {
  const isState = ({ clusterId, revision }: ClusterState) => typeof clusterId === 'string' && revision > 0;
  try {
    const checkpoint = JSON.parse(json) as Checkpoint;
    const { source, destination = source, firstRevision } = checkpoint;
    if (isState(source) && isState(destination) && firstRevision >= 0) return checkpoint;
  } catch {
    // Reported below.
  }
  throw new Failure(`the mirror's checkpoint in ${place} is damaged: delete it`, exitCode.error);
}
