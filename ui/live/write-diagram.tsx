/**
 * The timeline of a write: members are lanes, arrows are messages, bars are disk syncs, and the vertical line is the
 * commit. A mask reveals it from left to right as an animation.
 */
import { signal } from '@preact/signals';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { widthOf } from '../../src/base/text/text-width';
import { cluster, leader } from '../api/cluster';
import { t } from '../app/texts';
import { duration, ms } from '../components/format';
import { type Lane, type Timeline, timelineOf } from './write-timeline';

/** These two widths must match `base.css`, so that the diagram lines up with the charts. */
const namesWidth = 144;
const readoutWidth = 176;
/** Longer names get a smaller font. */
const largeNameWidth = 9;
const pitch = 70;
const firstLane = 58;
const barHeight = 22;
const letterWidth = 6.6;
/** The width of the caption beside the commit line. */
const captionWidth = 320;

const showsExplanation = signal(false);

export function WriteDiagram() {
  const box = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(800);
  useLayoutEffect(() => {
    const watcher = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? 800));
    if (box.current !== null) watcher.observe(box.current);
    return () => watcher.disconnect();
  }, []);
  // The diagram is frozen during the animation. The metrics beside it still update every second.
  const isExplained = showsExplanation.value;
  const now = cluster.value === undefined ? undefined : timelineOf(cluster.value, leader.value);
  const [drawn, setDrawn] = useState<Timeline | undefined>(undefined);
  const shown =
    drawn?.lanes.length === now?.lanes.length && drawn?.committedMs !== undefined && drawn.leaderAt === now?.leaderAt
      ? drawn
      : now;
  if (now === undefined || shown === undefined) return null;
  return (
    <section>
      <div class="head">
        <h2>{t('Timeline of a write')}</h2>
        <span class="quiet grow">{aboutOf(now)}</span>
        <button
          type="button"
          class="plain"
          aria-expanded={isExplained}
          onClick={() => (showsExplanation.value = !isExplained)}
        >
          {isExplained ? t('Hide explanation') : t('Explain')}
        </button>
      </div>
      <div class="picture" ref={box} data-long={now.lanes.some(({ name }) => widthOf(name) > largeNameWidth)}>
        <Drawing timeline={shown} width={width} onSwept={() => setDrawn(now)} />
        {now.lanes.map((lane, at) => (
          <div
            key={lane.id}
            class="lane"
            data-as={lane.as}
            style={{ top: `${yOf(at) - pitch / 2}px`, height: `${pitch}px` }}
          >
            <div class="who">
              <b class="cut" title={lane.fullName}>
                {lane.name}
              </b>
              <span>{lane.role}</span>
            </div>
            <div class="readout">
              <b>{lane.readout[0]}</b>
              <span>{lane.readout[1]}</span>
            </div>
          </div>
        ))}
      </div>
      {isExplained && (
        <ol class="steps">
          <li>{t('The leader receives a write, saves it to disk and sends it to the followers.')}</li>
          <li>{t('Each follower saves it to disk and acknowledges it.')}</li>
          <li>
            {t(
              'Once a majority has it on disk, the write is committed: it cannot be lost, and the client gets its response.',
            )}
          </li>
          <li>
            {t(
              'The vertical line marks the leader latency. A long bar means a slow disk, and a shallow arrow means a slow network.',
            )}
          </li>
          <li>{t('Each time is a separate median, so the line can come before a majority of the bars have ended.')}</li>
        </ol>
      )}
    </section>
  );
}

const yOf = (lane: number): number => firstLane + lane * pitch;

function aboutOf({ lanes, committedMs, ageSeconds, leaderAt, isMeasured }: Timeline): string {
  if (leaderAt < 0) return t('The cluster cannot accept writes without a leader.');
  if (lanes[leaderAt]?.as === 'gone') return t('the leader is not responding');
  if (!isMeasured) return t('the leader runs etcd, which does not report timings');
  if (committedMs === undefined) return t('no writes in the last 10 min');
  return ageSeconds > 2 ? t('last write, {ago} ago', { ago: duration(ageSeconds) }) : t('median over the last second');
}

interface DrawingProps {
  readonly timeline: Timeline;
  readonly width: number;
  readonly onSwept: () => void;
}

