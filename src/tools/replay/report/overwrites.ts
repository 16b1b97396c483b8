// Finds commands that cancel a correction, such as a form that sends back a wrong value that it has shown.
// See docs/design/the-past.md#merging-a-replay.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import { roleOf } from '../../../codecs/schema/table-roles.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { getOwn, isPlainObject } from '../../../codecs/values/plain-data.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import type { ReplayOverwrite } from '../replay-types.js';
import { programChanges } from '../running/program-changes.js';
import type { ReplayTarget } from '../running/replay-target.js';
import { pairByRow, type ChangePair, type Comparison } from './comparison.js';

/**
 * Finds the corrections that a batch overwrites. Call it for every batch, in order: it updates `differentRows`.
 *
 * @param command the name of the batch's command, if that has run again
 */
export function findOverwrites(
  { parts, differentRows, firstDifference }: ReplayTarget,
  comparison: Comparison,
  batch: AnyBatch,
  replayed: AnyBatch,
  command: string | undefined,
): readonly ReplayOverwrite[] {
  if (batch.offset < firstDifference) return [];
  const hasFields = ({ table }: AnyChange): boolean => roleOf(parts, table).merge === 'fields';
  const inStore = programChanges(parts, batch).filter(hasFields);
  const inFork = programChanges(parts, replayed).filter(hasFields);

  function overwritesOfRow({ original, replayed: change }: ChangePair, name: string): readonly ReplayOverwrite[] {
    if (change?.kind !== 'update') return [];
    const { table, key } = change;
    // If the original command saved the row unchanged, its batch has no change for it, so use `differentRows`.
    const stored = (original ?? differentRows.find(change))?.before;
    if (stored === undefined || original?.kind === 'delete') return [];
    const versions = [change.before!, change.after!, stored, original?.after ?? stored];
    return comparison
      .differentFields(table, change.before!, change.after!)
      .flatMap((field) => overwritesIn(versions, field, field))
      .map((one) => ({ offset: batch.offset, command: name, table, key, ...one }));
  }

  const found =
    command === undefined ? [] : pairByRow(inStore, inFork).flatMap((pair) => overwritesOfRow(pair, command));
  differentRows.apply('before', inStore);
  differentRows.apply('after', inFork);
  return found;
}

type FieldOverwrite = Pick<ReplayOverwrite, 'field' | 'corrected' | 'written'>;

/** @param versions of an object or array: before and after the command in the fork, then the same in the store */
function overwritesIn(versions: readonly Row[], name: string, path: string): readonly FieldOverwrite[] {
  const values = versions.map((one) => getOwn(one, name));
  const [corrected, written, ...stored] = values;
  if (equalPlain(corrected, written)) return [];
  if (stored.every((one) => equalPlain(one, written))) return [{ field: path, corrected, written }];
  if (!values.every(isPlainObject) && !values.every(Array.isArray)) return [];
  const nested = values as readonly Row[];
  const names = Object.keys({ ...nested[0], ...nested[1] });
  return names.flatMap((inner) => overwritesIn(nested, inner, `${path}.${inner}`));
}
