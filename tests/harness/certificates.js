/** The certificates of this suite, as files in a directory: `NAME.crt` and `NAME.key`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { selfSigned } from '../../dist/net/tls/certificate.js';

const day = 24 * 60 * 60 * 1000;
const yearsFromNow = (years) => new Date(Date.now() + years * 365 * day);
const valid = { notBefore: yearsFromNow(-1), notAfter: yearsFromNow(10) };

export class Certificates {
  dir;
  #authority = selfSigned({ commonName: 'authority', isCa: true, ...valid });

  constructor(dir) {
    this.dir = dir;
    const { cert, key } = this.#authority;
    this.#write('authority', { cert, key });
    this.issue('good');
  }

  /** Returns the path without its ending. */
  issue(commonName, options = {}) {
    return this.#write(commonName, this.#authority.issue({ commonName, ...valid, ...options }));
  }

  /** Options of `connect` for a client with this certificate. */
  client(name) {
    const read = (file) => readFileSync(this.path(file));
    return { ca: read('authority.crt'), cert: read(`${name}.crt`), key: read(`${name}.key`) };
  }

  /** Certificates of clients. All but `good` must be refused. */
  issueToClients() {
    this.issue('expired', { notAfter: yearsFromNow(-0.5) });
    this.issue('early', { notBefore: yearsFromNow(1) });
    const revoked = this.#authority.issue({ commonName: 'revoked', ...valid });
    this.#write('revoked', revoked);
    writeFileSync(this.path('revoked.crl'), this.#authority.revoke([revoked], valid.notBefore));
    const stranger = selfSigned({ commonName: 'authority', isCa: true, ...valid });
    this.#write('foreign', stranger.issue({ commonName: 'good', ...valid }));
    this.#write('self-signed', selfSigned({ commonName: 'good', ...valid }));
  }

  path(name) {
    return join(this.dir, name);
  }

  #write(name, { cert, key }) {
    writeFileSync(this.path(`${name}.crt`), cert);
    writeFileSync(this.path(`${name}.key`), key, { mode: 0o600 });
    return this.path(name);
  }
}
