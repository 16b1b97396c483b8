import { MemoirError } from '../../../core/facade.js';
import { type Query, queryOnView, type UntypedQueryBuilder } from '../../../query/facade.js';
import type { WireTable } from '../../protocol/definitions.js';
import { matchNames, type Matched } from '../../protocol/match-names.js';
import { type Policy, readerWith, type StatedRelation } from '../access/policy.js';
import { definitionsDiffer, ProblemError } from '../http/problems.js';
import type { ReadParts } from '../reads/read-parts.js';
import { readTables } from './read-definitions.js';
import type { ServedDefinitions } from './served-definitions.js';
import { TableTranslation } from './table-translation.js';

/** Validates queries that use a client's table and field names. Allows only relations that the server also defines. */
interface ClientCatalog {
  readonly builder: UntypedQueryBuilder;
  /** A reference of the client that the server lacks, if there is one. */
  readonly lostRelation: string | undefined;
}

/** The tables of the client that has made a request, matched with those of the server. */
export class ClientTables {
  /** The server's version of each table that the client has named, and that is served. */
  readonly versions: Readonly<Record<string, number>>;
  /** The translation of each table, by the client's name. */
  readonly #tables = new Map<string, TableTranslation>();
  /** The client's table names that are ambiguous, or that were served before but are not served here. */
  readonly #lost: ReadonlySet<string>;
  readonly #policy: Policy;
  #catalog: ClientCatalog | undefined;

  /** Parses a request's `definitions`. Undefined if the client has sent none. @throws `ProblemError` */
  static read(json: unknown, parts: ReadParts): ClientTables | undefined {
    return json === undefined ? undefined : new ClientTables(readTables(json), parts);
  }

  private constructor(given: ReadonlyMap<string, WireTable>, { definitions: served, policy }: ReadParts) {
    const { serverNames, ambiguous } = matchTables(given, served);
    const matches = Array.from(serverNames, ([name, ofServer]) => ({
      name,
      wire: given.get(name)!,
      own: served.get(ofServer)!,
    }));
    const needed = matches.filter(({ wire, own }) => wire.digest !== own.digest && wire.description === undefined);
    if (needed.length > 0) throw definitionsNeeded(needed.map(({ name }) => name));
    for (const { name, wire, own } of matches) this.#tables.set(name, new TableTranslation(name, wire, own));
    this.versions = Object.fromEntries(matches.map(({ name, own }) => [name, own.history.version]));
    // A query may also read tables that the client has not named.
    const matched = new Set(serverNames.values());
    for (const [name, own] of served)
      if (!matched.has(name) && !given.has(name))
        this.#tables.set(name, new TableTranslation(name, { digest: own.digest }, own));
    const lacking = [...given].filter(([name, { version }]) => !serverNames.has(name) && version !== undefined);
    this.#lost = new Set([...ambiguous, ...lacking.map(([name]) => name)]);
    this.#policy = policy;
  }

  /** True if the client has the server's definitions. */
  get areSame(): boolean {
    return this.#lost.size === 0 && [...this.#tables.values()].every(({ isSame }) => isSame);
  }

