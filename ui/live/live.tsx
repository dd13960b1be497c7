/** The overview page: the verdict, the remedy, the timeline of a write and the charts. */
import { signal } from '@preact/signals';
import { canManage } from '../api/access';
import { cluster, connectionLoss, isRemoved, leader } from '../api/cluster';
import { Logo } from '../app/logo';
import { linkTo } from '../app/route';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { MemberLink } from '../components/member-link';
import { type Check, checksOf } from './checks';
import { verdict } from './facts';
import type { Note, Remedy, Step, Verdict } from './findings/presentation';
import { MetricCharts } from './metric-charts';
import { Space } from './space';
import { WriteDiagram } from './write-diagram';

export function Live() {
  const found = verdict.value;
  if (connectionLoss.value !== undefined && cluster.value !== undefined) return <Disconnected />;
  if (found === undefined || cluster.value === undefined) return <Waiting />;
  return (
    <>
      <Headline {...found} />
      <div class="live" data-severity={found.severity}>
        <div>
          <WriteDiagram />
          <MetricCharts />
        </div>
        <aside class="todo">
          <h2>{t('What to do')}</h2>
          {(found.remedy !== undefined || found.notes.length === 0) && (
            <WhatToDo severity={found.severity} remedy={found.remedy} />
          )}
          <Notes notes={found.notes} isOpen={found.remedy === undefined} />
          <Space />
          <Checks found={checksOf(cluster.value, leader.value, found)} isUnhealthy={found.severity !== 'ok'} />
          <a href={linkTo('members', 'events')}>{t('Events')}</a>
        </aside>
      </div>
    </>
  );
}

function Headline({ severity, title, text, keyMetric: [name, amount, unit, about] }: Verdict) {
  return (
    <header class="verdict" data-severity={severity}>
      <Logo size={64} isPlain={severity !== 'ok'} />
      <div>
        <h1 aria-live="polite">{title}</h1>
        <p>{text}</p>
      </div>
      <div class="one">
        <small>{name}</small>
        <b>
          {amount}
          <i>{unit}</i>
        </b>
        <small>{about}</small>
      </div>
    </header>
  );
}

/** Only the charts remain, because they are history. The rest would claim to be the present. */
function Disconnected() {
  return (
    <>
      <header class="verdict" data-severity="waiting">
        <Logo size={64} isPlain />
        <div>
          <h1>{t('The state of the cluster is unknown.')}</h1>
          {!isRemoved.value && (
            <p>{t('The other members may still be serving. This page resumes when its member responds.')}</p>
          )}
        </div>
      </header>
      <div class="live">
        <div>
          <MetricCharts />
        </div>
      </div>
    </>
  );
}

/** The skeleton that is shown until the first metrics arrive. */
function Waiting() {
  return (
    <header class="verdict" data-severity="waiting">
      <Logo size={64} />
      <div>
        <h1>–</h1>
        <p>{t('Waiting for this member')}</p>
      </div>
    </header>
  );
}

function WhatToDo({ severity, remedy }: { severity: Verdict['severity']; remedy: Remedy | undefined }) {
  if (remedy === undefined)
    return (
      <div class="remedy" data-severity={severity}>
        <h3>{t('No action needed.')}</h3>
        <p class="quiet">{t('Any problems will appear on this page.')}</p>
      </div>
    );
  return (
    <div class="remedy" data-severity={severity}>
      <h3>{remedy.title}</h3>
      <Steps steps={remedy.steps} />
      {remedy.page !== undefined && canManage.value && <a href={linkTo(remedy.page)}>{t('Fix in the dashboard')}</a>}
      {remedy.after !== undefined && <p class="quiet">{remedy.after}</p>}
    </div>
  );
}

function Steps({ steps }: { steps: readonly Step[] }) {
  return (
    <ol>
      {steps.map(({ text, command, pagesOf = [] }) => (
        <li key={text}>
          <div>
            {text !== '' && <span>{text}</span>}
            {command !== undefined && <Command text={command} />}
            {pagesOf.map((member) => (
              <MemberLink key={member.id} member={member} />
            ))}
          </div>
        </li>
      ))}
    </ol>
  );
}

/** Lists the notes. They are keyed by index, because their titles change with the metrics. */
function Notes({ notes, isOpen }: { notes: readonly Note[]; isOpen: boolean }) {
  return (
    <>
      {notes.map(({ title, text, steps }, at) => (
        <details key={at} class="remedy note" data-severity="warn" open={isOpen && at === 0}>
          <summary>{title}</summary>
          {text !== '' && <p class="quiet">{text}</p>}
          <Steps steps={steps} />
        </details>
      ))}
    </>
  );
}

const showsAllChecks = signal(false);

function Checks({ found, isUnhealthy }: { found: readonly Check[]; isUnhealthy: boolean }) {
  const all = showsAllChecks.value;
  const bad = found.filter(({ isBad }) => isBad);
  const shown = isUnhealthy && !all ? bad : found;
  return (
    <section class="checks">
      <div class="head">
        <h2>{t('Checks')}</h2>
        <span class="quiet grow">
          {bad.length === 0
            ? t('all {n} passing', { n: found.length })
            : t('{bad} of {n} failing', { bad: bad.length, n: found.length })}
        </span>
        {isUnhealthy ? (
          <button type="button" class="plain" onClick={() => (showsAllChecks.value = !all)}>
            {all ? t('Show failing only') : t('Show all')}
          </button>
        ) : (
          <span class="quiet">{t('value and limit')}</span>
        )}
      </div>
      {shown.map(({ name, period, value, limit, isBad, about, command }) => (
        <details key={name} data-bad={isBad}>
          <summary>
            <span class="sign" role="img" aria-label={isBad ? t('failing') : t('passing')}>
              {isBad ? '■' : '✓'}
            </span>
            <span>{period === undefined ? name : t('{name}, {period}', { name, period })}</span>
            <b>{value}</b>
            <small>{limit}</small>
          </summary>
          <div>
            <p>{about}</p>
            {command !== undefined && <Command text={command} />}
          </div>
        </details>
      ))}
    </section>
  );
}