function Drawing({ timeline, width, onSwept }: DrawingProps) {
  const { lanes, endMs, stepMs, committedMs, quorum, voters, leaderAt } = timeline;
  const [left, right] = width < 620 ? [12, 28] : [namesWidth, readoutWidth];
  const x = (timeMs: number) => left + (Math.min(timeMs, endMs) / endMs) * (width - left - right);
  const height = yOf(lanes.length - 1) + 48;
  const marks = Array.from({ length: Math.round(endMs / stepMs) + 1 }, (_, i) => i * stepMs);
  const committed = committedMs !== undefined && (
    <Committed x={x(committedMs)} height={height} width={width} text={committedText(committedMs, quorum, voters)} />
  );
  return (
    <svg width={width} height={height} role="img" aria-label={described(timeline)}>
      <defs>
        <clipPath id="swept">
          <rect
            class="sweep"
            x={left - 14}
            y="0"
            width={width - left - right + 28}
            height={height}
            onAnimationIteration={onSwept}
          />
        </clipPath>
      </defs>
      {marks.map((at) => (
        <g key={at}>
          <line class="axis" x1={x(at)} x2={x(at)} y1="28" y2={height - 22} />
          <text class="tick" x={x(at)} y={height - 7} text-anchor="middle">
            {tickText(at, stepMs, at === marks.at(-1))}
          </text>
        </g>
      ))}
      {lanes.map(({ id, as, bar }, at) => (
        <g key={id}>
          <line class={`track ${as}`} x1={x(0)} x2={x(endMs)} y1={yOf(at)} y2={yOf(at)} />
          {bar && (
            <rect
              class="ghost"
              x={x(bar.fromMs)}
              width={barWidthOf(bar, x)}
              y={yOf(at) - barHeight / 2}
              height={barHeight}
            />
          )}
        </g>
      ))}
      <g clip-path="url(#swept)">
        {leaderAt >= 0 &&
          lanes.map((lane, at) => (
            <Messages key={lane.id} lane={lane} leader={lanes[leaderAt]} x={x} y={yOf(at)} leaderY={yOf(leaderAt)} />
          ))}
        {lanes.map(
          ({ id, as, bar }, at) =>
            bar && (
              <g key={id}>
                <rect
                  class={`bar ${as}`}
                  x={x(bar.fromMs)}
                  width={barWidthOf(bar, x)}
                  y={yOf(at) - barHeight / 2}
                  height={barHeight}
                />
                {barWidthOf(bar, x) > widthOf(bar.text) * letterWidth + 12 && (
                  <text class={`inside ${as}`} x={x(bar.fromMs) + 8} y={yOf(at) + 4}>
                    {bar.text}
                  </text>
                )}
              </g>
            ),
        )}
      </g>
      {/* Drawn outside the mask, because the caption may extend past the plot. */}
      {committed}
    </svg>
  );
}

const barWidthOf = ({ fromMs, toMs }: { fromMs: number; toMs: number }, x: (timeMs: number) => number) =>
  Math.max(3, x(toMs) - x(fromMs));

interface MessagesProps {
  readonly lane: Lane;
  readonly leader: Lane | undefined;
  readonly x: (timeMs: number) => number;
  readonly y: number;
  readonly leaderY: number;
}

/** A message from the leader, and the answer. */
function Messages({ lane: { bar, answeredMs }, leader, x, y, leaderY }: MessagesProps) {
  if (bar === undefined || answeredMs === undefined) return null;
  const edge = (barHeight / 2) * Math.sign(leaderY - y);
  // The leader's own disk may be slower, and its bar would hide the arrow.
  const isBarThere = (leader?.bar?.toMs ?? 0) > answeredMs;
  return (
    <g class="way">
      <Arrow from={[x(0), leaderY]} to={[x(bar.fromMs), y + edge]} />
      <Arrow from={[x(bar.toMs), y + edge]} to={[x(answeredMs), isBarThere ? leaderY - edge : leaderY]} />
    </g>
  );
}

function Arrow({ from: [x1, y1], to: [x2, y2] }: { from: readonly [number, number]; to: readonly [number, number] }) {
  const turned = (Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI;
  return (
    <>
      <line x1={x1} y1={y1} x2={x2} y2={y2} />
      <path d="M0 0l-8 -3.5v7z" transform={`translate(${x2} ${y2}) rotate(${turned})`} />
    </>
  );
}

function Committed({ x, height, width, text }: { x: number; height: number; width: number; text: string }) {
  const isLate = x > width - captionWidth;
  // On a phone, the text may not fit on either side of the line.
  const isNarrow = isLate && x < captionWidth;
  return (
    <g class="committed">
      <line x1={x} x2={x} y1={isNarrow ? 26 : 8} y2={height - 22} />
      <text x={isNarrow ? 8 : x + (isLate ? -8 : 8)} y="19" text-anchor={isLate && !isNarrow ? 'end' : 'start'}>
        {text}
      </text>
    </g>
  );
}

const committedText = (committedMs: number, quorum: number, all: number): string =>
  all === 1
    ? t('committed after {ms} ms', { ms: ms(committedMs) })
    : t('committed after {ms} ms: on {quorum} of {all} members', { ms: ms(committedMs), quorum, all });

function tickText(at: number, stepMs: number, isLast: boolean): string {
  const digits = Math.max(0, -Math.floor(Math.log10(stepMs) + 1e-9));
  return `${at === 0 ? '0' : at.toFixed(digits)}${isLast ? ' ms' : ''}`;
}

function described({ lanes, committedMs, quorum, voters }: Timeline): string {
  const descriptions = lanes.map(({ name, role, readout, bar }) =>
    [name, role, ...readout, bar?.text ?? ''].filter((text) => text !== '').join(', '),
  );
  if (committedMs !== undefined) descriptions.unshift(committedText(committedMs, quorum, voters));
  return `${descriptions.join('. ')}.`;
}
