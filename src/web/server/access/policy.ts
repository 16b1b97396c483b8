import {
  DEFINITION_OF,
  detached,
  MemoirError,
  RECORDING,
  systemTable,
  type DomainEvent,
  type EventSchemas,
  type HasDefinitions,
  type TableDefinition,
  type Tables,
  type View,
  type Warn,
} from '../../../core/facade.js';
import type { Call } from '../../../commands/run-once.js';
import type { User } from '../../../commands/sessions/caller.js';
import {
  queryOnView,
  selectionOf,
  type Condition,
  type Path,
  type Query,
  type UntypedQueryBuilder,
} from '../../../query/facade.js';
import { ProblemError } from '../http/problems.js';
import { invalidOption } from '../limits.js';
import type { AnyServeOptions } from '../options.js';
import type { ServerParts } from '../route.js';
import { checkFields } from './check-fields.js';
import { fieldNames } from '../../../store/facade.js';
import { NOTHING_HIDDEN, pathOf, type Hidden } from './nested-fields.js';
import {
  invalidRule,
  refuseHiddenCopies,
  refuseIncompleteHide,
  refuseNull,
  warnOfMissingRule,
} from './rule-mistakes.js';

export type Row = Readonly<Record<string, unknown>>;

/** The rule of a table, for one user. */
export interface Grant {
  readonly where: Condition;
  readonly hidden: Hidden;
  /** Equal for equal grants. */
  readonly key: string;
}

export interface HiddenField {
  readonly table: string;
  readonly path: Path;
}

export interface StatedRelation {
  readonly table: string;
  readonly on: Readonly<Record<string, string>>;
}

type Relations = Readonly<Record<string, Readonly<Record<string, StatedRelation>>>>;

/** The access options of a handler, checked against its store. */
export class Policy {
  readonly tables = new Map<string, TableDefinition>();
  /** All tables, including those without a rule, which rules may read. */
  readonly allTables: ReadonlyMap<string, TableDefinition>;
  readonly servedRelations: Relations;
  readonly #options: AnyServeOptions;
  readonly #warn: Warn;
  readonly #eventRules: ReadonlyMap<string, unknown>;
  /** The query builder for access rules, which may read all tables. */
  readonly #all: UntypedQueryBuilder;
  /** The query builder for clients. It knows only the tables with rules, so that no error can name the others. */
  readonly #served: UntypedQueryBuilder;

