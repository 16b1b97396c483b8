// Finds commands that cancel a correction, such as a form that sends back a wrong value that it has shown. See ADR 095.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import { roleOf } from '../../../codecs/schema/table-roles.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { cloneData, getOwn, isPlainObject, setOwn } from '../../../codecs/values/plain-data.js';
import { changedFields, withFields } from '../../../features/merge/merge-fields.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import type { Repeated } from '../replay-step.js';
import type { ReplayOverwrite } from '../replay-types.js';
import { programChanges } from '../running/program-changes.js';
import type { ReplayTarget } from '../running/replay-target.js';
import { pairByRow, type ChangePair, type Comparison } from './comparison.js';

/** Call it for every repeated batch, in order, because it also updates the `differentRows` of the target. */
export function findOverwrites(
  { parts, differentRows, overwrittenTables, firstDifference }: ReplayTarget,
  comparison: Comparison,
  batch: AnyBatch,
  { command, replayed }: Repeated,
): readonly ReplayOverwrite[] {
  if (replayed === undefined || batch.offset < firstDifference) return [];
  const hasFields = ({ table }: AnyChange): boolean => roleOf(parts, table).merge === 'fields';
  const inStore = programChanges(parts, batch).filter(hasFields);
  const inFork = programChanges(parts, replayed.batch).filter(hasFields);
  const found: ReplayOverwrite[] = [];

  /** Adds the overwrites of a row to `found`, and returns its change without them. */
  function withoutOverwrites({ original, replayed: change }: ChangePair): readonly AnyChange[] {
    if (change?.kind !== 'update') return change === undefined ? [] : [change];
    const { table, key } = change;
    const known = differentRows.find(change);
    const before = (overwrittenTables.has(table) ? known?.after : undefined) ?? change.before!;
    const after = withFields(before, changedFields(change.before!, change.after!), change.after!);
    // A batch lacks a row that its command has saved without any change.
    const stored = original === undefined ? [known?.before, known?.before] : [original.before, original.after];
    if (command !== undefined && !('reason' in command) && !stored.includes(undefined))
      restore([after, before, ...stored] as Row[], comparison.differentFields(table, before, after), (one) => {
        found.push({ offset: batch.offset, command: command.name, table, key, ...one });
        overwrittenTables.add(table);
      });
    return [{ ...change, before, after }];
  }

  const deleted = inFork.filter(({ kind }) => kind === 'delete');
  const kept = pairByRow(inStore, [...inFork, ...(replayed.trial ?? []), ...deleted]).flatMap(withoutOverwrites);
  differentRows.apply('before', inStore);
  differentRows.apply('after', kept);
  return found;
}

type Report = (overwrite: Pick<ReplayOverwrite, 'field' | 'corrected' | 'written'>) => void;

/** @param versions of an object or array: as written (which gets the corrections back), corrected, and in the store */
function restore(versions: readonly Row[], fields: readonly string[], report: Report, path = ''): void {
  for (const field of fields) {
    const values = versions.map((one) => getOwn(one, field));
    const [written, corrected, ...stored] = values;
    if (equalPlain(written, corrected)) continue;
    if (stored.every((one) => equalPlain(one, written))) {
      report({ field: path + field, corrected, written });
      if (corrected === undefined) Reflect.deleteProperty(versions[0]!, field);
      else setOwn(versions[0]!, field, corrected);
    } else if (values.every(isPlainObject) || values.every(Array.isArray)) {
      const inner = [cloneData(written), corrected, ...stored] as Row[];
      setOwn(versions[0]!, field, inner[0]);
      restore(inner, Object.keys({ ...inner[0], ...inner[1] }), report, `${path}${field}.`);
    }
  }
}
