import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { DeliveryRow } from '../../../changes/effects/outbox-tables.js';
import type { EventRow } from '../../../commands/events/stream-state/stream-tables.js';
import type { DataRedactor, Origin } from './data-redactor.js';
import { unknownValuesOf, withUnknownValues } from '../../../codecs/evolution/unknown-values.js';
import { systemTableOfRow } from '../../../codecs/schema/table-roles.js';
import { changeInline } from '../older-schemas/inline-values.js';
import type { StoredNames } from '../older-schemas/stored-names.js';
import { commandOfTimer, type CommandData, type TimerRow } from '../../../commands/timers/timer-row.js';
import { erasedCommandKey, erasedId, ERASED_TEXT, isErasedId } from '../../../log/erasure/erased-ids.js';
import { FOREIGN, OWN } from '../places/links.js';
import { IN_IDS, IN_RESULTS, IN_UNDEFINED } from '../places/place-names.js';
import { ERASED_DIGEST } from '../../../commands/sessions/outcomes.js';
import type { RecordRedactor } from './record-redactor.js';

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
    const data = records.timerData(commandOfTimer(given as EventRow)!, given['data'] as CommandData, origin);
    if (data !== given['data']) row = withUnknownValues({ ...given, data }, unknownValuesOf(given));
  } else if (hasEvent) row = withRedactedData(given as EventRow, redactor, origin, names);
  const { stream } = row as EventRow;
  const losesStream = redactor.places.losesStream(stream, origin);
  const fields =
    copies === 'outcomes'
      ? fieldsOfOutcome(table, row, redactor, origin)
      : {
          // Deliveries of a stream stay in order, under its new name.
          stream: losesStream ? erasedId(stream) : stream,
          ...(hasEvent && fieldsOfEvent(given, row as EventRow, redactor, origin)),
          ...(role.owner === 'effects' && fieldsOfDelivery(row as DeliveryRow, row !== given, redactor, origin)),
          ...(role.owner === 'timers' && {
            timerKey: redactor.timerKeys.key((row as TimerRow).timerKey, origin, contentOf(given), contentOf(row)),
            // Detach the timer's event from an erased stream, like that stream's earlier events.
            stream: losesStream ? undefined : stream,
          }),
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
  const nested = (value: unknown, field: string): unknown => {
    if (isChanged && redactor.personalFields(stored).includes(field)) return undefined;
    const link = isChanged ? OWN : redactor.places.links.of(row.data, false, value);
    return redactor.places.withoutTexts(IN_UNDEFINED, value, link, origin);
  };
  return changeInline(row, { object, nested }, 'data');
}

function fieldsOfEvent(given: Row, row: EventRow, redactor: DataRedactor, origin: Origin): Row {
  const { places, timerKeys } = redactor;
  const meta = redactor.meta(row.meta, origin);
  const parked = given['parked'] as Row | undefined;
  // Redact the whole error, since it can quote the event in a form that no search finds.
  const losesError =
    parked !== undefined &&
    (row !== given ||
      meta !== row.meta ||
      places.erases(IN_RESULTS, parked['error'], places.links.of(contentOf(row), false, parked['error']), origin));
  return {
    meta: timerKeys.inMeta(meta, origin, contentOf(given), contentOf(row)),
    id: row.id && places.id(row.id, origin),
    parked: losesError && parked['error'] !== ERASED_TEXT ? { ...parked, error: ERASED_TEXT } : parked,
  };
}

/** The data of an event, or the input of a command without its declarations. */
function contentOf(row: Row): unknown {
  const { data } = row as TimerRow;
  return commandOfTimer(row as TimerRow) === undefined ? data : data['input'];
}

/** Other people's deliveries keep their keys: with a new one, the receiver would not recognise a repeat. */
function fieldsOfDelivery({ key }: DeliveryRow, isChanged: boolean, { places }: DataRedactor, origin: Origin): Row {
  const redact = (id: string): string => {
    const link = isChanged || places.links.of(id).search === 'all' ? OWN : FOREIGN;
    return !isErasedId(id) && places.erases(IN_IDS, id, link, origin) ? erasedId(id) : id;
  };
  // Redact only the batch id, the last part of `effect:time:place:id`.
  return { key: key.replace(/(?<=^(?:[^:]*:){3}).*/s, redact) };
}

/** Redacts a command's outcome. A result is replaced entirely, since it often copies the row. */
function fieldsOfOutcome(table: string, row: Row, redactor: DataRedactor, origin: Origin): Row {
  const { places } = redactor;
  const { digest, value, refusal } = row;
  const { user, id } = row as { readonly user: string; readonly id?: string };
  const { code, ...details } = (refusal ?? {}) as Row;
  const isActor = redactor.losesActor(user, origin.offset);
  const isUser = isActor || places.links.identifies(user);
  const link = isUser ? OWN : places.links.of(value ?? details['data'], false, [user, details]);
  const ofUser = isUser ? OWN : FOREIGN;
  const losesUser =
    isActor || places.losesField(IN_RESULTS, user, ofUser) || places.erases(IN_RESULTS, user, ofUser, origin);
  const ownId = id && places.id(id, origin);
  const isErased = losesUser || redactor.outcomes.has(table, row);
  // No search finds a numeric key, so with the whole row the link alone counts.
  if (isUser && !losesUser && places.isWholeRow) places.report(IN_RESULTS, OWN, origin);
  const loses = (data: unknown): boolean => {
    if (isErased || places.losesField(IN_RESULTS, data, link)) return true;
    if (link.seen !== undefined && places.hasUnknownValue(data, link)) places.report(IN_RESULTS, link, origin);
    return places.erases(IN_RESULTS, data, link, origin);
  };
  const erasedValue = (): unknown => {
    // A result that has no link, such as a list of all users, loses only the whole identifiers.
    if (!isErased && !places.reaches(IN_RESULTS, link) && !link.isOwn && link.seen === undefined)
      return places.withoutTexts(IN_RESULTS, value, link, origin);
    return loses(value) ? ERASED_TEXT : value;
  };
  // If only the id is erased, the user stays, so that the user's own erasure still finds the outcome.
  const [newUser, newId] =
    id !== undefined && losesUser && user !== ERASED_TEXT
      ? erasedCommandKey(user, id)
      : [losesUser ? ERASED_TEXT : user, ownId];
  return {
    user: newUser,
    id: newId,
    digest: isErased && digest !== undefined ? ERASED_DIGEST : digest,
    value: value === undefined ? undefined : erasedValue(),
    refusal: Object.keys(details).length > 0 && loses(details) ? { code } : refusal,
  };
}
