import type { RefusedCommand } from '../client-types.js';

/** The refused commands that the user has yet to dismiss. It stays empty without the option `keepRefused`. */
export class RefusedCommands<C extends object> {
  readonly #kept = new Map<C, RefusedCommand>();
  readonly #dropped = new WeakSet<C>();
  #list: readonly RefusedCommand[] | undefined;

  constructor(
    readonly isKeeping: boolean,
    readonly describe: (command: C) => RefusedCommand,
  ) {}

  get list(): readonly RefusedCommand[] {
    return (this.#list ??= Object.freeze([...this.#kept.values()]));
  }

  has(command: C): boolean {
    return this.#kept.has(command);
  }

  wasDropped(command: C): boolean {
    return this.#dropped.has(command);
  }

  add(command: C): void {
    if (!this.isKeeping || this.has(command) || this.wasDropped(command)) return;
    this.#kept.set(command, this.describe(command));
    this.#list = undefined;
  }

  drop(command: C): void {
    if (!this.#kept.delete(command)) return;
    this.#dropped.add(command);
    this.#list = undefined;
  }

  dismiss(id: string): void {
    for (const [command, kept] of this.#kept) if (kept.id === id) this.drop(command);
  }
}
