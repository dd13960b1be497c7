// @ts-check
/** A root file system into which a test installs the Debian package or the RPM. systemd does not run in it. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Container } from './container.js';

/** @import { Scope } from '../../harness/scope.js' */

export const PATH = '/usr/sbin:/usr/bin:/sbin:/bin';
export const unit = '/usr/lib/systemd/system/quorate.service';

/** @type {(text: string) => Record<string, string>} */
const entriesOf = (text) =>
  Object.fromEntries([...text.matchAll(/^(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]));

export class InstalledSystem {
  /** @param {string} root */
  constructor(root) {
    this.root = root;
  }

  /** @type {(name: string) => string} */
  path = (name) => join(this.root, name);

  /** @type {(name: string) => string} */
  read = (name) => readFileSync(this.path(name), 'utf8');

  /** @type {(user: string) => number[]} Returns the IDs of the user and of its group. */
  idsOf = (user) =>
    (new RegExp(`^${user}:x:(\\d+):(\\d+):`, 'm').exec(this.read('/etc/passwd')) ?? []).slice(1).map(Number);

  /**
   * Runs the unit's command with the unit's settings.
   *
   * @param {Scope} scope
   */
  startService(scope) {
    const { ExecStart = '', EnvironmentFile = '', User = '', WorkingDirectory = '' } = entriesOf(this.read(unit));
    /** @type {Record<string, string>} */
    const env = { PATH, ...entriesOf(this.read(EnvironmentFile)) };
    const args = ExecStart.split(' ').flatMap((word) =>
      word.startsWith('$') ? (env[word.slice(1)]?.split(' ') ?? []) : word,
    );
    const sandbox = { root: this.root, env, user: this.idsOf(User).join(':'), cwd: WorkingDirectory };
    return new Container(scope, sandbox, args).ready();
  }

  /**
   * Returns the commands that a package manager gives to systemd, on a machine where the service runs.
   *
   * @param {() => Promise<unknown>} runPackageManager
   */
  async systemctlCalls(runPackageManager) {
    mkdirSync(this.path('/run/systemd/system'), { recursive: true });
    const script =
      '#!/bin/sh\ncase "$*" in *is-enabled*) echo enabled ;; *is-active* | show*) ;; *) echo "$*" >>/calls ;; esac\n';
    writeFileSync(this.path('/usr/bin/systemctl'), script, { mode: 0o755 });
    writeFileSync(this.path('/calls'), '');
    await runPackageManager();
    return this.read('/calls')
      .replace(/--\S+ /g, '')
      .trim()
      .split('\n');
  }
}
