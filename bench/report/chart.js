// @ts-check
/** Draws groups of bars as SVG. Each group has its own scale, and its first bar is highlighted. */

/** @typedef {{ title: string, bars: readonly { name: string, value: number }[] }} Group */

const width = 880;
const columns = 2;
const groupHeight = 130;
const barStep = 22;
const barWidthMax = 260;
const top = 50;

/**
 * @param {string} title
 * @param {readonly Group[]} groups
 */
export function chartOf(title, groups) {
  const rows = Math.ceil(groups.length / columns);
  const height = top + rows * groupHeight;
  const placed = groups.map((group, i) => {
    const [x, y] = [20 + Math.floor(i / rows) * (width / columns), top + (i % rows) * groupHeight];
    return `<g transform="translate(${x} ${y})">\n${barsOf(group)}\n</g>`;
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13" fill="#1f2328">`,
    `<title>${title}</title>`,
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    `<text x="20" y="28" font-size="17" font-weight="bold">${title}</text>`,
    ...placed,
    '</svg>\n',
  ].join('\n');
}

/** @param {Group} group */
function barsOf({ title, bars }) {
  const highest = Math.max(...bars.map(({ value }) => value));
  const drawn = bars.map(({ name, value }, i) => {
    const [y, length] = [24 + i * barStep, Math.round((value / highest) * barWidthMax)];
    return [
      `<text y="${y + 12}">${name}</text>`,
      `<rect x="80" y="${y}" width="${length}" height="16" fill="${i === 0 ? '#0969da' : '#afb8c1'}"/>`,
      `<text x="${86 + length}" y="${y + 12}">${value.toLocaleString('en-US', { maximumSignificantDigits: 3 })}</text>`,
    ].join('');
  });
  return [`<text y="12" font-weight="bold">${title}</text>`, ...drawn].join('\n');
}
