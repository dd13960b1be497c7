/** The metric charts. They share a time axis and a cursor, and the readouts show the values at the cursor. */
import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { Row } from '../../src/http/ui-api/views';
import { cluster, leader } from '../api/cluster';
import { nameOf } from '../api/membership';
import { t } from '../app/texts';
import { clock, rate, withMs } from '../components/format';
import { Chart, type Line, type Tone } from './chart';
import { cursorIndex, firstDrawn, highest, median, total } from './chart-data';
import { drawnEnd, drawnRowOf, loadTimeRange, type Period, period, setPeriod } from './time-range';
import { recordedIds, secondsShown } from './time-series';

/** The reload interval of the hour and day ranges. */
const reloadMs = 6000;

/** The value at the cursor, or the newest. */
const valueIn = (row: Row): number | null => row[cursorIndex.value ?? secondsShown - 1] ?? null;

const inMs = (value: number): string => (value >= 1000 ? `${value / 1000} s` : `${value} ms`);
const perSecond = (value: number): string =>
  value >= 1e6 ? `${value / 1e6} M/s` : value >= 1000 ? `${value / 1000} k/s` : `${value}/s`;

export function MetricCharts() {
  const shown = period.value;
  useEffect(() => {
    if (shown === 1) return;
    const reload = () => void loadTimeRange().catch(() => undefined);
    reload();
    const timer = setInterval(() => !document.hidden && reload(), reloadMs);
    return () => clearInterval(timer);
  }, [shown]);
  return (
    <section class="recorder" aria-label={t('Recent metrics')}>
      <LeaderLatency />
      <Requests kind="writes" />
      <Requests kind="reads" />
      <Disks />
      <Clock />
    </section>
  );
}

function LeaderLatency() {
  const [p50, p99] = [highest('commitP50'), highest('commitP99')];
  const lines: readonly Line[] = [
    { row: p99, tone: 'soft' },
    { row: p50, tone: 'lead', isFilled: true },
  ];
  return (
    <div class="channel tall">
      <h3>
        {t('Leader latency')}
        <small>{t('until persisted by a quorum')}</small>
      </h3>
      <Chart name={t('Leader latency')} lines={lines} least={2} isNamed print={inMs} />
      <div class="readout">
        <Readout tone="lead" name="p50" value={withMs(valueIn(p50))} />
        <Readout tone="soft" name="p99" value={withMs(valueIn(p99))} />
      </div>
    </div>
  );
}

/** Which of the three metrics is drawn. */
const drawn = { writes: signal(0), reads: signal(0) } as const;

function Requests({ kind }: { kind: 'writes' | 'reads' }) {
  const isWrites = kind === 'writes';
  const rows = isWrites
    ? [total('writes'), median('writeP50', 'writes'), highest('writeP99')]
    : [total('reads'), median('readP50', 'reads'), highest('readP99')];
  const chosen = drawn[kind].value;
  const name = isWrites ? t('Writes') : t('Reads');
  return (
    <div class="channel">
      <h3>
        {name}
        <small>{isWrites ? t('puts, deletes, transactions') : t('ranges')}</small>
      </h3>
      <Chart
        name={name}
        lines={[{ row: rows[chosen] ?? [], tone: 'ink', isFilled: true }]}
        least={chosen === 0 ? 5 : 1}
        print={chosen === 0 ? perSecond : inMs}
      />
      <div class="readout">
        {[t('rate'), 'p50', 'p99'].map((label, at) => (
          <Readout
            key={label}
            tone={chosen === at ? 'ink' : undefined}
            name={label}
            value={at === 0 ? rate(valueIn(rows[0] ?? [])) : withMs(valueIn(rows[at] ?? []))}
            onChoose={() => {
              drawn[kind].value = at;
            }}
          />
        ))}
      </div>
    </div>
  );
}

function Disks() {
  const members = (cluster.value?.members ?? []).filter(({ id }) => recordedIds().includes(id));
  const rows = members.map(({ id }) => drawnRowOf(id, 'syncP99'));
  const leads = (id: string) => id === leader.value?.id;
  return (
    <div class="channel split">
      <h3>
        {t('Disk sync')}
        <small>{t('p99 per member')}</small>
      </h3>
      <div>
        {members.map(({ id, name }, at) => (
          <Chart
            key={id}
            name={`${t('Disk sync')}, ${name}`}
            lines={[{ row: rows[at] ?? [], tone: leads(id) ? 'lead' : 'soft', isFilled: true }]}
            isSmall
            scaledBy={rows}
            least={8}
            print={at === 0 ? inMs : () => ''}
          />
        ))}
      </div>
      <div class="readout">
        {members.map((member, at) => (
          <Readout
            key={member.id}
            tone={leads(member.id) ? 'lead' : 'soft'}
            name={nameOf(member)}
            title={member.name}
            value={withMs(valueIn(rows[at] ?? []))}
          />
        ))}
      </div>
    </div>
  );
}

interface ReadoutProps {
  readonly name: string;
  readonly title?: string;
  readonly value: string;
  readonly tone: Tone | undefined;
  readonly onChoose?: () => void;
}

function Readout({ name, title, value, tone, onChoose }: ReadoutProps) {
  const inside = (
    <>
      <span class="cut" title={title}>
        {name}
      </span>
      <b>{value}</b>
    </>
  );
  if (onChoose === undefined) return <div data-tone={tone}>{inside}</div>;
  return (
    <button
      type="button"
      data-tone={tone}
      aria-pressed={tone !== undefined}
      title={t('Plot {name}', { name })}
      onClick={onChoose}
    >
      {inside}
    </button>
  );
}

const ranges = (): readonly (readonly [Period, string])[] => [
  [1, t('{n} min', { n: 10 })],
  [6, t('{n} h', { n: 1 })],
  [144, t('{n} h', { n: 24 })],
];

function Clock() {
  const end = drawnEnd();
  const each = period.value;
  const at = cursorIndex.value;
  const spanSeconds = (secondsShown - 1 - firstDrawn.value) * each;
  return (
    <div class="clock">
      <span />
      <div>
        <span>{clock(end - spanSeconds)}</span>
        <span>
          {at === undefined ? clock(end - spanSeconds / 2) : <b>{clock(end - (secondsShown - 1 - at) * each)}</b>}
        </span>
        <span>{t('now')}</span>
      </div>
      <div class="pair">
        {ranges().map(([seconds, name]) => (
          <button key={seconds} type="button" aria-pressed={each === seconds} onClick={() => setPeriod(seconds)}>
            {name}
          </button>
        ))}
      </div>
    </div>
  );
}
