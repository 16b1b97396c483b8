// A program whose releases rename, add and drop fields and tables, and a model of the data that it must then have.

import { firstValueFrom, takeWhile, toArray } from 'rxjs';
import { z } from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import type { ClusterNode } from '../../../src/entries/fsm.js';
import { event, projection, table, type Tables } from '../../../src/entries/index.js';

export const CHANGES = [
  'rename a field',
  'add a field',
  'change a default',
  'drop a field',
  'add a step',
  'rename the table',
  'drop or add a table',
  'rename the field of the event',
  'remove the options',
] as const;
export type Change = (typeof CHANGES)[number];

type Row = Record<string, string | number>;
interface Notes {
  readonly aliases?: readonly string[];
  readonly default?: string;
}

const text = z.string();
const Note = z.object({ id: text });
const Tag = z.object({ tag: text });

/** Each release has only the aliases, defaults and drops of its own change, so later ones rely on the log's record. */
export class EvolvingProgram {
  release = 1;
  #fields = ['f1'];
  /** Fields that were added with a default. */
  readonly #added: string[] = [];
  #table = 'items1';
  #tag = 'tag1';
  #steps = 0;
  #hasNotes = true;
  /** A second drop of the same name would need a release in between that retires it. */
  #hasNewNotes = false;
  #options: { fields?: Record<string, Notes>; aliases?: string[]; drop?: string[]; ofEvent?: Notes } = {};
  #rows: Row[] = [];
  #notes: string[] = [];

  /** Makes the next release. A change that is not possible only removes the options. */
  change(change: Change): void {
    const release = ++this.release;
    const [first] = this.#fields;
    const name = `f${release}`;
    this.#options = {};
    if (change === 'rename a field' && first !== undefined) {
      this.#fields = [...this.#fields.slice(1), name];
      this.#rows = this.#rows.map(({ [first]: value, ...rest }) => ({ ...rest, [name]: value! }));
      this.#options.fields = { [name]: { aliases: [first] } };
    } else if (change === 'add a field') {
      this.#fields.push(name);
      this.#added.push(name);
      for (const row of this.#rows) row[name] = `default ${release}`;
      this.#options.fields = { [name]: { default: `default ${release}` } };
    } else if (change === 'change a default') {
      // The log keeps the first default of a field.
      const added = this.#added.filter((one) => this.#fields.includes(one));
      this.#options.fields = Object.fromEntries(added.map((one) => [one, { default: `default ${release}` }]));
    } else if (change === 'drop a field' && first !== undefined) {
      this.#fields.shift();
      for (const row of this.#rows) Reflect.deleteProperty(row, first);
      this.#options.drop = [`${this.#table}.${first}`];
    } else if (change === 'add a step') {
      this.#steps++;
      this.#rows = this.#rows.map(step);
    } else if (change === 'rename the table') {
      this.#options.aliases = [this.#table];
      this.#table = `items${release}`;
    } else if (change === 'drop or add a table' && !this.#hasNewNotes) {
      if (this.#hasNotes) this.#options.drop = ['notes'];
      this.#hasNewNotes = this.#hasNotes = !this.#hasNotes;
      this.#notes = [];
    } else if (change === 'rename the field of the event') {
      this.#options.ofEvent = { aliases: [this.#tag] };
      this.#tag = `tag${release}`;
    }
  }

  /** Adds a row to the model, and returns the input with which the command `put` adds it. */
  put(): string {
    const id = `row ${String(this.#rows.length).padStart(3, '0')}`;
    this.#rows.push(rowOf(id, this.#fields));
    if (this.#hasNotes) this.#notes.push(id);
    return id;
  }

  /** The options of a node with the newest release. */
  get definitions(): object {
    const { fields = {}, aliases = [], drop = [], ofEvent } = this.#options;
    const names = [...this.#fields];
    const name = this.#table;
    const tag = this.#tag;
    const Item = z.object({ id: text, n: z.number(), ...Object.fromEntries(names.map((one) => [one, text])) });
    const tables: Tables = {
      [name]: table(Item, { primaryKey: 'id', aliases, fields }),
      ...(this.#hasNotes && { notes: table(Note, { primaryKey: 'id' }) }),
    };
    // With an optional field, a lost alias loses the value instead of failing.
    const Tagged = z.object({ [tag]: text.optional() });
    const events = { Tagged: event(Tagged, { personal: [], ...(ofEvent && { fields: { [tag]: ofEvent } }) }) };
    const command = commandOn(tables, events);
    const put = command(text, (tx, id) => {
      tx[name]!.put(rowOf(id, names));
      if ('notes' in tables) tx['notes']!.put({ id });
      tx.emit('Tagged', { [tag]: id });
    });
    const tags = projection({
      name: 'tags',
      version: Number(tag.slice('tag'.length)),
      events,
      tables: { tags: table(Tag, { primaryKey: 'tag' }) },
      on: { Tagged: (tx, { data }) => void tx.tags.put({ tag: data[tag] ?? 'lost' }) },
    });
    const steps = Object.fromEntries(Array.from({ length: this.#steps }, (_, i) => [i + 2, step]));
    const migrate = this.#steps > 0 ? { [name]: steps } : {};
    return { release: this.release, tables, events, commands: { put }, projections: [tags], migrate, drop };
  }

  /** What `dataOf` must return. */
  get expected(): object {
    const ids = this.#rows.map(({ id }) => id);
    return { rows: this.#rows, notes: this.#notes, tags: ids, events: ids };
  }

  /** The rows of a node's store, and its retained events. */
  async dataOf(given: object): Promise<object> {
    const node = given as ClusterNode<Tables, Record<never, never>>;
    const { store } = node;
    const scan = (name: string) => node.read((db) => [...db[name]!.scan()] as Row[]);
    const rows = await scan(this.#table);
    const notes = this.#hasNotes ? await scan('notes') : [];
    const tags = await scan('tags');
    const batches = await firstValueFrom(
      store.changes({ from: 1 }).pipe(
        takeWhile(({ offset }) => offset < store.head, true),
        toArray(),
      ),
    );
    return {
      rows,
      notes: notes.map(({ id }) => id),
      tags: tags.map(({ tag }) => tag),
      events: batches.flatMap(({ events }) => events.map(({ data }) => (data as Row)[this.#tag])),
    };
  }
}

function rowOf(id: string, fields: readonly string[]): Row {
  return { id, n: 1, ...Object.fromEntries(fields.map((name) => [name, `${name} of ${id}`])) };
}

function step(row: Row): Row {
  return { ...row, n: (row['n'] as number) + 1 };
}
