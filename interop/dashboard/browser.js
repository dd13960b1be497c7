/** `bench/dashboard.js` imports the harness's launcher from here. */
export { closePage, openBrowser, openPage } from '../../tests/harness/browser.js';
