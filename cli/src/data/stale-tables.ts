import { MemoirError } from 'memoir';

import type { Turn } from './projection-history.js';

/** States in which a table of a projection is missing or out of date. */
export interface Gap extends Owner {
  readonly table: string;
  readonly from: number;
  /** Infinity until the projection is built. */
  readonly to: number;
}

interface Owner {
  readonly projection: string;
  /** The table has come or gone together with the projection, but so have others: it may be an ordinary one. */
  readonly isGuess?: boolean;
}

/** By table: its projection, or null for an ordinary table. */
export type DefinedOwners = ReadonlyMap<string, string | null>;

/** All gaps of all tables. */
export function gapsIn(turns: readonly Turn[], defined: DefinedOwners): readonly Gap[] {
  return [...ownersIn(turns, defined)].flatMap(([table, owner]) => gapsOf(turns, table, owner));
}

export function staleError({ table, projection, to, isGuess }: Gap, offset: number): MemoirError {
  const hint =
    to === Infinity
      ? 'open the log for writing with this projection, which rebuilds it'
      : `read it at offset ${to + 1} or later`;
  const message =
    `table ${table} ${isGuess === true ? 'may not be' : 'is not'} up to date at offset ${offset}, because its batch ` +
    `was written without the projection ${projection}: ` +
    (isGuess === true ? 'give --definitions, which tell whether the table belongs to it' : hint);
  return new MemoirError('ProjectionStale', message, { table, projection, offset });
}

/** Also true for the error of the program's copy of memoir. */
export function isStaleError(error: unknown): error is MemoirError {
  return (error as Partial<MemoirError> | undefined)?.code === 'ProjectionStale';
}

function gapsOf(turns: readonly Turn[], table: string, owner: Owner): readonly Gap[] {
  const gaps: Gap[] = [];
  let from: number | undefined;
  let builtAt = -1;
  for (const { offset, tables, versions, build } of turns) {
    const version = versions.get(owner.projection) ?? 0;
    if (version < 0 || !tables.includes(table)) from ??= offset;
    else if (version > 0) {
      if (build?.projection === owner.projection && build.from > builtAt) from ??= build.from;
      if (from !== undefined && from < offset) gaps.push({ ...owner, table, from, to: offset - 1 });
      from = undefined;
      builtAt = offset;
    }
  }
  return from === undefined ? gaps : [...gaps, { ...owner, table, from, to: Infinity }];
}

function ownersIn(turns: readonly Turn[], defined: DefinedOwners): ReadonlyMap<string, Owner> {
  const all = new Set(turns.flatMap(({ tables }) => tables));
  const known = new Map<string, string | null>();
  for (const { versions, build } of turns) {
    for (const name of versions.keys()) if (all.has(name)) known.set(name, name);
    for (const table of build?.changed ?? []) if (!known.has(table)) known.set(table, build!.projection);
  }
  for (const [table, projection] of defined) known.set(table, projection);
  const owners = new Map<string, Owner>();
  for (const turn of turns)
    for (const [projection, version] of turn.versions) {
      if (version > 0 && !isAddedBy(turn, projection, turns)) continue;
      // Its tables have come with its build, or have gone with the batch that it has missed.
      const moved = turn.moved.filter((table) => turn.tables.includes(table) === version > 0);
      const unknown = moved.filter((table) => !known.has(table));
      const isGuess = unknown.length > 1 || [...known.values()].includes(projection);
      for (const table of unknown) if (owners.get(table)?.isGuess !== false) owners.set(table, { projection, isGuess });
    }
  for (const [table, projection] of known) if (projection !== null) owners.set(table, { projection });
  return owners;
}

/** True if a batch builds a projection that the state before it lacks. */
function isAddedBy({ offset, build }: Turn, projection: string, turns: readonly Turn[]): boolean {
  const before = turns.findLast((turn) => turn.offset < offset && turn.versions.has(projection));
  return build?.projection === projection && (before?.versions.get(projection) ?? 0) <= 0;
}
