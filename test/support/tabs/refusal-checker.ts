/**
 * The promise of `keepRefused`: a refused command is listed until the user dismisses it, and never again. A command
 * that has run is never listed.
 */
import type { Browser } from './browser/page.js';
import type { MadeCommand } from './made-command.js';
import type { Server } from './server.js';
import type { Tab } from './tab.js';

interface World {
  readonly mode: string;
  readonly server: Server;
  readonly browser: Browser;
  readonly commands: readonly MadeCommand[];
  readonly runningTabs: readonly Tab[];
  readonly disconnected: ReadonlySet<Tab>;
  fail(message: string): void;
}

export class RefusalChecker {
  readonly #world: World;
  /** The labels that each tab has listed last. */
  readonly #listed = new Map<Tab, readonly string[]>();
  /** The labels that each tab has stopped listing. */
  readonly #dropped = new Map<Tab, Set<string>>();
  readonly #stored = new Set<MadeCommand>();
  readonly #deleted = new Set<MadeCommand>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Call after each status of a tab. */
  checkTab(tab: Tab): void {
    const { refused, name } = tab;
    const dropped = this.#dropped.get(tab) ?? new Set();
    for (const command of this.#world.commands) {
      const { label, dismissals } = command;
      if (refused.includes(label)) {
        if (!this.#isRejected(command)) throw new Error(`${name} lists ${label}, which was not refused`);
        if (dropped.has(label)) throw new Error(`${name} lists ${label} again`);
      } else if (this.#listed.get(tab)?.includes(label) === true) {
        // A tab without the option removes the refusals of its own commands.
        const mayGo = dismissals.length > 0 || !command.tab.keepsRefused;
        if (!mayGo) throw new Error(`${name} drops ${label}, which nobody has dismissed`);
        if (dismissals.length > 0) dropped.add(label);
      }
    }
    if (new Set(refused).size < refused.length) throw new Error(`${name} lists [${refused.join()}]`);
    this.#listed.set(tab, refused);
    this.#dropped.set(tab, dropped);
  }

  /** Call after each transaction. */
  checkStorage(): void {
    const world = this.#world;
    const entries = [...(world.browser.database.stores.get('state') ?? [])].filter(([key]) => key !== 'state');
    const text = JSON.stringify(entries);
    for (const command of world.commands) {
      const { label, dismissals } = command;
      if (text.includes(`"${label}"`)) {
        if (this.#deleted.has(command)) world.fail(`the refusal of ${label} is stored again`);
        this.#stored.add(command);
      } else if (this.#stored.has(command)) {
        if (dismissals.length === 0) world.fail(`the refusal of ${label} is deleted, but nobody has dismissed it`);
        this.#deleted.add(command);
      }
    }
  }

  /** Once things have settled, the running tabs with the option list just the refusals that were not dismissed. */
  settledFaults(): string[] {
    const { commands, runningTabs, mode, disconnected } = this.#world;
    const mayFail = (tab: Tab): boolean => !tab.page.isRunning && (mode === 'stalling' || disconnected.has(tab));
    return commands.flatMap((command) => {
      const { label, tab: writer, wasStored, dismissals } = command;
      const isDismissed = this.#deleted.has(command) || dismissals.some((tab) => !mayFail(tab));
      const isDue = this.#isRejected(command) && writer.keepsRefused && wasStored && dismissals.length === 0;
      return runningTabs.flatMap(({ name, keepsRefused, refused }) => {
        if (refused.includes(label)) return isDismissed ? `${name} lists ${label}, which was dismissed` : [];
        return keepsRefused && isDue ? `${name} does not list ${label}` : [];
      });
    });
  }

  /** True if the storage has, or had, the refusal. */
  wasKept(command: MadeCommand): boolean {
    return this.#stored.has(command) || command.dismissals.length > 0;
  }

  #isRejected({ label }: MadeCommand): boolean {
    const { server } = this.#world;
    return server.journal[server.indexOf(label)]?.isAccepted === false;
  }
}
