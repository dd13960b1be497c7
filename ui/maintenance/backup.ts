/** Downloads a snapshot, like `quoratectl snapshot save`. */
import { resultsIn, send } from '../api/api';
import { fromBase64 } from '../api/bytes';
import { t } from '../app/texts';
import type { Operation } from '../components/action';
import type { Confirmation } from '../components/confirmation';
import { download } from '../components/download';
import { size } from '../components/format';

/** A database is a multiple of this size. Its SHA-256 follows in the last message. */
const sectorBytes = 512;
const hashBytes = 32;

type WithHeader = { header?: { revision?: string } };

export const backup = (): Confirmation => ({
  title: t('Download a snapshot?'),
  consequence: t('It contains all values and all password hashes. Protect it as you protect the cluster.'),
  command: 'quoratectl snapshot save backup.db',
  label: t('Download snapshot'),
  run: (_, running) => save(running),
});

async function save({ stopped, setProgress }: Operation): Promise<string> {
  const parts: Blob[] = [];
  let [bytes, left] = [0, 0];
  // A member that is cut off would send a snapshot that lacks acknowledged writes.
  const confirmed = await send('v3/kv/range', { key: 'AA==', count_only: true }, stopped).catch((cause: Error) => {
    if (stopped.aborted) throw cause;
    const advice = t('To save this member without confirming that it is up to date, run {command}.', {
      command: 'quoratectl snapshot save backup.db --allow-stale',
    });
    throw new Error(`${cause.message}. ${advice}`);
  });
  const { header }: WithHeader = await confirmed.json();
  const response = await send('v3/maintenance/snapshot', {}, stopped);
  for await (const part of resultsIn<WithHeader & { blob?: string; remaining_bytes?: string }>(response)) {
    // A balancer may have sent the download to another member.
    if (Number(part.header?.revision) < Number(header?.revision))
      throw new Error(t('The member that responded is behind. No file was saved.'));
    const blob = new Blob([fromBase64(part.blob ?? '')]);
    parts.push(blob);
    bytes += blob.size;
    left = Number(part.remaining_bytes ?? 0);
    setProgress(`${size(bytes)} / ${size(bytes + left)}`);
  }
  if (left > 0 || bytes % sectorBytes !== hashBytes)
    throw new Error(t('The download was interrupted. No file was saved.'));
  download(parts, 'backup.db');
  return t('Downloaded {size} as backup.db.', { size: size(bytes) });
}
