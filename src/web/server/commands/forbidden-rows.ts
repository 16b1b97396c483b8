// Withholds the rows that a caller may not read from a command's result, and from the data of its rejection.
//
// Rows are judged after the commit, by the states before and after the command's batch. A transaction does not show
// what its writes do to projections, and neither a state machine nor the leader of a cluster has the access rules. So
// the stored outcome has the rows, and each repetition is judged by the same two states.

import {
  COMMAND_IDS,
  detached,
  equalPlain,
  getOwn,
  MemoirError,
  OUTCOMES,
  settled,
  show,
} from '../../../core/facade.js';
import type { Position, Steps, Tables, View } from '../../../core/facade.js';
import type { Call } from '../../../commands/run-once.js';
import { Run } from '../../../query/facade.js';
import type { Policy, Row } from '../access/policy.js';
import { Rights } from '../access/rights.js';
import { formsOf, isAlike, keyOfObject, type RowForm } from '../access/row-likeness.js';
import { catchUp } from '../reads/catch-up.js';
import type { ServerParts } from '../route.js';
import type { Job } from './executor.js';
import { mapObjects } from './result-filter.js';

/** Copies the result of a job, or the data of its rejection, with null in place of each forbidden row. */
export type WithholdRows = (data: unknown, job: Job, position: Position, isRejected: boolean) => Steps<unknown>;

/** An object that has the primary key of a table. */
interface Candidate {
  readonly object: Row;
  readonly form: RowForm;
  /** True if it has all required fields of that table, except those that are hidden from the caller. */
  readonly isWhole: boolean;
}

/** A row that a candidate may show. */
interface Match extends Candidate {
  readonly row: Row;
  readonly isAllowed: boolean;
}

export function rowWithholder(parts: ServerParts, policy: Policy): WithholdRows {
  const forms = formsOf(policy.allTables);
  return function* (data, job, position, isRejected) {
    const candidates = candidatesIn(data, job, forms, policy);
    if (candidates.length === 0) return data;
    const rights = new Rights(policy, job.call.user);
    const matchesIn = (view: View<Tables>, isExact: boolean) => {
      const run = new Run(view);
      return candidates.map((candidate) => matchesOf(candidate, rights, run, isExact));
    };
    const read = (view: View<Tables>) => ({ matches: matchesIn(view, true), hasRun: hasOutcome(view, job.call) });
    if (position.offset > parts.store.head) yield* settled(catchUp(parts.store, job.request.context, position));
    const before = yield* readState(parts, job, position.offset - 1, read);
    const after = yield* readState(parts, job, position.offset, read);
    // The history may be deleted, and the repetition of an outcome that has no offset gets a later position.
    if (before?.hasRun !== false || after?.hasRun !== true)
      return withhold(data, detached(() => parts.store.read((view) => matchesIn(view, false))).flat(), isRejected);
    const matches = before.matches.flatMap((earlier, i) => acrossCommand(earlier, after.matches[i]!, policy));
    return withhold(data, matches, isRejected);
  };
}

/** Leaves out the objects whose values the caller has sent: withholding one would reveal that a row has them. */
function candidatesIn(data: unknown, job: Job, forms: readonly RowForm[], policy: Policy): readonly Candidate[] {
  const candidates: Candidate[] = [];
  const isHidden = (form: RowForm, field: string): boolean =>
    policy.hiddenFields(job.call.user).some(({ table, path }) => table === form.table && path[0] === field);
  for (const object of objectsIn(data)) {
    for (const form of forms.filter((one) => keyOfObject(object, one) !== undefined)) {
      const isWhole = form.required.every((field) => Object.hasOwn(object, field) || isHidden(form, field));
      candidates.push({ object, form, isWhole });
    }
  }
  const sent = candidates.length === 0 ? [] : objectsIn(job.input);
  const sentByKey = Map.groupBy(
    forms.flatMap((form) => sent.map((object) => ({ object, form }))),
    idOf,
  );
  const isSent = ({ object, form }: Candidate): boolean =>
    (sentByKey.get(idOf({ object, form })) ?? []).some((one) =>
      [...form.fields].every((field) => object[field] === undefined || equalPlain(object[field], one.object[field])),
    );
  return candidates.filter((one) => !isSent(one));
}

function idOf({ object, form }: Pick<Candidate, 'object' | 'form'>): string {
  return `${form.table} ${show(keyOfObject(object, form))}`;
}

function objectsIn(data: unknown): readonly Row[] {
  const objects: Row[] = [];
  mapObjects(data, (object) => (objects.push(object), object));
  return objects;
}

