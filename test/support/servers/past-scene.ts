import * as t from 'io-ts';

import { createStore, MemoirError, table, type Store, type Table } from '../../../src/entries/index.js';
import { serve, type ServerHandler } from '../../../src/entries/server.js';
import { pick } from '../queries/random-tables.js';
import { TestRandom } from '../random/test-random.js';
import { PastModel } from './past-model.js';
import type { ModelErasure, ModelRow, Name, Relation, Rule, State } from './past-model.js';
import { authenticate } from './served-bank.js';
import { callerOf } from './served-desk.js';
import { eraseKeeping } from '../stores/erase-as-advised.js';

const NAMES = ['projects', 'tickets', 'labels', 'members'] as const;
const PARENTS = { tickets: 'projects', labels: 'tickets', members: 'projects' } as const;
const IDS = [0, 1, 2];
const Row = t.strict({ id: t.number, parent: t.union([t.number, t.null]), isSecret: t.boolean, text: t.string });

const ends = table(t.strict({ id: t.number }), { primaryKey: 'id' });

type Tables = Record<Name, Table<ModelRow, number>> & { ends: typeof ends };

const perTable = <A>(make: (name: Name) => A) =>
  Object.fromEntries(NAMES.map((name) => [name, make(name)])) as Record<Name, A>;

/** A served store with few keys, so that they are often used again, and with random references and rules. */
export class PastScene {
  readonly store: Store<Tables>;
  readonly access: Record<Name, { read: object; past?: true }>;
  readonly #random: TestRandom;
  readonly #relations: Relation[] = [];
  readonly #rules: Record<Name, Rule>;
  readonly #erasures: ModelErasure[] = [];
  readonly #tablesWithSetNull = new Set<Name>();
  readonly #handler: ServerHandler;
  readonly #caller: ReturnType<typeof callerOf>;
  #texts = 0;

