import type { RefusedCommand } from '../client-types.js';

/** What `status.refused` lists: the refusals in the storage, and then those that it has not taken yet. */
export class RefusedCommands<C> {
  /** The ids that this tab knows to be dismissed. */
  readonly dismissed = new Set<string>();
  readonly unstored = new Map<C, RefusedCommand>();
  list: readonly RefusedCommand[] = Object.freeze([]);
  #stored: readonly RefusedCommand[] = [];

  add(command: C, described: RefusedCommand): void {
    if (!this.dismissed.has(described.id)) this.unstored.set(command, described);
    this.receive(this.#stored);
  }

  dismiss(id: string): void {
    this.dismissed.add(id);
    for (const [command, one] of this.unstored) if (one.id === id) this.unstored.delete(command);
    this.receive(this.#stored);
  }

  /** An entry keeps its identity, and so does a list that has not changed. */
  receive(stored: readonly RefusedCommand[]): void {
    this.#stored = stored;
    const listed = new Map(this.list.map((one) => [one.id, one]));
    const all = new Map([...stored, ...this.unstored.values()].map((one) => [one.id, one]));
    const list = [...all.values()].filter(({ id }) => !this.dismissed.has(id)).map((one) => listed.get(one.id) ?? one);
    if (list.length !== listed.size || list.some(({ id }) => !listed.has(id))) this.list = Object.freeze(list);
  }
}
