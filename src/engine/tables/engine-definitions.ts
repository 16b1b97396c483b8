import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { readableAt } from '../indexes/index-registry.js';
import type { Engine } from './engine.js';
import type { TableState } from './table-state.js';

export type EngineDefinitions = ReadonlyMap<string, TableDefinition>;

/** The definitions of an engine's tables, with the indexes that a view at an offset can read; by default, with all. */
export function definitionsOf({ tables }: Engine, offset = Infinity): EngineDefinitions {
  return new Map(Array.from(tables, ([name, table]) => [name, definitionAt(table, offset)]));
}

export function definitionAt({ definition, registry }: TableState, offset: number): TableDefinition {
  const secondary = readableAt(registry, offset).filter((index) => index.plan.name !== PRIMARY);
  return { ...definition, indexes: secondary.map(({ plan }) => plan) };
}

export function hasSameDefinitions(engine: Engine, other: Engine): boolean {
  const mine = definitionsOf(engine);
  const others = definitionsOf(other);
  return (
    mine.size === others.size &&
    [...mine].every(([name, { indexes }]) => {
      const plans = others.get(name)?.indexes;
      return plans?.length === indexes.length && plans.every((plan, i) => plan === indexes[i]);
    })
  );
}
