/**
 * Checks the catalog while it is in use, as a start does. That cannot be cut into slices, so it runs in a thread.
 *
 * An open view keeps LMDB from reusing the pages of its own transaction and of all later ones. So whichever transaction
 * the thread finds in the file stays whole while it reads.
 */
import { Worker } from 'node:worker_threads';
import type { ValuesView } from '../../mvcc/value-store.js';
import { catalogIn } from '../values/catalog-entries.js';
import type { StoredValues } from '../values/stored-values.js';
import { catalogWorkerUrl } from '../worker-urls.js';
import type { FileCheck } from './file-check.js';

export interface CatalogCheckResult {
  readonly readBytes: number;
  readonly fault: string | undefined;
}

export interface CatalogCheckParts {
  readonly values: StoredValues;
  readonly folder: string;
  readonly signal: AbortSignal;
  counted(bytes: number): void;
}

export function catalogCheck({ values, folder, signal, counted }: CatalogCheckParts): FileCheck {
  const { files } = values;
  const path = catalogIn(folder);
  let view: ValuesView | undefined;
  let isLost = false;
  return {
    path,
    isInUse: () => files !== undefined && values.files === files && !isLost,
    async run() {
      view ??= values.view(() => {
        isLost = true;
      });
      const { readBytes, fault } = await inThread(path, signal);
      counted(readBytes);
      return fault;
    },
    close: () => view?.close(),
  };
}

function inThread(path: string, signal: AbortSignal): Promise<CatalogCheckResult> {
  const worker = new Worker(catalogWorkerUrl(), { execArgv: [], workerData: path });
  const stop = () => void worker.terminate();
  signal.addEventListener('abort', stop);
  return new Promise<CatalogCheckResult>((resolve, reject) => {
    let result: CatalogCheckResult | undefined;
    worker.on('message', (message: CatalogCheckResult) => {
      result = message;
    });
    worker.on('error', (cause) => reject(new Error(`its thread failed: ${String(cause)}`)));
    worker.on('exit', () => (result === undefined ? reject(new Error('its thread has ended')) : resolve(result)));
  }).finally(() => signal.removeEventListener('abort', stop));
}