/** Returns undefined if the state cannot be read. */
function* readState<A>(parts: ServerParts, job: Job, offset: number, read: (view: View<Tables>) => A) {
  const { reader, memory } = parts;
  const { states } = reader;
  const view = offset > states.head || states.isWrongInMemory(offset) ? undefined : states.viewAt(offset);
  if (view !== undefined) return read(view);
  const { userId, signal } = job.request.context;
  // A state that exceeds the user's memory must not abort the request, or the command would never get its answer.
  const charge = () => memory.charge().share({ userId, abort: () => undefined });
  try {
    // oxlint-disable-next-line require-yield -- the lookups need no pause
    return yield* reader.recorded({ signal, charge }, offset, function* (loaded) {
      return read(loaded);
    });
  } catch {
    return undefined;
  }
}

function hasOutcome(view: View<Tables>, call: Call): boolean {
  const user = String(call.user.id);
  if ('client' in call) return view[OUTCOMES]!.get([user, call.client, call.sequence]) !== undefined;
  return view[COMMAND_IDS]!.get([user, call.id]) !== undefined;
}

/**
 * Finds the row under a candidate's key. If the command has seen another state, or the table is a stale projection,
 * an object that resembles a row must also meet the rule with its own values.
 */
function matchesOf(candidate: Candidate, rights: Rights, run: Run, isExact: boolean): readonly Match[] {
  const { object, form } = candidate;
  const matchOf = (row: Row): Match => ({ ...candidate, row, isAllowed: rights.mayRead(form.table, row, run) });
  let stored: Row | undefined;
  let isKnown = isExact;
  try {
    stored = (run.view as View<Tables>)[form.table]!.get(keyOfObject(object, form)) as Row | undefined;
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'KeyInvalid') return [];
    isKnown = false;
  }
  const found = stored === undefined ? [] : [matchOf(stored)];
  const own = !isKnown && isAlike(object, form) ? matchOf({ ...stored, ...object }) : undefined;
  return own?.isAllowed === false ? [...found, own] : found;
}

/** Allows both versions of a row if the caller may read one of them, and a row that the command has inserted. */
function acrossCommand(before: readonly Match[], after: readonly Match[], policy: Policy): readonly Match[] {
  const both = [...before, ...after];
  if (before.length > 0 && !both.some(({ isAllowed }) => isAllowed)) return both;
  // The new row of a projection may be a copy of a forbidden row, and must not vouch for that row's values.
  const vouching = both.filter(
    ({ form, isAllowed }) => isAllowed || before.length > 0 || policy.allTables.get(form.table)!.isDerived !== true,
  );
  return vouching.map((match) => ({ ...match, isAllowed: true }));
}

/** Withholds each object that has a value of a forbidden row, unless an allowed row under its key has that value. */
function withhold(data: unknown, all: readonly Match[], isRejected: boolean): unknown {
  if (all.every(({ isAllowed }) => isAllowed)) return data;
  const byObject = Map.groupBy(all, ({ object }) => object);
  const withinAllowedRows = new Set<Row>();
  return mapObjects(data, (object) => {
    const matches = withinAllowedRows.has(object) ? [] : (byObject.get(object) ?? []);
    const allowed = matches.filter(({ isAllowed }) => isAllowed).flatMap(equalFields);
    for (const inner of objectsIn(allowed.map((field) => object[field]))) withinAllowedRows.add(inner);
    const shown = matches.flatMap((match) => shownFields(match, isRejected));
    return shown.every((field) => allowed.includes(field)) ? object : null;
  });
}

function equalFields({ object, form, row }: Match): readonly string[] {
  const isEqual = (field: string) => object[field] !== undefined && equalPlain(object[field], getOwn(row, field));
  return Object.keys(object).filter((field) => form.fields.has(field) && isEqual(field));
}

/**
 * A key alone shows nothing of a row, unless the table has no other fields. A single value counts only in a whole row,
 * since an object such as `{ id: 2, status: 'done' }` can match a row of an unrelated table by chance.
 */
function shownFields(match: Match, isRejected: boolean): readonly string[] {
  const { primaryKey, fields } = match.form;
  if (fields.size === primaryKey.length && Object.keys(match.object).length === fields.size) return primaryKey;
  const isValue = (field: string): boolean => fields.has(field) && !primaryKey.includes(field);
  // A rejected command may have changed the row, and no state has those values.
  if (isRejected && match.isWhole && !match.isAllowed) return Object.keys(match.object).filter(isValue);
  const values = equalFields(match).filter(isValue);
  return match.isWhole || values.length > 1 ? values : [];
}
