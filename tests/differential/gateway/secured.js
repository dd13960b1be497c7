/**
 * The gateway over TLS, for a client whose certificate names the user root. Over gRPC, that makes it root. The gateway
 * must refuse it as soon as there are users, and must not treat it as root.
 */
import { deepEqual, equal } from 'node:assert/strict';
import { request } from 'node:https';
import { Certificates } from '../../harness/certificates.js';
import { startMember } from '../../harness/member.js';
import { processScope } from '../../harness/scope.js';
import { sameIds } from '../twin/members.js';
import { masked } from './compare.js';

const key = Buffer.from('secured').toString('base64');
const rootUser = { name: 'root', password: 'secret' };

/** In order. Each response must be the same from both servers. */
const steps = [
  ['/v3/kv/put', { key }],
  ['/v3/auth/user/add', rootUser],
  ['/v3/auth/role/add', { name: 'root' }],
  ['/v3/auth/user/grant', { user: 'root', role: 'root' }],
  ['/v3/auth/enable', {}],
  ['/v3/kv/range', { key }],
  ['/v3/auth/disable', {}],
  ['/v3/auth/authenticate', rootUser],
  ['/v3beta/kv/range', { key }],
  ['/v3/nothing', {}],
];

export async function secured(work) {
  const certificates = new Certificates(work);
  certificates.issue('root');
  const seen = [];
  for (const program of ['etcd', 'quorate']) {
    const server = await startMember(processScope, { ...sameIds, program, certificates });
    const responses = [];
    for (const [path, json] of steps) responses.push(await ask(server.port, certificates, path, json));
    seen.push(responses);
    await server.stop();
  }
  deepEqual(seen[1], seen[0]);
  const refused = seen[1].slice(5);
  for (const { status, body } of refused) equal(`${status} ${body.slice(0, 10)}`, '400 CommonName');
  return steps.length;
}

function ask(port, certificates, path, json) {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, path, method: 'POST', agent: false, ...certificates.client('root') };
    const outgoing = request(options, (response) => {
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (text) => {
        body += text;
      });
      response.on('end', () => resolve({ status: response.statusCode, body: masked(body) }));
    });
    outgoing.on('error', reject);
    outgoing.end(JSON.stringify(json));
  });
}
