import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { isObject } from '../../codecs/values/codec.js';
import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';

/** An index that the folds of a projection read. */
export interface FoldIndex {
  readonly table: string;
  readonly plan: IndexDefinition;
  /** False if it is only named in the code of a fold, possibly for another table. */
  readonly isDeclared: boolean;
}

type TableDefinitions = ReadonlyMap<string, TableDefinition>;

/** Checks the option `indexes` against the tables and sources of a projection. @throws `DefinitionInvalid` */
export function declaredIndexes(given: unknown, tables: TableDefinitions): readonly FoldIndex[] {
  if (!isObject(given) || Array.isArray(given))
    throw invalid('indexes', `must be such as { orders: ['byCustomer'] }, got ${show(given)}`);
  return Object.entries(given).flatMap(([table, names = []]: [string, unknown]) => {
    const path = `indexes.${table}`;
    const definition = tables.get(table);
    if (definition === undefined) throw invalid(path, 'is neither in sources nor in tables');
    if (!Array.isArray(names)) throw invalid(path, `must be a list of index names, got ${show(names)}`);
    return names
      .filter((name) => name !== PRIMARY)
      .map((name: unknown) => {
        const plan = definition.indexes.find((one) => one.name === name);
        if (plan === undefined) throw invalid(path, `${table} has no index ${show(name)}`);
        return { table, plan, isDeclared: true };
      });
  });
}

/** For a projection without that option: the indexes whose names are string literals in the code of its folds. */
export function indexesNamedIn(folds: readonly unknown[], tables: TableDefinitions): readonly FoldIndex[] {
  const code = folds.map(codeOf).join();
  const isNamed = ({ name }: IndexDefinition): boolean => code.includes(codeOf(`"${name}"`));
  return [...tables].flatMap(([table, { indexes }]) =>
    indexes.filter(isNamed).map((plan) => ({ table, plan, isDeclared: false })),
  );
}

/** The source text of a function, without what formatters change: white space and the kind of quotes. */
export function codeOf(callback: unknown): string {
  return String(callback).replaceAll(/\s/g, '').replaceAll(/['`]/g, '"').toWellFormed();
}

/** Describes which entries an index has, and their order. Callbacks are left out. */
export function indexText({ name, kind, named, partial, sparse, fold }: IndexDefinition): string {
  return JSON.stringify([name, kind, named, partial, sparse, fold('A')]);
}
