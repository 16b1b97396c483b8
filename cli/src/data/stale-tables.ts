import { MemoirError } from 'memoir';

import type { Transition } from './projection-history.js';

const ASK_DEFINITIONS = 'give --definitions, which tell whether the table belongs to it';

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
export function gapsIn(transitions: readonly Transition[], defined: DefinedOwners): readonly Gap[] {
  return [...ownersIn(transitions, defined)].flatMap(([table, owner]) => gapsOf(transitions, table, owner));
}

export function staleError({ table, projection, to, isGuess }: Gap, offset: number): MemoirError {
  const hint =
    to === Infinity
      ? 'open the log for writing with this projection, which rebuilds it'
      : `read it at offset ${to + 1} or later`;
  const message =
    `table ${table} ${isGuess === true ? 'may not be' : 'is not'} up to date at offset ${offset}, because its batch ` +
    `was written without the projection ${projection}: ` +
    (isGuess === true ? ASK_DEFINITIONS : hint);
  return new MemoirError('ProjectionStale', message, { table, projection, offset });
}

/** @param first the offset from which the projection is complete */
export function incompleteError(
  { table, projection, isGuess }: Omit<Gap, 'from' | 'to'>,
  offset: number,
  first: number,
): MemoirError {
  const message =
    `table ${table} ${isGuess === true ? 'may be' : 'is'} incomplete at offset ${offset}, because an erasure has ` +
    `taken rows from the projection ${projection}: ` +
    (isGuess === true ? ASK_DEFINITIONS : `read it at offset ${first} or later`);
  return new MemoirError('ProjectionStale', message, { table, projection, offset });
}

/** Also true for the error of the program's copy of memoir. */
export function isStaleError(error: unknown): error is MemoirError {
  return (error as Partial<MemoirError> | undefined)?.code === 'ProjectionStale';
}

function gapsOf(transitions: readonly Transition[], table: string, owner: Owner): readonly Gap[] {
  const gaps: Gap[] = [];
  let from: number | undefined;
  let builtAt = -1;
  for (const { offset, tables, statuses, converted = [], build } of transitions) {
    const status = statuses.get(owner.projection);
    const isConverted = converted.includes(owner.projection);
    if (status === 'missed' || !(isConverted || tables.includes(table))) from ??= offset;
    else if (status === 'current' || isConverted) {
      if (build?.projection === owner.projection && build.from > builtAt) from ??= build.from;
      if (from !== undefined && from < offset) gaps.push({ ...owner, table, from, to: offset - 1 });
      from = undefined;
      builtAt = offset;
    }
  }
  return from === undefined ? gaps : [...gaps, { ...owner, table, from, to: Infinity }];
}

function ownersIn(transitions: readonly Transition[], defined: DefinedOwners): ReadonlyMap<string, Owner> {
  const all = new Set(transitions.flatMap(({ tables }) => tables));
  const known = new Map<string, string | null>();
  for (const { statuses, build } of transitions) {
    for (const name of statuses.keys()) if (all.has(name)) known.set(name, name);
    for (const table of build?.changed ?? []) if (!known.has(table)) known.set(table, build!.projection);
  }
  for (const [table, projection] of defined) known.set(table, projection);
  const owners = new Map<string, Owner>();
  for (const transition of transitions)
    for (const [projection, status] of transition.statuses) {
      const isCurrent = status === 'current';
      if (isCurrent && !isAddedBy(transition, projection, transitions)) continue;
      // A projection's tables appear with its build, or disappear with the batch that it has missed.
      const moved = transition.moved.filter((table) => transition.tables.includes(table) === isCurrent);
      const unknown = moved.filter((table) => !known.has(table));
      const isGuess = unknown.length > 1 || [...known.values()].includes(projection);
      for (const table of unknown) if (owners.get(table)?.isGuess !== false) owners.set(table, { projection, isGuess });
    }
  for (const [table, projection] of known) if (projection !== null) owners.set(table, { projection });
  return owners;
}

/** True if a batch builds a projection that the state before it lacks. */
function isAddedBy({ offset, build }: Transition, projection: string, transitions: readonly Transition[]): boolean {
  const before = transitions.findLast(
    (transition) => transition.offset < offset && transition.statuses.has(projection),
  );
  return build?.projection === projection && before?.statuses.get(projection) !== 'current';
}
