/** Puts the keys of a file into the cluster, in their order. However that ends, it says how far it has come. */
import { batchesOf, type ReadPair, readPairs } from '../../../src/cli/ctl/data/pair-file';
import { Refused, reasonOf } from '../api';
import { shownKey } from '../bytes';
import { whole } from '../figures';
import type { Asked, Running } from '../question';
import { t } from '../texts';
import { refresh } from './entries';
import { putAll } from './store';

/** Enough to outlast an election. */
const attemptsMax = 10;
const retryMs = 1000;
const passing = /timed out|no leader|leader changed|too many requests|proposal dropped/;
/** Refusals that concern one pair, and not the cluster. */
const particular = /permission denied|too large|larger than max|too many operations/;

export function importing(): Asked {
  const isCareful = (form: FormData) => form.get('existing') !== 'replaced';
  return {
    title: t('Import keys'),
    cost: t('Puts the keys of an export, or of "etcdctl get -w json". Those that had a lease are left out.'),
    command: (form) => `quoratectl import ${isCareful(form) ? '--keep-existing ' : ''}keys.jsonl`,
    label: t('Import'),
    fields: [
      { name: 'file', label: t('File'), isFile: true },
      {
        name: 'existing',
        label: t('Keys that exist already'),
        options: [
          ['kept', t('stay as they are')],
          ['replaced', t('get the value of the file')],
        ],
      },
    ],
    async run(form, running) {
      const pairs = pairsIn(await textOf(form.get('file') as File));
      return new Import(pairs, isCareful(form), running).run().finally(refresh);
    },
  };
}

async function textOf(file: File): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  // PowerShell writes UTF-16 when output is redirected.
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error(t('The file is not UTF-8. Nothing was put.'));
  }
}

/** All lines are read before anything is put. */
function pairsIn(text: string): readonly ReadPair[] {
  return text.split('\n').flatMap((line, at) => {
    const pairs = line.trim() === '' ? [] : readPairs(line);
    if (pairs === undefined)
      throw new Error(t('Line {n} is not {"key":"…","value":"…"}. Nothing was put.', { n: at + 1 }));
    return pairs;
  });
}

class Import {
  readonly #pairs: readonly ReadPair[];
  readonly #leased: number;
  readonly #isCareful: boolean;
  readonly #running: Running;
  #put = 0;
  #kept = 0;

  constructor(pairs: readonly ReadPair[], isCareful: boolean, running: Running) {
    this.#pairs = pairs.filter(({ hasLease }) => !hasLease);
    this.#leased = pairs.length - this.#pairs.length;
    this.#isCareful = isCareful;
    this.#running = running;
  }

  async run(): Promise<string> {
    try {
      for await (const batch of batchesOf(this.#pairs)) {
        if (this.#running.stopped.aborted) return `${t('Stopped.')} ${this.#account()}`;
        this.#running.tell(`${whole(this.#put + this.#kept)} / ${whole(this.#pairs.length)}`);
        await this.#send(batch);
      }
      return this.#account();
    } catch (cause) {
      const key = shownKey(this.#pairs[this.#put + this.#kept]?.key ?? new Uint8Array());
      throw new Error(`${key}: ${reasonOf(cause)}. ${this.#account()} ${t('The same file can be imported again.')}`);
    }
  }

  async #send(batch: readonly ReadPair[], attempt = 1): Promise<void> {
    try {
      const put = await putAll(batch, this.#isCareful);
      this.#put += put;
      this.#kept += batch.length - put;
    } catch (cause) {
      if (batch.length > 1 && particular.test(reasonOf(cause))) {
        // Halving finds the pair that is refused.
        await this.#send(batch.slice(0, batch.length >> 1));
        return this.#send(batch.slice(batch.length >> 1));
      }
      const mayPass = !(cause instanceof Refused) || passing.test(cause.message);
      if (!mayPass || attempt === attemptsMax) throw cause;
      await new Promise((resolve) => setTimeout(resolve, retryMs));
      if (this.#running.stopped.aborted) throw cause;
      await this.#send(batch, attempt + 1);
    }
  }

  #account(): string {
    const sentences = [
      t('{n} of {all} keys were put.', { n: whole(this.#put), all: whole(this.#pairs.length + this.#leased) }),
    ];
    if (this.#kept > 0) sentences.push(t('{n} existed already.', { n: whole(this.#kept) }));
    if (this.#leased > 0) sentences.push(t('{n} had a lease.', { n: whole(this.#leased) }));
    return sentences.join(' ');
  }
}
