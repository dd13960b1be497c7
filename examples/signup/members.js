/** A cluster of three processes for the demo. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const program = fileURLToPath(new URL('bin/quorate.js', import.meta.resolve('quorate/package.json')));

async function freeUrls(length) {
  const servers = Array.from({ length }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const urls = servers.map((server) => `http://127.0.0.1:${server.address().port}`);
  await Promise.all(servers.map((server) => server[Symbol.asyncDispose]()));
  return urls;
}

export async function startMembers() {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-signup-'));
  const peerUrls = await freeUrls(6);
  const members = peerUrls.splice(3).map((url, at) => {
    const flags = [
      `--name=m${at}`,
      `--data-dir=${join(folder, `m${at}`)}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peerUrls[at]}`,
      `--initial-advertise-peer-urls=${peerUrls[at]}`,
      `--initial-cluster=${peerUrls.map((peerUrl, each) => `m${each}=${peerUrl}`)}`,
    ];
    let child;
    let ended;
    const start = () => {
      child = spawn(process.execPath, [program, ...flags], { stdio: 'ignore' });
      ended = once(child, 'exit');
    };
    const kill = () => {
      child.kill('SIGKILL');
      return ended;
    };
    start();
    return { url, start, kill };
  });
  process.on('exit', () => {
    for (const member of members) member.kill();
    rmSync(folder, { recursive: true, maxRetries: 5 });
  });
  return members;
}
