/** The key tree. Only the visible rows are rendered, and the arrow keys navigate it. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { isRoot } from '../api/access';
import { usePolled } from '../api/polled';
import { t } from '../app/texts';
import { short, size } from '../components/format';
import { useKeptScroll } from '../components/kept-scroll';
import { loadMore, refresh, refusal, rows, toggle } from './entries';
import { keyFilter } from './filter';
import { measure, sizeOf } from './sizes';
import type { Entry, TreeRow } from './tree-rows';

/** Must match `keys.css`. */
const rowHeight = 24;
/** Rows above and below the visible ones, so that fast scrolling shows no gaps. */
const overscan = 12;
/** The next page of a folder is read this many rows before it comes into view. */
const ahead = 100;
/** The rows stay in place for this long after the pointer has moved over them, so that a click hits its target. */
const aimingMs = 1000;

export function Tree({ chosen, onChoose }: { chosen: string; onChoose: (entry: Entry) => void }) {
  const box = useKeptScroll('tree');
  const [view, setView] = useState({ top: 0, high: 800 });
  const [active, setActive] = useState('');
  const aimedMs = useRef(-Infinity);
  usePolled(async () => performance.now() - aimedMs.current > aimingMs && refresh());
  const all = rows.value;
  const at = useMemo(
    () =>
      Math.max(
        0,
        all.findIndex((row) => row.kind === 'entry' && row.entry.key === (active || chosen)),
      ),
    [all, active, chosen],
  );
  const first = Math.max(0, Math.floor(view.top / rowHeight) - overscan);
  const shown = all.slice(first, first + Math.ceil(view.high / rowHeight) + 2 * overscan);
  const missing = all.slice(first, first + shown.length + ahead).find((row) => row.kind === 'more');

  useEffect(() => {
    const element = box.current;
    if (element === null) return;
    const measureView = () => setView({ top: element.scrollTop, high: element.clientHeight });
    const watcher = new ResizeObserver(measureView);
    watcher.observe(element);
    element.addEventListener('scroll', measureView, { passive: true });
    return () => watcher.disconnect();
  }, []);
  useEffect(() => {
    if (missing?.kind === 'more') void loadMore(missing.folder);
    void measure(shown.flatMap((row) => (row.kind === 'entry' ? [row.entry] : [])));
  });

  const goTo = (index: number) => {
    const wanted = Math.min(Math.max(0, index), all.length - 1);
    const row = all[all[wanted]?.kind === 'more' ? wanted - 1 : wanted];
    if (row?.kind !== 'entry') return;
    setActive(row.entry.key);
    const [element, top] = [box.current, all.indexOf(row) * rowHeight];
    if (element === null) return;
    if (top < element.scrollTop) element.scrollTop = top;
    else if (top + rowHeight > element.scrollTop + element.clientHeight)
      element.scrollTop = top + rowHeight - element.clientHeight;
  };
  const press = (row: TreeRow | undefined) => {
    if (row?.kind !== 'entry') return;
    setActive(row.entry.key);
    onChoose(row.entry);
    if (row.entry.keys !== undefined) toggle(row.entry);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const row = all[at];
    const isFolder = row?.kind === 'entry' && row.entry.keys !== undefined;
    if (event.key === 'ArrowDown') goTo(at + 1);
    else if (event.key === 'ArrowUp') goTo(at - 1);
    else if (event.key === 'PageDown') goTo(at + Math.floor(view.high / rowHeight));
    else if (event.key === 'PageUp') goTo(at - Math.floor(view.high / rowHeight));
    else if (event.key === 'Home') goTo(0);
    else if (event.key === 'End') goTo(all.length - 1);
    else if (event.key === 'ArrowRight' && isFolder) row.isOpen ? goTo(at + 1) : toggle(row.entry, true);
    else if (event.key === 'ArrowLeft' && isFolder && row.isOpen) toggle(row.entry, false);
    else if (event.key === 'ArrowLeft')
      goTo(all.findLastIndex((each, index) => index < at && each.depth < (row?.depth ?? 0)));
    else if (event.key === 'Enter' || event.key === ' ') press(row);
    else return;
    event.preventDefault();
  };

  return (
    <div class="left">
      <div class="tops">
        <span>{t('Folder or key')}</span>
        <span>{t('keys and size')}</span>
      </div>
      <div
        class="tree"
        role="tree"
        aria-label={t('Keys')}
        tabIndex={0}
        ref={box}
        aria-activedescendant={`row-${at}`}
        onKeyDown={onKeyDown}
        onPointerMove={() => {
          aimedMs.current = performance.now();
        }}
      >
        <div style={{ height: `${all.length * rowHeight}px` }}>
          {shown.map((row, i) => (
            <Row
              key={row.kind === 'entry' ? row.entry.key : `${row.folder} more`}
              row={row}
              index={first + i}
              sizeBytes={row.kind === 'entry' ? sizeOf(row.entry) : undefined}
              isChosen={row.kind === 'entry' && row.entry.key === chosen}
              isActive={first + i === at}
              onPress={() => press(row)}
            />
          ))}
        </div>
        {all.length === 0 && (
          <div class="empty" role="treeitem" id="row-0" tabIndex={-1}>
            {emptyText()}
          </div>
        )}
        {refusal.value !== '' && <p class="empty bad">{refusal.value}</p>}
      </div>
    </div>
  );
}

function emptyText(): string {
  if (!isRoot.value) return t('There are no keys here that you have permission to read.');
  return keyFilter.value.text === '' ? t('There are no keys.') : t('No key matches the search.');
}

interface RowProps {
  readonly row: TreeRow;
  readonly index: number;
  readonly sizeBytes: number | undefined;
  readonly isChosen: boolean;
  readonly isActive: boolean;
  readonly onPress: () => void;
}

function Row({ row, index, sizeBytes, isChosen, isActive, onPress }: RowProps) {
  const style = { top: `${index * rowHeight}px`, paddingLeft: `${10 + row.depth * 14}px` };
  if (row.kind === 'more')
    return (
      <div class="row quiet" role="treeitem" id={`row-${index}`} tabIndex={-1} style={style}>
        …
      </div>
    );
  const { entry, name, isOpen, depth } = row;
  const isFolder = entry.keys !== undefined;
  return (
    // The tree has the focus and handles the keys of all rows.
    // biome-ignore lint/a11y/useFocusableInteractive: see above.
    // biome-ignore lint/a11y/useKeyWithClickEvents: see above.
    <div
      class="row"
      role="treeitem"
      id={`row-${index}`}
      aria-level={depth + 1}
      aria-selected={isChosen}
      aria-expanded={isFolder ? isOpen : undefined}
      data-active={isActive}
      style={style}
      title={entry.key}
      onClick={onPress}
    >
      <i>{isFolder ? (isOpen ? '▾' : '▸') : ''}</i>
      <span class={depth === 0 ? 'cut grow late' : 'cut grow'}>
        <bdi>{name}</bdi>
      </span>
      {isFolder && <small>{entry.keys == null ? '…' : short(entry.keys)}</small>}
      <small class="size">{sizeBytes === undefined ? '' : size(sizeBytes)}</small>
    </div>
  );
}
