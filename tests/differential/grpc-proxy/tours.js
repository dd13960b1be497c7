/** Real clients use the proxy as if it were a member. */
import { tour } from '../../e2e/clients/tour.js';
import { startMember } from '../../harness/member.js';
import { tempDir } from '../../harness/scope.js';
import { startProxy } from './proxies.js';

export async function tours(t) {
  const proxy = await startProxy(t, 'quorate', { endpoint: (await startMember(t)).endpoint });
  await tour(proxy.endpoint, tempDir(t));
}
