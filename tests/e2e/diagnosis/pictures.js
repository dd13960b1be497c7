// @ts-check
/** With `SHOTS=DIR`, the tests leave pictures of the dashboard there: in both themes, wide and as on a phone. */
import { equal } from 'node:assert/strict';
import { join } from 'node:path';

/** @import { Page } from 'playwright-core' */

const sizes = { phone: { width: 390, height: 844 }, wide: { width: 1440, height: 900 } };

/**
 * Also without `SHOTS`, the page must fit both sizes.
 *
 * @param {Page} page
 * @param {string} name
 */
export async function picture(page, name) {
  const dir = process.env.SHOTS;
  for (const [size, viewport] of Object.entries(sizes)) {
    await page.setViewportSize(viewport);
    // Charts follow the new size a frame later, and are drawn in the next.
    for (let frame = 0; frame < 3; frame++) await page.evaluate('new Promise(requestAnimationFrame)');
    for (const colorScheme of dir === undefined ? [] : /** @type {const} */ (['light', 'dark'])) {
      await page.emulateMedia({ colorScheme });
      await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
      await page.screenshot({ path: join(dir ?? '', `${name}-${size}-${colorScheme}.png`), fullPage: true });
    }
    equal(await page.evaluate('document.documentElement.scrollWidth'), viewport.width, `${name} fits`);
  }
}
