import { MemoirError } from '../../../core/facade.js';
import { queryOnView, type UntypedQueryBuilder } from '../../../query/facade.js';
import { readerWith, type Policy, type StatedRelation } from '../access/policy.js';
import { definitionsDiffer, ProblemError } from '../http/problems.js';
import type { TableTranslation } from './table-translation.js';

/** Validates queries that use a client's table and field names. Allows only relations that the server also defines. */
export interface ClientCatalog {
  readonly builder: UntypedQueryBuilder;
  /** A reference of the client that the server lacks, if there is one. */
  readonly lostRelation: string | undefined;
}

/** @param tables by the client's name */
export function clientCatalog(tables: ReadonlyMap<string, TableTranslation>, policy: Policy): ClientCatalog {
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
