/** Whether a server that demands certificates is healthy. */
import { get } from 'node:https';

/** `credentials`: `ca`, `cert` and `key`. */
export function secureHealth(port, credentials) {
  return new Promise((resolve) => {
    const options = {
      host: '127.0.0.1',
      port,
      path: '/health',
      agent: false,
      checkServerIdentity() {},
      ...credentials,
    };
    get(options, (response) => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false));
  });
}