  /**
   * @param like the policy of a store with the same definitions and options, whose compiled parts this one shares
   * @throws `DefinitionInvalid`
   */
  constructor(store: ServerParts['store'], options: AnyServeOptions, warn: Warn, like?: Policy) {
    const { access = {}, events = {}, relations = {} } = options;
    this.#options = options;
    this.#warn = warn;
    if (like !== undefined) {
      this.#eventRules = like.#eventRules;
      this.#all = like.#all;
      this.#served = like.#served;
      this.servedRelations = like.servedRelations;
      // The tables of each store have their own history of names and versions.
      this.allTables = definitionsIn(store, [...like.allTables.keys()]);
      for (const name of like.tables.keys()) this.tables.set(name, this.allTables.get(name)!);
      return;
    }
    this.#eventRules = new Map(Object.entries(events));
    for (const [type, rule] of this.#eventRules)
      if (!['function', 'boolean'].includes(typeof rule))
        throw invalidOption(`events.${type}`, 'must be true, false or a function');
    const stored = definitionsIn(store, Object.keys(store.stats().tables));
    this.allTables = new Map([...stored].filter(([name, { primaryKey }]) => !systemTable({ name, primaryKey })));
    const names = [...this.allTables.keys()];
    for (const [name, rule] of Object.entries(access)) {
      if (!names.includes(name)) throw invalidOption(`access.${name}`, `is not a table: use ${names.join(', ')}`);
      checkRule(`access.${name}`, rule);
      this.tables.set(name, stored.get(name)!);
    }
    // Use stub readers: the view's own readers throw for a projection that is not built yet.
    const readers = Object.fromEntries(names.map((name) => [name, readerWith(stored.get(name)!)]));
    this.#all = queryOnView(readers, names, relations);
    this.servedRelations = this.#between(relations as Relations);
    this.#served = queryOnView(readers, [...this.tables.keys()], this.servedRelations);
    // Validate now the parts of each rule that do not depend on the user.
    for (const [name, rule] of Object.entries(access))
      this.#compile(name, isFunction(rule!.read) || rule!.read, isFunction(rule!.hide) ? [] : (rule!.hide ?? []));
    refuseHiddenCopies(access, this.allTables);
    for (const name of this.tables.keys()) refuseIncompleteHide(name, access, this.allTables);
  }

  get eventTypes(): readonly string[] {
    return [...this.#eventRules.keys()];
  }

  /** Checks a query of a client. Its errors name nothing but the query and the served tables, so they are passed on. */
  parse(data: unknown, builder = this.#served): Query {
    try {
      return builder.parse(data);
    } catch (error) {
      if (!(error instanceof MemoirError)) throw error;
      const { code, message: detail } = error;
      const { reason, path = 'query' } = error as { readonly reason?: string; readonly path?: string };
      if (reason === 'QueryTooLarge') throw new ProblemError(413, { code, reason: 'LimitExceeded', detail, path });
      for (const table of this.#tablesReadBy(data)) this.noteRefused(table);
      throw new ProblemError(400, { code, reason: 'RequestInvalid', detail, path });
    }
  }

  /** Call with a name that a client was refused. Warns if it is that of a table without a rule. */
  noteRefused(name: string): void {
    if (this.allTables.has(name) && !this.tables.has(name)) warnOfMissingRule(this.#warn, name);
  }

  /** @throws `DefinitionInvalid` if the rule throws, or returns something else than it should */
  grant(table: string, user: User): Grant {
    const { read, hide = [] } = this.#options.access![table]!;
    return blaming(`access.${table}`, () => {
      const condition = valueFor(read, user);
      const grant = this.#compile(table, condition, valueFor(hide, user));
      if (isFunction(read)) refuseNull(table, condition);
      if (condition !== false && this.tables.get(table)!.foldedFrom !== undefined)
        refuseIncompleteHide(table, this.#options.access!, this.allTables, (one) => valueFor(one, user) as string[]);
      return grant;
    });
  }

  /** Whether a user may read the old versions and deleted rows of a table. @throws as `grant` */
  grantsPast(table: string, user: User): boolean {
    const { past = false } = this.#options.access![table]!;
    return blaming(`access.${table}.past`, () => {
      const isGranted = valueFor(past, user);
      if (typeof isGranted !== 'boolean') throw new Error('the function must return true or false');
      return isGranted;
    });
  }

  /** The fields that are hidden from a user, in all tables. @throws as `grant` */
  hiddenFields(user: User): readonly HiddenField[] {
    return [...this.tables.keys()].flatMap((table) => this.#hiddenIn(table, user));
  }

  /** The hidden fields that a user's commands must not remove. If a rule fails, these are all fields of its table. */
  fieldsToKeep(user: User): NonNullable<Call['hidden']> {
    const kept: [table: string, field: string][] = [];
    for (const [table, { shape, foldedFrom }] of this.tables) {
      if (this.#options.access![table]!.hide === undefined || foldedFrom !== undefined) continue;
      try {
        for (const { path } of this.#hiddenIn(table, user)) kept.push([table, path[0]!]);
      } catch {
        // Other commands still work. Reading the table reports the error.
        for (const field of fieldNames(shape)) kept.push([table, field]);
      }
    }
    return kept;
  }

  mayRead(user: User, event: DomainEvent<EventSchemas>, view: View<Tables>): boolean {
    const rule = this.#eventRules.get(event.type);
    return blaming(`events.${event.type}`, () => (isFunction(rule) ? rule(user, event, view) : rule) === true);
  }

  /** The `meta` properties that a user may see. Never the command record, or `erases`, which holds erased values. */
  metaNames(user: User): readonly string[] {
    const { meta = [] } = this.#options;
    return blaming('meta', () =>
      (valueFor(meta, user) as readonly string[]).filter((name) => name !== 'erases' && name !== RECORDING),
    );
  }

  /** What a query would read if all tables had rules; nothing if it would still be invalid. */
  #tablesReadBy(data: unknown): Iterable<string> {
    try {
      return checkFields(selectionOf(this.#all.parse(data))!, () => NOTHING_HIDDEN);
    } catch {
      return [];
    }
  }

  #hiddenIn(table: string, user: User): readonly HiddenField[] {
    const { hide = [] } = this.#options.access![table]!;
    return blaming(`access.${table}`, () =>
      (valueFor(hide, user) as readonly string[]).map((field) => this.#hiddenField(table, field)),
    );
  }

  /** @throws for a misspelt field, which would hide nothing */
  #hiddenField(table: string, field: string): HiddenField {
    const path = pathOf(table, this.tables.get(table)!, field);
    if (path === undefined) this.#query(table, {}, [field]);
    return { table, path: path ?? [field] };
  }

  /** Builds the query of an access rule. Passes the hidden fields as `select`, so that their names are validated. */
  #query(table: string, where: unknown, hide: unknown): ReturnType<UntypedQueryBuilder> {
    try {
      return this.#all(table, { where, select: hide });
    } catch (error) {
      throw invalidRule(table, error);
    }
  }

  #compile(table: string, read: unknown, hide: unknown): Grant {
    return blaming(`access.${table}`, () => {
      if (read === undefined || hide === undefined) throw new Error('a function has returned undefined');
      const where = read === true ? {} : read === false ? { $or: [] } : read;
      const definition = this.tables.get(table)!;
      const { others, nested } = splitNested(table, definition, hide);
      const query = this.#query(table, where, others);
      const selection = selectionOf(query);
      if (selection === undefined) throw new Error('a rule cannot have parameters');
      const fields = selection.select!;
      const isRepeated = (path: Path): boolean => definition.nests!.repeated.includes(path.at(-1)!);
      if (definition.primaryKey.some((field) => fields.includes(field)) || nested.some(isRepeated))
        throw new Error('a field of the primary key cannot be hidden');
      const key = nested.length === 0 ? query.key : JSON.stringify([query.key, nested]);
      return { where: selection.where, hidden: { fields, nested }, key };
    });
  }

  /** The relations whose two tables are both served. */
  #between(relations: Relations): Relations {
    const served = Object.entries(relations).filter(([table]) => this.tables.has(table));
    return Object.fromEntries(
      served.map(([name, own]) => [
        name,
        Object.fromEntries(Object.entries(own).filter(([, { table }]) => this.tables.has(table))),
      ]),
    );
  }
}

/** Takes the nested fields out of a rule's `hide`, and leaves the rest unchecked. */
function splitNested(
  table: string,
  definition: TableDefinition,
  hide: unknown,
): { others: unknown; nested: readonly Path[] } {
  if (definition.nests === undefined || !Array.isArray(hide)) return { others: hide, nested: [] };
  const paths = hide.map((name) => pathOf(table, definition, name) ?? []);
  return { others: hide.filter((_, i) => paths[i]!.length <= 1), nested: paths.filter(({ length }) => length > 1) };
}

function checkRule(path: string, rule: unknown): void {
  const { read, hide: _hide, past, ...others } = (rule ?? {}) as Row;
  if (read === undefined || Object.keys(others).length > 0)
    throw invalidOption(path, 'must be { read }, with optional hide and past');
  if (!['function', 'boolean', 'undefined'].includes(typeof past))
    throw invalidOption(`${path}.past`, 'must be true, false or a function');
}

export function tableOf(view: View<Tables>, name: string): TableDefinition {
  return (view as unknown as HasDefinitions)[DEFINITION_OF](name)!;
}

/** A stub of a table reader, with only the members that `queryOnView` needs. */
export function readerWith(definition: object): object {
  return { scan: true, statistics: { definition } };
}

function isFunction(value: unknown): value is (...args: readonly unknown[]) => unknown {
  return typeof value === 'function';
}

function valueFor(option: unknown, user: User): unknown {
  return isFunction(option) ? option(user) : option;
}

/**
 * Runs `work`, and rethrows an error as `DefinitionInvalid`, so that the operator sees it and the client does not.
 * A stale projection is not the fault of the rule that reads it.
 */
function blaming<A>(path: string, work: () => A): A {
  try {
    return work();
  } catch (cause) {
    if (cause instanceof MemoirError && ['DefinitionInvalid', 'ProjectionStale'].includes(cause.code)) throw cause;
    const problem = cause instanceof Error ? cause.message : String(cause);
    throw Object.assign(invalidOption(path, `has failed: ${problem}`), { cause });
  }
}

function definitionsIn(store: ServerParts['store'], names: readonly string[]): ReadonlyMap<string, TableDefinition> {
  return detached(() => store.read((view) => new Map(names.map((name) => [name, tableOf(view, name)]))));
}
