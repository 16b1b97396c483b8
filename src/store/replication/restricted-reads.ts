import { assert } from '../../platform/assert.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';

/**
 * What the command line adds to the plan of a log that it only reads. They are not options of a store.
 */
export interface ReadRestrictions {
  /** The tables to load. Views refuse the others, and batches lack their changes. Default: all. */
  readonly onlyTables?: readonly string[] | undefined;
  /** Throws if a view must not show a table. @param incomplete see `IncompleteStates.at` */
  readonly checkTable?: (table: string, offset: number, incomplete: ReadonlyMap<string, number>) => void;
}

export function withLoadedTables(settings: FullSettings, plan: object): FullSettings {
  const { onlyTables } = plan as ReadRestrictions;
  if (onlyTables === undefined) return settings;
  const loadedTables = new Set(onlyTables);
  // Also load a projection's sources, whose changes show if it is stale. The reverse order covers indirect sources.
  for (const { tables, sources } of settings.projections.toReversed())
    if ([...tables.keys()].some((name) => loadedTables.has(name)))
      for (const name of [...tables.keys(), ...sources.keys()]) loadedTables.add(name);
  return { ...settings, loadedTables };
}

export function restrictViews({ settings, projectionPast }: FullParts, plan: object): void {
  const { onlyTables, checkTable } = plan as ReadRestrictions;
  if (onlyTables === undefined && checkTable === undefined) return;
  projectionPast.restrict((ownCheck) => (table, offset) => {
    assert(settings.loadedTables?.has(table) !== false, 'a store reads only the tables that it has loaded');
    ownCheck(table, offset);
    checkTable?.(table, offset, projectionPast.incomplete.at(offset));
  });
}
