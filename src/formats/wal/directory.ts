/** Lists the segments in a log's directory and selects those to read at startup. */
import { parseSegmentName, type SegmentName } from './format.js';

export interface Segment extends SegmentName {
  readonly name: string;
}

export interface SegmentList {
  /** Ordered by sequence number. */
  readonly segments: Segment[];
  /** Files that do not belong to the WAL. They are left alone, and logged as warnings as in etcd. */
  readonly ignored: string[];
  /** Files left over from preparing a segment. */
  readonly temporary: string[];
}

/** The file names of a segment during preallocation, as in etcd. */
export const temporaryNames: readonly string[] = ['0.tmp', '1.tmp'];

export function listSegments(names: readonly string[]): SegmentList {
  const segments: Segment[] = [];
  const ignored: string[] = [];
  const temporary: string[] = [];
  for (const name of names) {
    const parsed = parseSegmentName(name);
    if (parsed !== undefined) segments.push({ name, ...parsed });
    else if (temporaryNames.includes(name)) temporary.push(name);
    else ignored.push(name);
  }
  segments.sort((a, b) => a.sequence - b.sequence);
  return { segments, ignored, temporary };
}

/**
 * Returns the segments that hold everything after `index`, or the text of an error. Without an index, returns the
 * newest run of segments without a gap: a crash during a purge can leave older segments below a gap.
 */
export function selectSegments(segments: readonly Segment[], index: number | undefined): Segment[] | string {
  let first = segments.length - 1;
  if (index === undefined) {
    while (first > 0 && followsPrevious(segments, first)) first--;
    return first < 0 ? 'wal: file not found' : segments.slice(first);
  }
  while (first >= 0 && (segments[first] as Segment).firstIndex > index) first--;
  if (first < 0) return `wal: file not found which matches the snapshot index '${index}'`;
  for (let at = first + 1; at < segments.length; at++)
    if (!followsPrevious(segments, at))
      return `wal: file sequence numbers (starting from ${first}) do not increase continuously`;
  return segments.slice(first);
}

function followsPrevious(segments: readonly Segment[], at: number): boolean {
  return (segments[at - 1] as Segment).sequence + 1 === (segments[at] as Segment).sequence;
}
