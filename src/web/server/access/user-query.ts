import { selectionOf, type Condition, type Selection } from '../../../query/facade.js';
import { limitExceeded } from '../http/problems.js';
import type { Limits } from '../limits.js';
import type { ClientTables } from '../releases/client-tables.js';
import { QueryTranslation } from '../releases/query-translation.js';
import type { TableTranslation } from '../releases/table-translation.js';
import { COUNT_ROW } from '../resources/query-meter.js';
import { checkFields } from './check-fields.js';
import { NOTHING_HIDDEN } from './nested-fields.js';
import type { Row } from './policy.js';
import { countReads, restrict } from './restrict.js';
import { namesOf, without, withoutHidden, type Rights } from './rights.js';

export interface GuardOptions {
  /** Replaces the query's own selection, and reads no other tables. */
  readonly selection?: Selection;
  /** Replaces the user's rules. */
  readonly ruleOf?: ((table: string) => Condition) | undefined;
}

/** How the rows of a part of a result become those that the client gets. */
export interface ResultPart {
  /** The row without its hidden fields and its related rows. @throws `ProblemError` if it does not fit the client */
  readonly present: (row: Row) => Row;
  /** The result's fields that hold related rows, by the client's name for the relation. */
  readonly related: ReadonlyMap<string, { readonly field: string; readonly part: ResultPart }>;
}

/** The query of a client, checked against the rights of its user. */
export class UserQuery {
  /** The client's query, in the server's names. It must run only through `guarded`. */
  readonly selection: Selection;
  /** The tables that the query reads, without those that only its rules read. */
  readonly tables: readonly string[];
  /** Equal for queries that have the same result in every state: it covers the rules of all their tables. */
  readonly key: string;
  /** The number of characters of the query without its rules. */
  readonly length: number;
  /** The client's query, in the client's names. */
  readonly #asked: Selection;
  /** Undefined if the client has the server's definitions of all tables that the query reads. */
  readonly #translation: QueryTranslation | undefined;
  /** The tables that the client defines differently, by the server's name. */
  readonly #translated = new Map<string, TableTranslation>();

  /** @throws `ProblemError` if the query is invalid, uses a hidden field, or cannot be translated */
  constructor(
    data: unknown,
    readonly rights: Rights,
    readonly limits: Limits,
    client: ClientTables | undefined,
  ) {
    const isForeign = client !== undefined && !client.areSame;
    const query = isForeign ? client.parse(data) : rights.policy.parse(data);
    const asked = selectionOf(query)!;
    if (countReads(asked) - 1 > limits.relationsPerQuery) throw limitExceeded(limits, 'relationsPerQuery');
    if (isForeign) this.#translation = this.#translate(asked, client);
    this.#asked = asked;
    this.length = query.key.length;
    this.selection = this.#translation?.selection ?? asked;
    this.tables = [...checkFields(this.selection, (table) => rights.of(table).hidden)].sort();
    const rules = this.tables.map((table) => rights.of(table).key);
    this.key = `[${[query.key, ...rules, ...Array.from(this.#translated.values(), ({ key }) => key)].join()}]`;
  }

  /** The hidden fields of each table that the query reads, in the client's names. */
  get hidden(): readonly (readonly [table: string, fields: readonly string[]])[] {
    return this.tables.map((table) => {
      const translation = this.translationOf(table);
      return [translation?.name ?? table, namesOf(translation?.hidden(this.rights) ?? this.rights.of(table).hidden)];
    });
  }

  /** The translation for a table. Undefined if the client and the server define it alike. */
  translationOf(table: string): TableTranslation | undefined {
    return this.#translated.get(table);
  }

  /** Turns a cursor of `guarded` into one for the client's query. */
  presentCursor(cursor: string): string {
    return this.#translation?.translateCursor(cursor) ?? cursor;
  }

  /** True for the path of a condition in one of its rules, as opposed to one that the client has named. */
  isOfRule(path: readonly string[]): boolean {
    return this.tables.some((table) => hasPath(this.rights.of(table).where, path));
  }

  /** A selection that reads only visible rows, and counts them. Its rows still have their hidden fields. */
  guarded(options: GuardOptions = {}): Selection {
    const { selection = this.selection, ruleOf = (table) => this.rights.of(table).where } = options;
    // One row more than is allowed shows that there are too many.
    const limited = { ...selection, limit: Math.min(selection.limit, this.limits.rowsPerQuery + 1) };
    // Count rows after the rule: if hidden rows counted, a query close to the limit could reveal their number.
    return restrict(limited, (table, where) => ({ kind: 'and', of: [ruleOf(table), COUNT_ROW, where] }));
  }

  /** Describes how the rows in a result of `guarded` are converted for the client. */
  resultPart(selection = this.selection, asked = this.#asked): ResultPart {
    const { table, group, with: included } = selection;
    const { fields, nested } = group === undefined ? this.rights.of(table).hidden : NOTHING_HIDDEN;
    const omitted = { fields: [...fields, ...included.map(({ name }) => name)], nested };
    const translate = this.#translation?.rowTranslator(asked, this.rights);
    const related = included.map((one, i) => {
      const own = asked.with[i]!;
      return [own.name, { field: one.name, part: this.resultPart(one, own) }] as const;
    });
    const visible = (row: Row): Row => withoutHidden(row, omitted);
    // Related rows replace a field of the same name.
    const replaced = related.map(([name]) => name);
    const translated = translate && ((row: Row): Row => without(translate(visible(row)), replaced));
    return { present: translated ?? visible, related: new Map(related) };
  }

  #translate(asked: Selection, client: ClientTables): QueryTranslation | undefined {
    // Check hidden fields first, so that a refusal uses the client's names, and reveals nothing about their types.
    const names = checkFields(asked, (name) => client.get(name).hidden(this.rights));
    for (const name of [...names].sort()) {
      const table = client.get(name);
      table.check();
      if (!table.isSame) this.#translated.set(table.served.name, table);
    }
    return this.#translated.size === 0 ? undefined : new QueryTranslation(asked, client);
  }
}

function hasPath(where: Condition, path: readonly string[]): boolean {
  if ('path' in where) return where.path === path;
  if (where.kind === 'has') return hasPath(where.link.where, path);
  return 'of' in where && [where.of].flat().some((inner) => hasPath(inner, path));
}
