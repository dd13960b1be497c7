/** The cluster that is used for discovery: a single member of either kind, possibly with certificates and users. */
import { authService, kvService } from '../../../dist/gen/api.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { launch, launchSecured, withCluster } from './member.js';

export const password = 'secret';

export class Service {
  /** Flags of `quorate discovery`, which with a prefix are those of members. */
  #flags;
  #access;
  #member;

  static async start(t, kind, certificates) {
    const service = new Service();
    const isSecured = certificates !== undefined;
    service.#member = isSecured
      ? await launchSecured(t, kind, certificates.issue('service', { hosts: ['127.0.0.1'] }))
      : await launch(t, kind);
    await service.#member.ready();
    const endpoints = [service.#member.url];
    service.#access = { endpoints };
    service.#flags = [`--endpoints=${endpoints}`];
    if (isSecured) await service.#secure(certificates.path('authority.crt'));
    return service;
  }

  async #secure(ca) {
    this.#access = { ...this.#access, tls: { ca } };
    await withCluster(this.#access, async (client) => {
      await client.call(authService.userAdd, { name: 'root', password });
      await client.call(authService.userGrantRole, { user: 'root', role: 'root' });
      await client.call(authService.authEnable, {});
    });
    this.#access = { ...this.#access, user: 'root', password };
    this.#flags.push(`--cacert=${ca}`, '--user=root', `--password=${password}`);
    // A Go member does not start if its login takes longer than this, which can happen on a busy machine.
    this.#flags.push('--dial-timeout=1m');
  }

  /** Makes a token as an operator does, and returns the flags for members. */
  async token(size) {
    const stdout = await outputOf(commandOf('quorate', 'discovery', 'new', `--size=${size}`, ...this.#flags));
    return stdout.trim().split(' ');
  }

  /** Writes keys below a token. Returns the flags for members. */
  async register(token, keys) {
    await withCluster(this.#access, async (client) => {
      for (const [key, value] of Object.entries(keys)) {
        const path = Buffer.from(`/_etcd/registry/${token}/${key}`);
        await client.call(kvService.put, { key: path, value: Buffer.from(value) });
      }
    });
    return [`--discovery-token=${token}`, ...this.#flags.map((flag) => flag.replace('--', '--discovery-'))];
  }

  restart() {
    return this.#member.restart();
  }

  stop() {
    return this.#member.stop();
  }
}
