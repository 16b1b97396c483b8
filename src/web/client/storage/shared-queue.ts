// The commands of all tabs of a user, in the object store `commands`.
//
// Invariants:
// - A command is first written by a transaction that reads nothing, which does not need its page to go on running.
//   The next transaction of any tab that finds it without a number gives it the highest one. That number is its place.
// - A record only gains facts: the target of an undo, that it was sent, and then one outcome. No tab
//   writes a record that has been removed.
// - An accepted command stays until the stored rows include it, so that a page without a network still shows it.
// - A refused command stays until its tab has the outcome, or has closed. In that case, the tab that removes it
//   reports it. A tab with `keepRefused` keeps a copy instead, and tabs without it leave its commands to it.

import { answerTo, keysBetween, type IndexedDb, type ObjectStore } from '../../../core/facade.js';
import { describeRefused, idOfCommand, type CommandQueue, type QueuedCommand } from '../queue/command-queue.js';
import { keepRefusals, markAsDismissed } from './kept-refusals.js';
import type { StoredCommand, StoredContent } from './stored-content.js';

/** What a tab knows when it brings the stored commands up to date. */
export interface QueueFacts {
  readonly isOpenTab: (client: string) => boolean;
  /** True if a page that starts from the stored rows does not need this accepted command. */
  readonly isInStoredRows: (command: QueuedCommand) => boolean;
}

export interface QueueChanges {
  readonly hasWritten: boolean;
  /** The refused commands of closed tabs that this tab has removed. */
  readonly refused: readonly QueuedCommand[];
}

/** Where the stored commands have ended, when this tab last read or numbered them. */
interface QueueEnd {
  readonly order: number;
  /** The key of the last command of each tab, by its `client`. */
  readonly keys: ReadonlyMap<string, string>;
}

/** Sorts after every key, and after every sequence within a key. */
const HIGHEST = '\uffff';

export class SharedQueue {
  readonly #database: IndexedDb<StoredContent>;
  readonly #queue: CommandQueue;
  /** This tab's copies of the stored commands, by key. The queue shares these objects until they are settled. */
  readonly #known = new Map<string, QueuedCommand>();
  /** This tab's commands whose first write has failed. */
  readonly #unwritten = new Set<QueuedCommand>();
  #added: Promise<unknown> = Promise.resolve();
  /** This tab's commands that were added after the last sync or numbering began. */
  #unnumbered: QueuedCommand[] = [];
  /** Undefined unless the last sync has succeeded. */
  #end: QueueEnd | undefined;

  constructor(database: IndexedDb<StoredContent>, queue: CommandQueue) {
    this.#database = database;
    this.#queue = queue;
  }

  /** True if there are commands of other tabs, besides those that wait for a tab with `keepRefused`. */
  get hasOthers(): boolean {
    return this.#passing.some((command) => !this.#queue.isOwn(command));
  }

  /** True if there are commands that have ended in this tab. */
  get hasEnded(): boolean {
    return this.#passing.some((command) => this.#queue.hasEnded(command));
  }

  /** The commands that this tab can remove. */
  get #passing(): readonly QueuedCommand[] {
    return [...this.#known.values()].filter((command) => !this.#isLeftToOthers(command));
  }

