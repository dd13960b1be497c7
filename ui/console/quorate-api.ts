/** The browser's replacement for `src/cli/ctl/quorate-api.ts`: it calls this member, as the user who is logged in. */
import type { QuorateApi as Original } from '../../src/cli/ctl/quorate-api';
import { fetchJson } from '../api/api';
import { running } from './node-shims';

export class QuorateApi implements Pick<Original, 'fetch'> {
  fetch(method: string, path: string): Promise<unknown> {
    return fetchJson(path.slice(1), method === 'GET' ? undefined : {}, running.stopped);
  }
}
