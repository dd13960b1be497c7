/** A Prometheus of its own, which scrapes some members every second and evaluates our rules without delays. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../harness/member.js';
import { startProcess } from '../../harness/processes.js';
import { processScope } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** Long enough for a busy machine. Anything that takes longer will never happen. */
const patienceMs = 600_000;
const pollMs = 500;

export class Prometheus {
  /** `jobs` has the ports of each cluster by the name of its job. */
  static async start(work, rulesFile, jobs) {
    const rules = readFileSync(rulesFile, 'utf8').replace(/^ +for: .*\n/gm, '');
    writeFileSync(join(work, 'rules.yml'), rules);
    const config = {
      global: { scrape_interval: '1s', scrape_timeout: '1s', evaluation_interval: '1s' },
      rule_files: ['rules.yml'],
      scrape_configs: Object.entries(jobs).map(([name, ports]) => ({
        job_name: name,
        static_configs: [{ targets: ports.map((port) => `127.0.0.1:${port}`) }],
      })),
    };
    // JSON is YAML, too.
    writeFileSync(join(work, 'prometheus.yml'), JSON.stringify(config));
    const prometheus = new Prometheus();
    prometheus.port = await freePort();
    const flags = {
      'config.file': join(work, 'prometheus.yml'),
      'storage.tsdb.path': join(work, 'series'),
      'web.listen-address': `127.0.0.1:${prometheus.port}`,
      'log.level': 'error',
    };
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    startProcess(processScope, ['prometheus', ...args], { echo: true });
    await waitFor('Prometheus to start', async () => (await prometheus.query('vector(1)').catch(() => [])).length > 0);
    return prometheus;
  }

  /** Returns the samples that an expression has now. */
  async query(expression) {
    const url = `http://127.0.0.1:${this.port}/api/v1/query?query=${encodeURIComponent(expression)}`;
    const { status, data, error } = await (await fetch(url)).json();
    if (status !== 'success') throw new Error(`${expression}: ${error}`);
    return data.result;
  }

  /** Waits until an expression has samples. Repeats `cause` meanwhile. */
  async has(expression, cause = () => sleep(pollMs)) {
    const ask = async () => (await this.query(expression)).length > 0 || void (await cause());
    await waitFor(expression, ask, patienceMs);
  }

  isFiring = async (alert) => (await this.query(firing(alert))).length > 0;
  fires = (alert, cause) => this.has(firing(alert), cause);
}

const firing = (alert) => `ALERTS{alertname="${alert}",alertstate="firing"}`;
