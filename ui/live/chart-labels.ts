/** Places the labels of a chart's events so that none covers another, or leaves the chart. */

export interface Label {
  readonly text: string;
  /** The position of the event's line. */
  readonly x: number;
  readonly width: number;
}

export type PlacedLabel = Label & { readonly left: number; readonly row: number };

const rows = [0, 1, 2];

/** The newest events are placed first. One that finds no room keeps only its line. */
export function placeLabels(
  labels: readonly Label[],
  chart: { left: number; width: number },
  gap: number,
): PlacedLabel[] {
  const placed: PlacedLabel[] = [];
  for (const label of labels.toSorted((a, b) => b.x - a.x)) {
    const { x, width } = label;
    if (width > chart.width) continue;
    const left = x + gap + width <= chart.left + chart.width ? x + gap : Math.max(chart.left, x - gap - width);
    const near = placed.filter((other) => left < other.left + other.width + gap && other.left < left + width + gap);
    const row = rows.find((each) => near.every((other) => other.row !== each));
    if (row !== undefined) placed.push({ ...label, left, row });
  }
  return placed;
}
