import { expect } from 'vitest';

import type { BrowserTab } from './browser.js';

/** Longer than the client's backoff between attempts to connect. */
const PATIENCE = { timeout: 20_000, interval: 50 };

const STORED_ROWS = `new Promise((resolve) => {
  const agent = new URLSearchParams(location.search).get('agent');
  indexedDB.open('memoir.client.' + JSON.stringify(['desk', agent])).onsuccess = ({ target: { result: database } }) => {
    database.transaction('rows').objectStore('rows').count().onsuccess = ({ target }) => resolve(target.result);
    database.close();
  };
})`;

/** The page of docs/web/web-application.md in a tab. Each call waits for what it needs. */
export class TutorialPage {
  constructor(readonly tab: BrowserTab) {}

  /** Clicks the first button with this text. */
  click(label: string): Promise<void> {
    const button = `[...document.querySelectorAll('button')].find((one) => one.textContent === '${label}')`;
    return this.#use(button, 'element.click()');
  }

  openTicket(title: string): Promise<void> {
    return this.#use(
      `document.querySelector('[name=title]')`,
      `element.value = '${title}'; element.form.requestSubmit()`,
    );
  }

  /** Renames the first ticket. */
  async rename(title: string): Promise<void> {
    await this.tab.evaluate(`void (window.prompt = () => '${title}')`);
    await this.click('Rename');
  }

  slideTo(offset: number): Promise<void> {
    // React ignores the event if `value` was assigned, because it tracks that property.
    const slide = `element.valueAsNumber = ${offset}; element.dispatchEvent(new Event('input', { bubbles: true }))`;
    return this.#use(`document.querySelector('[type=range]')`, slide);
  }

  async lists(...tickets: readonly string[]): Promise<void> {
    const items = `[...document.querySelectorAll('li')].map((item) => item.textContent.replace(/ Rename$/, ''))`;
    await this.#poll(items).toEqual(tickets);
  }

  async says(text: string): Promise<void> {
    await this.#poll('document.body.textContent').toContain(text);
  }

  /** Waits until the server has confirmed all commands, and IndexedDB has this number of rows. */
  async hasStored(rows: number): Promise<void> {
    await this.says('is online, 0 waiting');
    await this.#poll(STORED_ROWS).toBe(rows);
  }

  /** Runs statements once an element exists. */
  async #use(element: string, statements: string): Promise<void> {
    const use = `(element) => { if (!element) return 'not found'; ${statements}; return 'done'; }`;
    await this.#poll(`(${use})(${element})`).toBe('done');
  }

  #poll(expression: string) {
    return expect.poll(() => this.tab.evaluate(expression), PATIENCE);
  }
}
