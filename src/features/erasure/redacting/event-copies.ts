import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { DeliveryRow } from '../../effects/outbox-tables.js';
import type { EventRow } from '../../events/stream-state/stream-tables.js';
import type { DataRedactor, Origin } from './data-redactor.js';
import { unknownValuesOf, withUnknownValues } from '../../../codecs/evolution/unknown-values.js';
import { systemTableOfRow } from '../../../codecs/schema/table-roles.js';
import { changeInline } from '../older-schemas/inline-values.js';
import type { StoredNames } from '../older-schemas/stored-names.js';
import { commandOfTimer, type CommandData, type TimerRow } from '../../timers/timer-row.js';
import { ERASED_TEXT } from '../texts/old-texts.js';
import { ERASED_DIGEST } from '../../sessions/outcomes.js';
import type { RecordRedactor } from './record-redactor.js';
import { timerKeyIn } from './timer-keys.js';

/** True for a row of a system table with copies of events, names of streams, or outcomes of commands. */
export function isEventCopy(table: string, row: Row): boolean {
  return systemTableOfRow(table, row)?.copies !== undefined;
}

/** Redacts a system table's row, including its key. Returns the same row if it contains no erased value. */
export function redactedCopy(
  table: string,
  given: Row,
  redactor: DataRedactor,
  records: RecordRedactor,
  origin: Origin,
  names: StoredNames,
): Row {
  const { copies, role } = systemTableOfRow(table, given)!;
  const hasEvent = copies === 'events';
  let row = given;
  if (hasEvent && commandOfTimer(given as EventRow) !== undefined) {
    const data = records.timerData(given['data'] as CommandData, origin);
    if (data !== given['data']) row = withUnknownValues({ ...given, data }, unknownValuesOf(given));
  } else if (hasEvent) row = withRedactedData(given as EventRow, redactor, origin, names);
  const fields =
    copies === 'outcomes'
      ? fieldsOfOutcome(table, row, redactor)
      : {
          // Deliveries of a stream stay in order, under its new name.
          stream: redactor.everywhere.replace(row['stream']),
          ...(hasEvent && fieldsOfEvent(given, row as EventRow, redactor, origin)),
          ...(role.owner === 'effects' && fieldsOfDelivery(row as DeliveryRow, redactor)),
          ...(role.owner === 'timers' && fieldsOfTimer(given, row as TimerRow, redactor)),
        };
  const changed = Object.entries(fields).filter(([name, value]) => value !== row[name]);
  if (changed.length === 0) return row;
  const entries = Object.entries({ ...row, ...Object.fromEntries(changed) });
  return withUnknownValues(
    Object.fromEntries(entries.filter(([, value]) => value !== undefined)),
    unknownValuesOf(row),
  );
}

function withRedactedData(row: EventRow, redactor: DataRedactor, origin: Origin, names: StoredNames): Row {
  const { type, version, stream, position } = row;
  const stored = names.event(type, version);
  let isChanged = false;
  const object = (data: Row): Row => {
    const redacted = redactor.event({ type, data, stream, position }, origin, stored).data;
    isChanged = redacted !== data;
    return redacted;
  };
  // A declared field is replaced as a whole.
  const nested = (value: unknown, field: string): unknown =>
    isChanged && redactor.personalFields(stored).includes(field) ? undefined : redactor.everywhere.replace(value);
  return changeInline(row, { object, nested }, 'data');
}

function fieldsOfEvent(given: Row, row: EventRow, redactor: DataRedactor, origin: Origin): Row {
  const { everywhere, timerKeys } = redactor;
  const meta = redactor.meta(row.meta, origin);
  timerKeys.removeLostTexts(timerKeyIn(meta), given, row);
  const parked = given['parked'] as Row | undefined;
  // Redact the whole error, since it can quote the event in a form that no search finds.
  const losesError = parked !== undefined && (row !== given || meta !== row.meta);
  return {
    meta: timerKeys.replaceIn(meta),
    id: everywhere.isIn(row.id) ? undefined : row.id,
    parked: losesError ? { ...parked, error: ERASED_TEXT } : everywhere.replace(parked),
  };
}

function fieldsOfDelivery({ key }: DeliveryRow, { everywhere }: DataRedactor): Row {
  return {
    // Redact only the batch id, the last part of `effect:time:place:id`.
    key: key.replace(/(?<=^(?:[^:]*:){3}).*/s, (id) => everywhere.replace(id)),
  };
}

function fieldsOfTimer(given: Row, row: TimerRow, { everywhere, timerKeys }: DataRedactor): Row {
  const { stream } = row;
  const key = everywhere.replace(row.timerKey);
  timerKeys.removeLostTexts(key, given, row);
  return {
    timerKey: timerKeys.replace(key),
    // Detach the timer's event from an erased stream, like that stream's earlier events.
    stream: everywhere.isIn(stream) ? undefined : stream,
  };
}

/** Redacts a command's outcome. A result with an erased string is replaced entirely, since it often copies the row. */
function fieldsOfOutcome(table: string, row: Row, redactor: DataRedactor): Row {
  const { user, id, digest, value, refusal } = row;
  const isDeclared = redactor.outcomes.has(table, row);
  const hasOldText = (data: unknown): boolean => redactor.everywhere.isIn(data) || redactor.hasDoubtfulText(data);
  const isPersonal = (data: unknown): boolean => data !== undefined && (isDeclared || hasOldText(data));
  const { code, ...details } = (refusal ?? {}) as Row;
  return {
    user: redactor.everywhere.replace(user),
    id: redactor.everywhere.replace(id),
    digest: isDeclared && digest !== undefined ? ERASED_DIGEST : digest,
    value: isPersonal(value) ? ERASED_TEXT : value,
    refusal: Object.values(details).some(isPersonal) ? { code } : refusal,
  };
}
