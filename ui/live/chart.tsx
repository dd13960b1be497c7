/** One chart. uPlot draws the lines; the labels and current values are rendered beside it. */
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import type { Row } from '../../src/http/ui-api/views';
import { isLight } from '../app/preferences';
import { t } from '../app/texts';
import { type Annotation, annotations, cursorIndex, firstDrawn, niceTop } from './chart-data';
import { type Label, placeLabels } from './chart-labels';
import { secondsShown } from './time-series';

export type Tone = 'lead' | 'ink' | 'soft';

export interface Line {
  readonly row: Row;
  readonly tone: Tone;
  readonly isFilled?: boolean;
}

export interface ChartProps {
  readonly name: string;
  readonly lines: readonly Line[];
  /** Draws a compact chart with only the lines. */
  readonly isSmall?: boolean;
  /** The rows that determine the scale, so that adjacent charts can share one. Default: the plotted rows. */
  readonly scaledBy?: readonly Row[];
  /** The lowest allowed axis maximum. */
  readonly least: number;
  /** Whether annotations have labels. Only one chart shows them. */
  readonly isNamed?: boolean;
  /** Formats an axis label, such as `10 ms`. */
  readonly print: (value: number) => string;
}

const places = Array.from({ length: secondsShown }, (_, i) => i);
const colors: Readonly<Record<Tone, string>> = { lead: '--lead', ink: '--ink', soft: '--ink-3' };
const colorOf = (name: string): string => getComputedStyle(document.documentElement).getPropertyValue(name).trim();

export function Chart(props: ChartProps) {
  const { name, lines, scaledBy, least, print } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const top = niceTop(scaledBy ?? lines.map(({ row }) => row), least);
  // uPlot's callbacks outlive this render, so they read the latest props from a ref.
  const latest = useRef({ ...props, top });
  latest.current = { ...props, top };
  const shape = `${isLight.value} ${lines.map(({ tone, isFilled }) => `${tone}${isFilled}`)}`;

  // Recreate the plot when `shape` changes.
  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return;
    const made = new uPlot(
      optionsOf(element, () => latest.current),
      dataOf(latest.current.lines),
      element,
    );
    plot.current = made;
    const watcher = new ResizeObserver(() => made.setSize(sizeOf(element)));
    watcher.observe(element);
    return () => {
      watcher.disconnect();
      made.destroy();
    };
  }, [shape]);
  useEffect(() => {
    plot.current?.setData(dataOf(lines));
  });
  return (
    <div class="strip" ref={box} role="img" aria-label={`${name}. ${t('The last 10 minutes.')}`}>
      <span class="top">{print(top)}</span>
    </div>
  );
}

const sizeOf = ({ clientWidth: width, clientHeight: height }: HTMLElement) => ({ width, height });
const dataOf = (lines: readonly Line[]): uPlot.AlignedData => [places, ...lines.map(({ row }) => [...row])];

function optionsOf(element: HTMLElement, latest: () => ChartProps & { readonly top: number }): uPlot.Options {
  const { lines, isSmall = false } = latest();
  return {
    ...sizeOf(element),
    padding: [0, 0, 0, 0],
    legend: { show: false },
    axes: [{ show: false }, { show: false }],
    scales: {
      x: { time: false, range: () => [firstDrawn.value, secondsShown - 1] },
      y: { range: () => [0, latest().top * 1.04] },
    },
    cursor: { sync: { key: 'recorder' }, y: false, points: { show: false }, drag: { x: false, y: false } },
    series: [
      {},
      ...lines.map(({ tone, isFilled }) => ({
        stroke: colorOf(colors[tone]),
        width: tone === 'soft' ? 1 : 1.5,
        points: { show: true, size: 3, fill: colorOf(colors[tone]), filter: alone },
        ...(isFilled && { fill: `${colorOf(colors[tone])}${tone === 'lead' ? '22' : '0d'}` }),
      })),
    ],
    hooks: {
      drawClear: [(plot) => isSmall || drawScale(plot, latest().top)],
      draw: [(plot) => drawAnnotations(plot, annotations(), latest().isNamed === true)],
      setCursor: [
        ({ cursor }) => {
          cursorIndex.value = cursor.left === undefined || cursor.left < 0 ? undefined : (cursor.idx ?? undefined);
        },
      ],
    },
  };
}

/** Finds isolated samples. They are drawn as points, because no line reaches them. */
function alone({ data }: uPlot, line: number): number[] {
  const row = data[line] ?? [];
  return places.filter((at) => row[at] != null && row[at - 1] == null && row[at + 1] == null);
}

function drawScale(plot: uPlot, top: number): void {
  const { ctx, bbox } = plot;
  ctx.fillStyle = colorOf('--line');
  for (const value of [top, top / 2]) {
    const y = Math.round(plot.valToPos(value, 'y', true));
    ctx.fillRect(bbox.left, y, bbox.width, Math.max(1, Math.round(devicePixelRatio)));
  }
}

function drawAnnotations(plot: uPlot, found: readonly Annotation[], isNamed: boolean): void {
  const { ctx, bbox } = plot;
  const pixel = devicePixelRatio;
  ctx.save();
  ctx.strokeStyle = colorOf('--ink-3');
  ctx.fillStyle = colorOf('--ink-2');
  ctx.lineWidth = pixel;
  ctx.font = `${11 * pixel}px ${colorOf('--sans')}`;
  ctx.setLineDash([2 * pixel, 3 * pixel]);
  const labels: Label[] = [];
  for (const { at, kind, name } of found) {
    const x = Math.round(plot.valToPos(at, 'x', true));
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    if (!isNamed) continue;
    const text = kind === 'compacted' ? t('compacted') : t('{name} elected', { name });
    labels.push({ text, x, width: ctx.measureText(text).width });
  }
  ctx.textAlign = 'left';
  for (const { text, left, row } of placeLabels(labels, bbox, 5 * pixel))
    ctx.fillText(text, left, bbox.top + (17 + 14 * row) * pixel);
  ctx.restore();
}
