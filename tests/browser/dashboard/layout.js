// @ts-check
/// <reference lib="dom" />
/** Finds text that is printed over other text, runs off the page, or is squeezed into a few letters a line. */

/**
 * Runs in the page, so it uses nothing from outside itself. Text that is clipped, or that scrolls in a box of its own, counts
 * only where it can be seen.
 *
 * @returns {string[]}
 */
export function layoutFaults() {
  /** @typedef {{ left: number, right: number, top: number, bottom: number }} Box */
  /** @type {(a: Box, b: Box) => Box} */
  const common = (a, b) => ({
    left: Math.max(a.left, b.left),
    right: Math.min(a.right, b.right),
    top: Math.max(a.top, b.top),
    bottom: Math.min(a.bottom, b.bottom),
  });
  /** @type {(box: Box, element: Element | null) => Box} */
  const clipped = (box, element) => {
    if (element === null || element === document.body) return box;
    const clips = getComputedStyle(element).overflowX !== 'visible';
    return clipped(clips ? common(box, element.getBoundingClientRect()) : box, element.parentElement);
  };
  const texts = [];
  const squeezed = [];
  const walker = document.createTreeWalker(
    document.querySelector('dialog[open]') ?? document.body,
    NodeFilter.SHOW_TEXT,
  );
  for (let node = walker.nextNode(); node !== null; node = walker.nextNode()) {
    const [text, parent] = [node.textContent?.trim().slice(0, 40), node.parentElement];
    if (!text || !parent?.checkVisibility({ visibilityProperty: true, opacityProperty: true })) continue;
    const range = document.createRange();
    range.selectNodeContents(node);
    const lines = Array.from(range.getClientRects());
    if (lines.length > 8 && lines.every(({ width }) => width < 64))
      squeezed.push(`"${text}" is squeezed into a narrow column`);
    if (parent.closest('.command'))
      for (const { 0: word, index } of node.textContent?.matchAll(/(?<!\S)--?[a-z-]+|:\d{4,5}(?![\w:\]])/g) ?? []) {
        range.setStart(node, index);
        range.setEnd(node, index + word.length);
        if (range.getClientRects().length > 1) squeezed.push(`a command wraps inside "${word}"`);
      }
    for (const whole of lines) {
      // A line's box is taller than its letters.
      const inset = whole.height / 5;
      const box = clipped(
        { left: whole.left, right: whole.right, top: whole.top + inset, bottom: whole.bottom - inset },
        parent,
      );
      if (box.right > box.left && box.bottom > box.top) texts.push({ node, text, box });
    }
  }
  const { clientWidth, scrollWidth } = document.documentElement;
  const faults = scrollWidth > clientWidth ? [`the page is ${scrollWidth} px wide, not ${clientWidth}`] : [];
  const dialog = document.querySelector('dialog[open]');
  if (dialog !== null && dialog.scrollWidth > dialog.clientWidth) faults.push('the dialog scrolls sideways');
  for (const [i, { node, text, box }] of texts.entries()) {
    if (box.right > clientWidth + 1) faults.push(`"${text}" runs off the page`);
    for (const other of texts.slice(i + 1)) {
      const { left, right, top, bottom } = common(box, other.box);
      if (other.node !== node && right - left > 2 && bottom - top > 2)
        faults.push(`"${text}" overlaps "${other.text}"`);
    }
  }
  return [...new Set([...faults, ...squeezed])];
}
