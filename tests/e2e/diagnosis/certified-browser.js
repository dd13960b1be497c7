// @ts-check
/**
 * A Chromium that has a client certificate in its own store, as a person's has. Playwright's option for certificates would
 * put a proxy in between, and hide when the browser does not present one.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { launchOptions } from '../../harness/browser.js';
import { defer, tempDir } from '../../harness/scope.js';

/** @import { Certificates } from '../../harness/certificates.js' */
/** @import { Scope } from '../../harness/scope.js' */

/**
 * @param {Scope} scope
 * @param {Certificates} certificates
 * @param {string} name Of the certificate.
 */
export async function certifiedBrowser(scope, certificates, name) {
  const home = tempDir(scope);
  const [store, profile, bundle] = [join(home, '.pki', 'nssdb'), join(home, 'profile'), join(home, 'user.p12')];
  for (const dir of [store, join(profile, 'Default')]) mkdirSync(dir, { recursive: true });
  const [cert, key] = [certificates.path(`${name}.crt`), certificates.path(`${name}.key`)];
  const database = ['-d', `sql:${store}`];
  execFileSync('openssl', ['pkcs12', '-export', '-in', cert, '-inkey', key, '-out', bundle, '-passout', 'pass:']);
  execFileSync('certutil', [...database, '-N', '--empty-password']);
  execFileSync('certutil', [...database, '-A', '-n', 'ca', '-t', 'C,,', '-i', certificates.path('authority.crt')]);
  execFileSync('pk12util', [...database, '-i', bundle, '-W', '']);
  // Without this, the browser asks which certificate to present.
  const exceptions = { auto_select_certificate: { 'https://127.0.0.1:*,*': { setting: { filters: [{}] } } } };
  writeFileSync(
    join(profile, 'Default', 'Preferences'),
    JSON.stringify({ profile: { content_settings: { exceptions } } }),
  );
  const context = await chromium.launchPersistentContext(profile, {
    ...launchOptions(),
    env: { ...process.env, HOME: home },
    viewport: { width: 1440, height: 900 },
    reducedMotion: 'reduce',
    locale: 'en-US',
  });
  context.setDefaultTimeout(launchOptions().timeout);
  defer(scope, () => context.close());
  return context;
}
