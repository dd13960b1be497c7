/** Keys leave as a file, and come back from one. */
import { equal } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { base64, end, visit } from './visitor.js';

export const transfers = {
  async 'keys leave as a file that quoratectl reads, and come back'(given) {
    const { root, cluster } = given;
    await root.put('carried/text', 'ä "quoted"');
    await root.ask('kv/put', { key: base64('carried/bytes'), value: '/wA=' });
    const opened = await visit(given, 'root', '#/keys/carried%2Ftext');
    const { page } = opened;
    await page.getByRole('button', { name: 'Export…' }).click();
    const downloading = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Export', exact: true }).click();
    const path = await (await downloading).path();
    const file = await readFile(path, 'utf8');
    equal(file, '{"key":"carried/bytes","value64":"/wA="}\n{"key":"carried/text","value":"ä \\"quoted\\""}\n');
    await root.ask('kv/deleterange', { key: base64('carried/'), range_end: base64('carried0') });
    const program = fileURLToPath(new URL('../../../bin/quoratectl.js', import.meta.url));
    const login = ['--endpoints', cluster.url, '--user', 'root:root'];
    const patience = ['--dial-timeout=180s', '--command-timeout=180s'];
    await promisify(execFile)(process.execPath, [program, ...login, ...patience, 'import', path]);
    equal(await root.get('carried/text'), 'ä "quoted"');
    await root.remove('carried/bytes');
    await root.put('carried/text', 'kept');
    await page.getByRole('button', { name: 'Close' }).click();
    await page.getByRole('button', { name: 'Import…' }).click();
    await page.getByLabel('File').setInputFiles(path);
    await page.getByRole('button', { name: 'Preview' }).click();
    await page.getByRole('button', { name: 'Import', exact: true }).click();
    await page.getByText('Imported 1 of 2 keys.').waitFor();
    equal((await root.ask('kv/range', { key: base64('carried/bytes') })).kvs[0].value, '/wA=');
    equal(await root.get('carried/text'), 'kept');
    await end(opened);
  },

  async 'an import of many keys is complete, and one that is cancelled puts no more'(given) {
    const opened = await visit(given, 'root', '#/keys');
    const { page } = opened;
    let sent = 0;
    let goOn;
    const held = new Promise((resolve) => {
      goOn = resolve;
    });
    await page.route('**/v3/kv/txn', async (route) => {
      sent++;
      await held;
      await route.continue();
    });
    const putting = async (count) => {
      const lines = Array.from({ length: count }, (_, i) => `{"key":"cancelled/${i}","value":"v"}\n`);
      const file = { name: 'keys.jsonl', mimeType: 'text/plain', buffer: Buffer.from(lines.join('')) };
      await page.getByRole('button', { name: 'Import…' }).click();
      await page.getByLabel('File').setInputFiles(file);
      await page.getByRole('button', { name: 'Preview' }).click();
      const asking = page.waitForRequest('**/v3/kv/txn');
      await page.getByRole('button', { name: 'Import', exact: true }).click();
      await asking;
    };
    await putting(1000);
    await page.getByRole('button', { name: 'Stop' }).click();
    goOn();
    await page.getByText('Stopped. Imported 100 of 1,000 keys.').waitFor();
    await page.getByRole('button', { name: 'Close' }).click();
    await putting(300);
    await page.getByText('Imported 200 of 300 keys.').waitFor();
    equal(sent, 4, 'one transaction of 100 keys, then three');
    await end(opened);
  },

  async 'an import reads what etcdctl wrote, outlasts an election, and names what it cannot put'(given) {
    const { root } = given;
    await root.ask('auth/user/add', { name: 'ida', password: 'ida' });
    await root.ask('auth/role/add', { name: 'in' });
    await root.ask('auth/role/grant', {
      name: 'in',
      perm: { permType: 'READWRITE', key: base64('in/'), range_end: base64('in0') },
    });
    await root.ask('auth/user/grant', { user: 'ida', role: 'in' });
    const opened = await visit(given, 'ida', '#/keys');
    const { page } = opened;
    const importing = async (buffer, answer, { isValid = true } = {}) => {
      await page.getByRole('button', { name: 'Import…' }).click();
      await page.getByLabel('File').setInputFiles({ name: 'keys', mimeType: 'text/plain', buffer });
      await page.getByRole('button', { name: 'Preview' }).click();
      if (isValid) await page.getByRole('button', { name: 'Import', exact: true }).click();
      await page.getByText(answer).waitFor();
      await page.getByRole('button', { name: /^(Close|Cancel)$/ }).click();
    };
    const ofEtcdctl = (...keys) =>
      JSON.stringify({
        header: {},
        kvs: keys.map((key) => ({ key: base64(key), mod_revision: 2, value: base64('é') })),
      });
    const timedOut = { status: 503, json: { message: 'etcdserver: request timed out' } };
    await page.route('**/v3/kv/txn', (route) => route.fulfill(timedOut), { times: 1 });
    await importing(Buffer.from(`\ufeff${ofEtcdctl('in/a', 'in/b')}\r\n`, 'utf16le'), 'Imported 2 of 2 keys.');
    equal(await root.get('in/b'), 'é');
    await importing(
      Buffer.from(ofEtcdctl('in/b', 'in/c', 'out/d', 'in/e')),
      'out/d: etcdserver: permission denied. Imported 1 of 4 keys. 1 already existed.',
    );
    await importing(Buffer.from('{"key":"in/f","value":"café"}', 'latin1'), 'The file is not UTF-8.', {
      isValid: false,
    });
    await end(opened);
  },
};
