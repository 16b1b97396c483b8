/** One run of the simulation: a server, a browser with its tabs, and what the user has done so far. */
import { inspect } from 'node:util';

import { TestRandom } from '../random/test-random.js';
import type { Command } from './board.js';
import { BroadcastChannels } from './browser/broadcast-channels.js';
import { Database } from './browser/database.js';
import { Network } from './browser/network.js';
import type { Browser } from './browser/page.js';
import { WebLocks } from './browser/web-locks.js';
import { EventLoop } from './event-loop.js';
import type { MadeCommand } from './made-command.js';
import { RefusalChecker } from './refusal-checker.js';
import { ResultChecker } from './result-checker.js';
import { Server } from './server.js';
import { Tab, type Emission } from './tab.js';
import type { View } from './views.js';

/**
 * - `sound`: the storage answers, and all guarantees hold.
 * - `stalling`: the storage stops answering for a while, also because a page is suspended in a transaction.
 */
export type Mode = 'sound' | 'stalling';

/** The time that a tab gets to store the state which includes a confirmed command, in ms. */
const STORING_MS = 200;

export class World {
  readonly random: TestRandom;
  readonly loop: EventLoop;
  readonly server: Server;
  readonly browser: Browser;
  /** In the order in which the user has made them. */
  readonly commands: MadeCommand[] = [];
  /** The tabs that have told `onError` of a failure of the storage. */
  readonly warned = new Set<Tab>();
  /** The tabs whose connection to the database the browser has closed. */
  readonly disconnected = new Set<Tab>();
  readonly log: string[] = [];
  readonly refusals: RefusalChecker = new RefusalChecker(this);
  readonly #checkers = new Map<Tab, ResultChecker>();

  constructor(
    readonly mode: Mode,
    seed: number,
    /** If true, most tabs have the option `keepRefused`. */
    readonly keepsRefused = false,
  ) {
    this.random = new TestRandom(seed);
    const loop = (this.loop = new EventLoop(this.random));
    this.server = new Server(loop, this.random.bool(0.5), (error) => this.fail(`the server reports ${inspect(error)}`));
    this.browser = {
      loop,
      clock: { offset: 0 },
      network: new Network(loop, (request) => this.server.answer(request)),
      database: new Database(loop),
      locks: new WebLocks(),
      channels: new BroadcastChannels(),
      suspendsInTransactions: mode === 'stalling',
    };
    this.browser.database.onChange = () => {
      for (const command of this.storedCommands()) command.wasStored = true;
      if (keepsRefused) this.refusals.checkStorage();
    };
  }

  /** Those that have not ended. */
  get tabs(): Tab[] {
    return [...this.#checkers.keys()].filter(({ page }) => page.state !== 'ended');
  }

  get runningTabs(): Tab[] {
    return this.tabs.filter(({ page }) => page.isRunning);
  }

  note(text: string): void {
    this.log.push(`${String(this.loop.now).padStart(7)} ms  ${text}`);
  }

  /** Ends the run after the present task. An error thrown into the client's code might be swallowed there. */
  fail(message: string): void {
    this.loop.afterTask(() => {
      throw new Error(message);
    });
  }

  async open(views: readonly View[], keepsRefused = this.keepsRefused): Promise<Tab> {
    const name = `tab ${this.#checkers.size + 1}`;
    this.note(`open ${name} with ${views.map((view) => `"${view.name}"`).join(', ')}`);
    if (keepsRefused) this.note('  and with keepRefused');
    let tab!: Tab;
    await this.loop.run(() => {
      tab = new Tab(name, this.browser, { onUpdate: this.#onUpdate, onError: this.#onError }, keepsRefused);
      this.#checkers.set(tab, new ResultChecker(tab, this.server, this.commands));
      for (const view of views) tab.subscribe(view);
    });
    return tab;
  }

  async run(tab: Tab, command: Command): Promise<MadeCommand> {
    const made: MadeCommand = {
      ...command,
      label: command.input.label,
      tab,
      isReported: false,
      wasStored: false,
      dismissals: [],
    };
    const onAccepted = (value: unknown): void => {
      made.outcome = 'accepted';
      this.loop.post(STORING_MS, () => tab.page.isRunning && (made.confirmedAt = this.loop.now));
      const index = this.server.indexOf(made.label);
      if (value !== index || !this.server.journal[index]!.isAccepted)
        this.fail(`${made.label} resolves with ${inspect(value)}, which is not the server's outcome`);
    };
    const onRejected = (error: unknown): void => {
      made.outcome = 'rejected';
      if (this.#rejectedBy(error) === made) made.isReported = true;
      else this.fail(`${made.label} rejects with ${inspect(error)}, which is not the server's outcome`);
    };
    this.commands.push(made);
    await this.loop.run(() => void tab.run(command).then(onAccepted, onRejected));
    return made;
  }

  async dismiss(tab: Tab, label: string): Promise<void> {
    this.note(`${tab.name} dismisses ${label}`);
    this.commands.find((one) => one.label === label)!.dismissals.push(tab);
    await this.loop.run(() => void tab.dismiss(label));
  }

  setOnline(isOnline: boolean): void {
    const { network } = this.browser;
    if (network.isOnline === isOnline) return;
    this.note(isOnline ? 'go online' : 'go offline');
    network.isOnline = isOnline;
    if (!isOnline) network.cutAll();
    for (const { page } of this.tabs) page.notify(isOnline ? 'online' : 'offline');
  }

  /** The commands whose labels are in the object store `commands`, in whatever form. */
  storedCommands(): MadeCommand[] {
    const text = JSON.stringify([...(this.browser.database.stores.get('commands')?.values() ?? [])]);
    return this.commands.filter(({ label }) => text.includes(`"${label}"`));
  }

  readonly #onUpdate = (tab: Tab, emissions: readonly Emission[]): void => {
    this.refusals.checkTab(tab);
    if (this.mode === 'sound') return this.#checkers.get(tab)!.check(emissions);
    // Without one order of all commands, what remains of a true result is that no command shows twice.
    for (const { view, value, isLoading } of emissions) {
      const card = view.cardsIn(value as never).find(({ trail }) => new Set(trail).size < trail.length);
      if (!isLoading && card !== undefined) throw new Error(`${tab.name} shows ${JSON.stringify(card)}`);
    }
  };

  readonly #onError = (tab: Tab, error: unknown): void => {
    this.note(`  ${tab.name} tells onError: ${String(error)}`);
    const rejected = this.#rejectedBy(error);
    const mayStorageFail = this.mode === 'stalling' || this.disconnected.has(tab);
    const { name, code = '' } = error as Error & { code?: string };
    const isOfStorage = name === 'MemoirError' && ['LogRefused', 'OutcomeUnknown'].includes(code);
    if (rejected !== undefined) rejected.isReported = true;
    else if (mayStorageFail && isOfStorage) this.warned.add(tab);
    else this.fail(`${tab.name} reports ${inspect(error)}`);
  };

  /** The command that the server has rejected with this error, if any. */
  #rejectedBy(error: unknown): MadeCommand | undefined {
    const label = (error as { data?: { label?: string } }).data?.label ?? '';
    if (this.server.journal[this.server.indexOf(label)]?.isAccepted !== false) return undefined;
    return this.commands.find((command) => command.label === label);
  }
}