  constructor(seed: number) {
    this.#random = new TestRandom(seed);
    const history = this.#random.bool(0.3) ? { history: { batches: 3 } } : {};
    this.store = createStore({ tables: this.#drawTables(), ...history });
    this.#rules = perTable((name) => this.#drawRule(name, 3));
    this.access = perTable((name) => ({ read: whereOf(this.#rules[name]), past: true }));
    const relations = perTable((name) => {
      const own = this.#relations.filter(({ source }) => source === name);
      return Object.fromEntries(own.map((one) => [one.name, { table: one.table, on: { [one.from]: one.to } }]));
    });
    const limits = { requestsPerSecond: Infinity, msPerQuery: Infinity };
    const access = { ...this.access, ends: { read: true, past: true } };
    this.#handler = serve(this.store, { authenticate, access, relations, limits });
    this.#caller = callerOf(this.#handler, 'ada');
  }

  /** Commits up to three random writes. */
  write(): void {
    const random = this.#random;
    this.#tryToWrite((tx) => {
      for (let i = random.below(3); i < 3; i++) {
        const [name, id] = [pick(random, NAMES), pick(random, IDS)];
        if (random.bool(0.25)) tx[name].delete(id);
        else tx[name].put(this.#drawRow(id));
      }
    });
  }

  /** Deletes a row, and returns a function that gives the key of a project to a new one. */
  delete(): () => void {
    const [name, id] = [pick(this.#random, NAMES), pick(this.#random, IDS)];
    const isProject = name === 'projects' && this.#exists(name, id);
    this.#tryToWrite((tx) => tx[name].delete(id));
    return () => this.#tryToWrite((tx) => isProject && tx[name].insert(this.#drawRow(id)));
  }

  async erase(): Promise<void> {
    const [target, key] = [pick(this.#random, NAMES), pick(this.#random, IDS)];
    const isWhole = this.#random.bool(0.7) || !this.#exists(target, key);
    const { offset } = await eraseKeeping(
      this.store,
      { table: target, key },
      isWhole ? {} : { fields: { text: 'erased' } },
    );
    const { others = {} } = this.store.batch(offset).meta['erases'] as { others?: object };
    if (isWhole) this.#erasures.push({ offset, target, tables: [target, ...Object.keys(others)] });
  }

  /** The answers of all routes that show the past. */
  async served() {
    const { read, follow } = this.#caller;
    const end = this.#commitEnd();
    const states = [];
    for (let offset = 0; offset <= this.store.head; offset++) states.push(await this.#stateAt(offset));
    const histories = [];
    for (const name of NAMES) {
      for (const id of IDS) {
        const { changes } = await read(`tables/${name}/history?key=${id}`);
        histories.push(changes.map(({ position, before, after }: never) => [position['offset'], before, after]));
      }
    }
    const lines = await follow('changes?from=1');
    const changes = [];
    for (let line = await lines.next(); line.position.offset < end; line = await lines.next())
      for (const one of line.changes?.filter(({ table: name }: never) => name !== 'ends') ?? [])
        changes.push(JSON.stringify([line.position.offset, one.table, one.key[0], one.before?.text, one.after?.text]));
    await lines.close();
    return { states, histories, changes: changes.sort() };
  }

  /** What `served` must have returned. */
  modelled() {
    const offsets = Array.from({ length: this.store.head + 1 }, (_, offset) => offset);
    const model = new PastModel(offsets.map(this.#rowsAt), this.#erasures, this.#rules, this.#tablesWithSetNull);
    const states = offsets.map((at) => perTable((name) => IDS.flatMap((id) => model.visibleAt(name, id, at) ?? [])));
    const changes: string[] = [];
    const historyOf = (name: Name, id: number) =>
      offsets.slice(1).flatMap((offset) => {
        const both = [offset - 1, offset];
        if (new Set(both.map((at) => JSON.stringify(model.rowAt(name, id, at)))).size === 1) return [];
        const [before, after] = both.map((at) => model.visibleAt(name, id, at));
        if (before || after || model.hasLeft(name, id, offset))
          changes.push(JSON.stringify([offset, name, id, before?.text, after?.text]));
        return before || after ? [[offset, before, after]] : [];
      });
    const histories = NAMES.flatMap((name) => IDS.map((id) => historyOf(name, id)));
    return { states, histories, changes: changes.sort() };
  }

  /** The visible versions in the states from one offset to another, each with a name of its row. */
  async versions(first: number, last = first): Promise<Map<string, string>> {
    const versions = new Map<string, string>();
    for (let offset = first; offset <= last; offset++)
      for (const [name, rows] of Object.entries(await this.#stateAt(offset)))
        for (const { id, text } of rows) versions.set(`${text} at ${offset}`, `${name} ${id}`);
    return versions;
  }

  [Symbol.dispose](): void {
    this.#handler.close();
  }

  async #stateAt(offset: number): Promise<State> {
    const answers = await Promise.all(NAMES.map((from) => this.#caller.ask({ from }, offset)));
    return perTable((name) => answers[NAMES.indexOf(name)].result);
  }

  readonly #rowsAt = (offset: number): State => {
    using view = this.store.asOf(offset);
    return perTable((name) => [...view[name].scan()]);
  };

  /** A batch that every stream shows, so that a reader knows when it has all earlier ones. */
  #commitEnd(): number {
    this.store.transact((tx) => void tx.ends.insert({ id: this.store.head }));
    return this.store.head;
  }

  #exists(name: Name, id: number): boolean {
    return this.store.read((view) => view[name].get(id) !== undefined);
  }

  #tryToWrite(write: Parameters<Store<Tables>['transact']>[0]): void {
    try {
      this.store.transact((tx) => void write(tx));
    } catch (error) {
      if (!(error instanceof MemoirError && error.reason === 'ReferenceViolation')) throw error;
    }
  }

  #drawRow(id: number): ModelRow {
    const parent = this.#random.bool(0.1) ? null : pick(this.#random, IDS);
    return { id, parent, isSecret: this.#random.bool(0.4), text: `text ${++this.#texts}` };
  }

  #drawTables(): Tables {
    const tables = { ends, projects: table(Row, { primaryKey: 'id' }) } as unknown as Tables;
    let hasProjectReference = false;
    for (const [name, parent] of Object.entries(PARENTS) as [Name, Name][]) {
      const onDelete = pick(this.#random, [undefined, 'cascade', 'setNull']);
      const references = onDelete && { owner: { fields: ['parent'], to: () => tables[parent], onDelete } };
      tables[name] = table(Row, { primaryKey: 'id', ...(references && { references }) } as never) as never;
      if (onDelete === 'setNull') this.#tablesWithSetNull.add(name);
      const isOwner = references !== undefined;
      hasProjectReference ||= isOwner && parent === 'projects';
      this.#relations.push(
        { name: 'up', source: name, from: 'parent', table: parent, to: 'id', keyOf: parent, isOwner: false },
        { name: `its ${name}`, source: parent, from: 'id', table: name, to: 'parent', keyOf: parent, isOwner },
      );
    }
    const keyOf = hasProjectReference ? 'projects' : undefined;
    const team = { name: 'team', source: 'tickets', from: 'parent', table: 'members', to: 'parent' } as const;
    this.#relations.push({ ...team, keyOf, isOwner: false });
    return tables;
  }

  #drawRule(source: Name, depth: number): Rule {
    const random = this.#random;
    const kind = depth === 0 ? 'leaf' : pick(random, ['leaf', 'all', 'any', 'has', 'has', 'hasNo', 'hasNo']);
    if (kind === 'leaf') return random.bool(0.3) ? { all: [] } : { isSecret: random.bool(0.5) };
    if (kind === 'all' || kind === 'any')
      return { [kind]: [this.#drawRule(source, depth - 1), this.#drawRule(source, depth - 1)] } as never;
    const has = pick(
      random,
      this.#relations.filter((one) => one.source === source),
    );
    const rule = { has, where: this.#drawRule(has.table, depth - 1) };
    return kind === 'has' ? rule : { not: rule };
  }
}

function whereOf(rule: Rule): object {
  if ('isSecret' in rule) return rule;
  if ('not' in rule) return { $not: whereOf(rule.not) };
  if ('all' in rule) return { $and: rule.all.map(whereOf) };
  if ('any' in rule) return { $or: rule.any.map(whereOf) };
  return { $has: { [rule.has.name]: whereOf(rule.where) } };
}
