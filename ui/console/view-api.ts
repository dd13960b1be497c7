/** The browser's replacement for `src/cli/ctl/view-api.ts`: it asks this member, as the user who is logged in. */
import { fetchJson } from '../api/api';
import { running } from './node-shims';

export class ViewApi {
  ask(method: string, path: string): Promise<unknown> {
    return fetchJson(path.slice(1), method === 'GET' ? undefined : {}, running.stopped);
  }
}