  /** Checks a query against the client's definitions. @throws `ProblemError` */
  parse(data: unknown): Query {
    const from = (data as { readonly from?: unknown } | null | undefined)?.from;
    if (typeof from === 'string' && this.#lost.has(from)) throw definitionsDiffer(from);
    const { builder, lostRelation } = (this.#catalog ??= clientCatalog(this.#tables, this.#policy));
    try {
      return this.#policy.parse(data, builder);
    } catch (error) {
      // The client has validated its query, so an invalid one probably uses a relation that the server lacks.
      const [lost] = lostRelation === undefined ? this.#lost : [lostRelation];
      const isInvalid = error instanceof ProblemError && error.problem.reason === 'RequestInvalid';
      throw isInvalid && lost !== undefined ? definitionsDiffer(lost) : error;
    }
  }

  /** The table that a request names; undefined if it is not served. @throws `ProblemError` if it does not fit */
  find(name: string): TableTranslation | undefined {
    if (this.#lost.has(name)) throw definitionsDiffer(name);
    const table = this.#tables.get(name);
    table?.check();
    return table;
  }

  /** @param name the client's name of a table in a query that `parse` has returned */
  get(name: string): TableTranslation {
    return this.#tables.get(name)!;
  }
}

/** A table with the same name and digest is the same, even if another table once had that name. */
function matchTables(given: ReadonlyMap<string, WireTable>, served: ServedDefinitions): Matched {
  const client = new Map(Array.from(given, ([name, { aliases = [] }]) => [name, aliases]));
  const server = new Map(Array.from(served, ([name, { history }]) => [name, history.formerNames]));
  const same = [...given.keys()].filter((name) => given.get(name)!.digest === served.get(name)?.digest);
  for (const name of same) {
    client.delete(name);
    server.delete(name);
  }
  const matched = matchNames(client, server);
  for (const name of same) matched.serverNames.set(name, name);
  return matched;
}

function definitionsNeeded(tables: readonly string[]): ProblemError {
  const detail = 'the tables in data differ from those of the server: repeat the request with their descriptions';
  return new ProblemError(409, { code: 'SchemaIncompatible', reason: 'DefinitionsNeeded', detail, data: tables });
}

/** @param tables by the client's name */
function clientCatalog(tables: ReadonlyMap<string, TableTranslation>, policy: Policy): ClientCatalog {
  const byServerName = new Map(Array.from(tables.values(), (table) => [table.served.name, table]));
  let lostRelation: string | undefined;
  const readers = Array.from(tables.values(), (table) => {
    const references = table.definition.references.flatMap(({ name, fields }) => {
      const found = findReference(table, name, fields);
      if (found === undefined) lostRelation = `${table.name}.${name}`;
      const target = found?.target === undefined ? undefined : byServerName.get(found.target);
      return target === undefined ? [] : [{ name, fields, to: () => target.definition }];
    });
    return [table.name, readerWith({ ...table.definition, references })] as const;
  });
  const relations = Object.entries(policy.servedRelations).flatMap(([name, own]) => {
    const table = byServerName.get(name);
    return table === undefined ? [] : [[table.name, statedRelations(table, own, byServerName)] as const];
  });
  try {
    const builder = queryOnView(Object.fromEntries(readers), [...tables.keys()], Object.fromEntries(relations));
    return { builder, lostRelation };
  } catch (error) {
    // With the client's field types, an entry of the option `relations` does not join on valid keys.
    throw error instanceof MemoirError ? definitionsDiffer('a relation') : error;
  }
}

/** Finds the server's reference for one of the client. Matches by fields, since references have no aliases. */
function findReference(table: TableTranslation, name: string, fields: readonly string[]) {
  const found = table.served.references.filter((one) => unlessAmbiguous(() => table.areSameFields(fields, one.fields)));
  // Do not accept an empty name: the name of the inverse relation is derived from its first letter.
  return found.length === 1 && name !== '' ? found[0] : found.find((one) => one.name === name);
}

/** The relations whose tables and fields the client has. */
function statedRelations(
  table: TableTranslation,
  relations: Readonly<Record<string, StatedRelation>>,
  byServerName: ReadonlyMap<string, TableTranslation>,
): object {
  const translated = Object.entries(relations).flatMap(([name, relation]) => {
    const target = byServerName.get(relation.table);
    if (target === undefined) return [];
    const pairs = Object.entries(relation.on).map(([from, key]) => [
      unlessAmbiguous(() => table.values.clientNameOf(from)),
      unlessAmbiguous(() => target.values.clientNameOf(key)),
    ]);
    if (pairs.flat().includes(undefined)) return [];
    return [[name, { ...relation, table: target.name, on: Object.fromEntries(pairs) as object }] as const];
  });
  return Object.fromEntries(translated);
}

/** Runs `find`, and returns undefined for ambiguous fields, which must fail only the queries that read their table. */
function unlessAmbiguous<A>(find: () => A): A | undefined {
  try {
    return find();
  } catch (error) {
    if (error instanceof ProblemError) return undefined;
    throw error;
  }
}
