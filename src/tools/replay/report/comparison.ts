import type { Row } from '../../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { getOwn, isPlainObject } from '../../../codecs/values/plain-data.js';
import { systemTableOfRow } from '../../../codecs/schema/table-roles.js';
import type { AnyConflict } from '../../../corrections/merge/conflicts.js';
import type { RecordedOutcome } from '../../../commands/recorded-commands/recorded-command.js';
import { differsLocally } from '../../../commands/timers/timer-meta.js';
import { tupleOf, type AnyChange, type AnyEvent } from '../../../log/batch.js';
import { rowId } from '../../../log/streams/net-changes.js';
import { invertChange } from '../../../engine/tables/diff.js';
import type { OriginalAndReplayed } from '../replay-types.js';

export type ChangePair = OriginalAndReplayed<AnyChange | undefined>;

/** Compares the results of the store with those of the fork. */
export class Comparison {
  readonly #ignored: ReadonlySet<string>;

  /** @param ignore the names of tables and event types, alone or with a field */
  constructor(ignore: readonly string[]) {
    this.#ignored = new Set(ignore);
  }

  /** The rows that were changed differently. The order of the changes does not count. */
  differentChanges(original: readonly AnyChange[], replayed: readonly AnyChange[]): readonly ChangePair[] {
    const isIdentical = ({ table, key, after }: AnyChange, i: number): boolean =>
      table === replayed[i]!.table && equalPlain(key, replayed[i]!.key) && equalPlain(after, replayed[i]!.after);
    if (original.length === replayed.length && original.every(isIdentical)) return [];
    return pairByRow(original, replayed).filter((pair) => !this.#sameChange(pair));
  }

  /** Compares the values before the changes, too. */
  identicalChanges(a: readonly AnyChange[], b: readonly AnyChange[]): boolean {
    const backwards = this.differentChanges(a.map(invertChange), b.map(invertChange));
    return backwards.length === 0 && this.differentChanges(a, b).length === 0;
  }

  /** Ignores stream positions, because one missing event would shift all later ones. */
  sameEvents(original: readonly AnyEvent[], replayed: readonly AnyEvent[]): boolean {
    const isCompared = ({ type }: AnyEvent): boolean => !this.#ignored.has(type);
    const first = original.filter(isCompared);
    const second = replayed.filter(isCompared);
    const isSame = ({ type, stream, data }: AnyEvent, i: number): boolean =>
      type === second[i]!.type && stream === second[i]!.stream && this.sameRow(type, data, second[i]!.data);
    return first.length === second.length && first.every(isSame);
  }

  /** True if the fork's row differs from the merged batch's base row only in ignored fields. */
  ignoresConflict({ table, base, ours }: AnyConflict): boolean {
    return this.sameRow(table, base, ours);
  }

  /** @param name the name of a table or an event type */
  sameRow(name: string, a: Row | undefined, b: Row | undefined): boolean {
    if (this.#ignored.has(name) || equalPlain(a, b)) return true;
    return a !== undefined && b !== undefined && this.differentFields(name, a, b).length === 0;
  }

  /** Ignores fields that neither side wrote, because an earlier command caused those differences. */
  #sameChange({ original, replayed }: ChangePair): boolean {
    const { table, before, after } = (original ?? replayed)!;
    if (original === undefined || replayed === undefined) return this.sameRow(table, before, after);
    if (this.sameRow(table, original.after, replayed.after)) return true;
    if (original.after === undefined || replayed.after === undefined) return false;
    const fields = this.differentFields(table, original.after, replayed.after);
    return !fields.some((field) => writes(original, field) || writes(replayed, field));
  }

  differentFields(name: string, a: Row, b: Row): readonly string[] {
    if (this.#ignored.has(name)) return [];
    const isTimer = systemTableOfRow(name, a)?.role.owner === 'timers';
    return Object.keys({ ...a, ...b })
      .filter((field) => !equalPlain(getOwn(a, field), getOwn(b, field)))
      .filter((field) => !(isTimer && differsLocally(field, a, b)) && !this.#ignored.has(`${name}.${field}`));
  }
}

/** Ignores nothing. */
export const EXACT = new Comparison([]);

export function pairByRow(original: readonly AnyChange[], replayed: readonly AnyChange[]): readonly ChangePair[] {
  const pairs = new Map<string, ChangePair>();
  for (const change of original) pairs.set(idOf(change), { original: change, replayed: undefined });
  for (const change of replayed) {
    const id = idOf(change);
    pairs.set(id, { original: pairs.get(id)?.original, replayed: change });
  }
  return [...pairs.values()];
}

/** Ignores error messages. @param hasAnswer false if the log lacks the original value or data */
export function sameOutcome(original: RecordedOutcome, replayed: RecordedOutcome, hasAnswer: boolean): boolean {
  if (original.status === 'accepted')
    return replayed.status === 'accepted' && (!hasAnswer || sameCommonParts(original.value, replayed.value));
  if (replayed.status === 'accepted' || original.code !== replayed.code) return false;
  // Ignore the `data` of a `UniqueViolation`: a server adds the field names, and a replay does not.
  if (replayed.code === 'UniqueViolation' && replayed.data === undefined) return true;
  // A server leaves out data that it cannot store.
  return original.data === undefined || sameCommonParts(original.data, replayed.data);
}

/**
 * Compares only the properties that both values have. Handlers often return rows, and recorded answers have no schema,
 * so they are not migrated when fields are added or renamed.
 */
export function sameCommonParts(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((one, i) => sameCommonParts(one, b[i]));
  if (!isPlainObject(a) || !isPlainObject(b)) return equalPlain(a, b);
  return Object.keys(a).every((name) => !Object.hasOwn(b, name) || sameCommonParts(a[name], b[name]));
}

function writes({ before, after }: AnyChange, field: string): boolean {
  return before === undefined || !equalPlain(getOwn(before, field), getOwn(after!, field));
}

function idOf({ table, key }: AnyChange): string {
  return rowId(table, tupleOf(key));
}
