/** Somebody without a mouse. Everything is reached with `Tab`, and the focus must never be lost. */
import { deepEqual, match } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type } from '../../harness/browser.js';
import { seriousFaults } from './audits.js';

/** More than any page has controls. */
const tabsMax = 400;
const attemptsMax = 300;

export class Operator {
  constructor(page) {
    this.page = page;
    this.dialog = page.locator('dialog');
  }

  async reach(control) {
    await control.waitFor();
    for (let tabs = 0; !(await control.evaluate((element) => element === document.activeElement)); tabs++) {
      if (tabs === tabsMax) throw new Error(`Tab does not reach ${control}`);
      await this.page.keyboard.press('Tab');
    }
  }

  /** `button` is a name, or a locator. */
  async press(button) {
    await this.reach(button.waitFor === undefined ? this.page.getByRole('button', { name: button }) : button);
    await this.page.keyboard.press('Enter');
  }

  async type(field, text) {
    await this.reach(field);
    if (await field.evaluate((element) => element.tagName === 'SELECT')) return this.#choose(field, text);
    await type(field, text);
  }

  async #choose(list, value) {
    const steps = await list.evaluate(
      (element, wanted) => [...element.options].findIndex((each) => each.value === wanted),
      value,
    );
    for (const key of ['Home', ...Array(steps).fill('ArrowDown')]) await this.page.keyboard.press(key);
  }

  async open(title) {
    await this.page.keyboard.press('Control+k');
    await this.type(this.dialog.getByRole('combobox'), title);
    await this.dialog.getByRole('option', { name: title, selected: true }).waitFor();
    await this.page.keyboard.press('Enter');
    await this.page.locator('nav [aria-current]', { hasText: title }).waitFor();
    await this.hasFocus();
  }

  /** Opens a question, fills it in, and reads the command line that it shows. */
  async ask(button, command, fields = {}) {
    await this.press(button);
    for (const [label, text] of Object.entries(fields))
      await this.type(this.dialog.getByLabel(label, { exact: true }), text);
    await this.dialog.locator('.command').getByText(command).waitFor();
    deepEqual(await seriousFaults(this.page, 'dialog'), []);
  }

  submit() {
    return this.press(this.dialog.locator('[type=submit]:not([aria-disabled=true])'));
  }

  async do(button, command, fields) {
    await this.ask(button, command, fields);
    await this.insist(() => this.submit(), this.page.locator('body:not(:has(dialog))'));
    await this.hasFocus();
  }

  /** Changes of the members are refused until all have been connected for a while, and a learner has caught up. */
  async insist(act, success) {
    const refusal = this.page.locator('p.bad[role=alert]');
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      await act();
      await success.or(refusal).first().waitFor();
      if ((await success.count()) > 0) return;
      match(await refusal.textContent(), /unhealthy cluster|in sync with leader|not enough started/);
      await sleep(1000);
    }
    throw new Error(`it is still refused: ${await refusal.textContent()}`);
  }

  hasFocus() {
    return this.page.locator(':focus').waitFor({ state: 'attached' });
  }

  sees(text) {
    return this.page.getByText(text).first().waitFor();
  }
}