  #isLeftToOthers({ isKept, refusal }: QueuedCommand): boolean {
    return isKept === true && refusal !== undefined && !this.#queue.keepsRefused;
  }

  get hasUnwritten(): boolean {
    return this.#unwritten.size > 0;
  }

  /** Writes new commands of this tab. */
  add(commands: readonly QueuedCommand[]): void {
    for (const command of commands) this.#known.set(keyOf(command), command);
    this.#unnumbered.push(...commands);
    const write = (store: ObjectStore<StoredCommand>): void => {
      for (const command of commands) store.put({ ...command, order: Infinity }, keyOf(command));
    };
    const written = this.#database.transact('readwrite', (stores) => write(stores.commands), ['commands']);
    const failed = (): void => commands.forEach((command) => this.#unwritten.add(command));
    this.#added = Promise.all([this.#added, written.catch(failed)]);
  }

  /**
   * Numbers this tab's new commands without reading the others. Returns false if that needs a sync, as when another tab
   * has added a command. Calls must not overlap with each other, or with `sync`.
   */
  async numberAdded(): Promise<boolean> {
    const added = this.#unnumbered.splice(0);
    await this.#added;
    const end = this.#end;
    if (end === undefined || this.hasUnwritten) return false;
    const number = async ({ commands }: { commands: ObjectStore<StoredCommand> }): Promise<number | undefined> => {
      const [hasNews, records] = await Promise.all([
        this.#hasKeysAfter(end, commands),
        Promise.all(added.map((command) => answerTo(commands.get(keyOf(command))))),
      ]);
      if (hasNews || records.includes(undefined)) return undefined;
      let { order } = end;
      for (const record of records as StoredCommand[]) {
        if (record.order === Infinity) commands.put({ ...record, order: ++order }, keyOf(record));
        // Another tab has numbered it.
        else order = Math.max(order, record.order ?? 0);
      }
      return order;
    };
    // The sync that follows a failure reports it, if it fails too.
    const order = await this.#database.transact('readwrite', number, ['commands']).catch(() => undefined);
    if (order !== undefined) this.#end = { ...end, order };
    return order !== undefined;
  }

  /** True if another tab has added a command. Its key is then in a gap between the known keys of two tabs. */
  async #hasKeysAfter({ keys }: QueueEnd, store: ObjectStore<StoredCommand>): Promise<boolean> {
    const { client } = this.#queue;
    const lastKeys = ['', ...new Map(keys).set(client, `${client}:${HIGHEST}`).values()].sort();
    const gaps = lastKeys.map(async (last, i) => {
      const next = lastKeys[i + 1];
      const range = keysBetween(`${last}\0`, next?.slice(0, next.lastIndexOf(':') + 1) ?? HIGHEST);
      return (await answerTo(store.getAllKeys(range, 1))).length > 0;
    });
    return (await Promise.all(gaps)).includes(true);
  }

  /** Loads stored commands into the queue, and marks those of other tabs as inherited. */
  restore(records: readonly StoredCommand[]): void {
    this.#receive(inOrder(records, this.#queue.client), new Map());
    this.#queue.inherited = new WeakSet(this.#queue.all.filter((command) => !this.#queue.isOwn(command)));
  }

  /** Tells the queue that no command is stored any more. The commands of other tabs end. */
  receiveNone(): void {
    this.#receive([], new Map(this.#known));
    this.#queue.refused.receive([]);
    this.#queue.settle((command) => !this.#queue.isOwn(command));
  }

  /** Writes what this tab has learnt, and gives its queue what the others have written. Calls must not overlap. */
  async sync(facts: QueueFacts): Promise<QueueChanges> {
    const known = new Map(this.#known);
    this.#unnumbered = [];
    this.#end = undefined;
    await this.#added;
    const unwritten = [...this.#unwritten].filter((command) => known.has(keyOf(command)));
    const { keepsRefused, refused } = this.#queue;
    const unstored = [...refused.unstored.keys()];
    const { kept, refusals, ...changes } = await this.#database.transact(
      'readwrite',
      async ({ commands, state }) => {
        for (const command of unwritten) commands.put({ ...command, order: Infinity }, keyOf(command));
        const stored = await answerTo(commands.getAll());
        const { records, ...update } = this.#update(commands, inOrder(stored, this.#queue.client), facts);
        const copies = keepsRefused
          ? await keepRefusals(state, [...unstored, ...records])
          : { kept: [], dismissed: [] };
        // Repeat the dismissals whose first write has failed.
        for (const id of copies.kept.map(idOfCommand)) if (refused.dismissed.has(id)) markAsDismissed(state, id);
        return { ...update, refusals: copies, hasWritten: update.hasWritten || unstored.length > 0 };
      },
      keepsRefused ? ['commands', 'state'] : ['commands'],
    );
    for (const command of unwritten) this.#unwritten.delete(command);
    this.#end = { order: kept.at(-1)?.order ?? 0, keys: new Map(kept.map((one) => [one.client, keyOf(one)])) };
    this.#receive(kept, known);
    for (const command of unstored) this.#queue.noteDecided(command);
    const copied = new Map(refusals.kept.map((copy) => [keyOf(copy), copy.refusal]));
    for (const command of copied.size === 0 ? [] : this.#queue.all)
      if (copied.has(keyOf(command))) this.#queue.noteDecided(command, copied.get(keyOf(command)));
    for (const id of refusals.dismissed) refused.dismissed.add(id);
    refused.receive(refusals.kept.map(describeRefused));
    return changes;
  }

  #update(store: ObjectStore<StoredCommand>, found: readonly StoredCommand[], facts: QueueFacts) {
    const records: StoredCommand[] = [];
    const kept: StoredCommand[] = [];
    const refused: StoredCommand[] = [];
    let hasWritten = false;
    for (const stored of found) {
      const key = keyOf(stored);
      const own = this.#known.get(key);
      const record = numbered(own === undefined ? stored : withFactsOf(own, stored), kept.at(-1)?.order ?? 0);
      const fate = this.#fateOf(record, own, facts);
      records.push(record);
      if (fate === 'report') refused.push(record);
      if (fate !== 'keep') store.delete(key);
      else {
        kept.push(record);
        if (record === stored) continue;
        store.put(record, key);
      }
      hasWritten = true;
    }
    return { records, kept, refused, hasWritten };
  }

  /** @param own this tab's copy of the record */
  #fateOf(record: StoredCommand, own: QueuedCommand | undefined, facts: QueueFacts): 'keep' | 'remove' | 'report' {
    const queue = this.#queue;
    const hasEnded = own !== undefined && queue.hasEnded(own);
    if (record.refusal === undefined)
      return hasEnded && record.acceptedAt && facts.isInStoredRows(record) ? 'remove' : 'keep';
    if (this.#isLeftToOthers(record)) return 'keep';
    if (queue.isOwn(record)) return hasEnded ? 'remove' : 'keep';
    if (facts.isOpenTab(record.client)) return 'keep';
    return queue.keepsRefused ? 'remove' : 'report';
  }

  /** @param expected the commands that were stored before the records were read */
  #receive(records: readonly StoredCommand[], expected: Map<string, QueuedCommand>): void {
    // A tab repeats a first write whose outcome is unknown, so a removed record that the queue still has can return.
    const queued = new Map(this.#queue.all.map((command) => [keyOf(command), command]));
    const commands = records.map(({ order: _order, ...record }) => {
      const key = keyOf(record);
      const command = this.#known.get(key) ?? queued.get(key) ?? record;
      this.#known.set(key, command);
      expected.delete(key);
      if ((record.acceptedAt ?? record.refusal) !== undefined) this.#queue.noteDecided(command, record.refusal);
      const { input, sentAt, sentAfter, acceptedAt, refusal } = withFactsOf(record, command);
      const sent = { input, sentAt, sentAfter };
      return Object.assign(command, sent, this.#queue.isOwn(command) ? {} : { acceptedAt, refusal });
    });
    for (const key of expected.keys()) this.#known.delete(key);
    this.#queue.arrange(commands, [...expected.values()]);
  }
}

export function keyOf({ client, sequence }: QueuedCommand): string {
  return `${client}:${String(sequence).padStart(16, '0')}`;
}

/** Copies the target, send time and outcome from another copy. Returns `command` if none is new. */
function withFactsOf<C extends QueuedCommand>(
  { input, sentAt, sentAfter, acceptedAt, refusal }: QueuedCommand,
  command: C,
): C {
  const named = command.input === null && input !== null ? { ...command, input } : command;
  const sent = command.sentAt === undefined && sentAt !== undefined ? { ...named, sentAt, sentAfter } : named;
  const gainsOutcome = (command.acceptedAt ?? command.refusal) === undefined && (acceptedAt ?? refusal) !== undefined;
  return gainsOutcome ? { ...sent, acceptedAt, refusal } : sent;
}

function numbered(record: StoredCommand, previous: number): StoredCommand {
  const { order = Infinity } = record;
  return order > previous && order < Infinity ? record : { ...record, order: previous + 1 };
}

/**
 * Sorts stored commands by `order`. Among those not yet numbered, this tab's come last, since the others were left by
 * tabs that stopped earlier. Those that memoir 0.3 has stored have no `order`, and are merged in by timestamp.
 * Those that name a store are left out: only a client of that store may send them.
 */
export function inOrder(all: readonly StoredCommand[], ownClient: string): readonly StoredCommand[] {
  const records = all.filter(({ madeIn }) => madeIn?.store === undefined);
  const byTime = records.toSorted((a, b) => a.at - b.at);
  const rankOf = ({ order, client }: StoredCommand): number =>
    Math.min(order!, Number.MAX_SAFE_INTEGER - (client === ownClient ? 0 : 1));
  const numberedOnes = byTime.filter(({ order }) => order !== undefined).sort((a, b) => rankOf(a) - rankOf(b));
  const others = byTime.filter(({ order }) => order === undefined).reverse();
  const merged: StoredCommand[] = [];
  for (const record of numberedOnes) {
    while (others.length > 0 && (others.at(-1)!.at < record.at || record.order === Infinity))
      merged.push(others.pop()!);
    merged.push(record);
  }
  // Whatever the clock has done, the commands of one tab keep their sequence.
  const newestFirst = Map.groupBy(
    records.toSorted((a, b) => b.sequence - a.sequence),
    ({ client }) => client,
  );
  return [...merged, ...others.reverse()].map(({ client }) => newestFirst.get(client)!.pop()!);
}
