import { LAUNCHERS } from './launchers.js';
import type { Session } from './webdriver.js';

export type BrowserName = keyof typeof LAUNCHERS;

const only = process.env['MEMOIR_BROWSER'];

/** All browsers, unless MEMOIR_BROWSER names one. */
export const BROWSERS = (only === undefined ? Object.keys(LAUNCHERS) : [only]) as readonly BrowserName[];

/** A real browser with one profile. Await each call of it and of its tabs before the next. */
export class Browser {
  readonly #session: Session;
  #current: string | undefined;

  private constructor(session: Session) {
    this.#session = session;
  }

  /** Starts a browser, which runs until the end of the test. */
  static async start(name: BrowserName): Promise<Browser> {
    return new Browser(await LAUNCHERS[name]());
  }

  /** A page in a window of its own stays visible. Of the tabs of one window, all but one are hidden. */
  async open(url: string, type: 'tab' | 'window' = 'window'): Promise<BrowserTab> {
    const { handle } = (await this.#session('NewWindow', { type })) as { handle: string };
    const tab = new BrowserTab(async (command, parameters) => {
      if (this.#current !== handle) await this.#session('SwitchToWindow', { handle });
      this.#current = handle;
      return this.#session(command, parameters);
    });
    await tab.goTo(url);
    return tab;
  }
}

/** A tab. Each call brings it to the front of its window, except in WebKit. */
export class BrowserTab {
  readonly #session: Session;

  constructor(session: Session) {
    this.#session = session;
  }

  async goTo(url: string): Promise<void> {
    await this.#session('Navigate', { url });
  }

  async reload(): Promise<void> {
    await this.#session('Refresh');
  }

  async back(): Promise<void> {
    await this.#session('Back');
  }

  /** Call another tab before you open a new one: WebDriver opens it from the current one. */
  async close(): Promise<void> {
    await this.#session('CloseWindow');
  }

  /** Only in Chromium, which freezes hidden tabs to save power. */
  async freeze(): Promise<void> {
    await this.#session('Freeze');
  }

  async resume(): Promise<void> {
    await this.#session('Resume');
  }

  /** Evaluates an expression in the page, and waits for it if it is a promise. The value must fit JSON. */
  evaluate(expression: string): Promise<unknown> {
    return this.#session('ExecuteScript', { script: `return ${expression};`, args: [] });
  }
}
