// Three releases of a program. A job counts how often its command has run, so a repetition shows.
import * as t from 'io-ts';
import { event, schedule, table } from 'memoir';
import { commandOn, Rejection } from 'memoir/commands';
import { sessionTables } from 'memoir/server';

export const events = { Due: event(t.strict({ id: t.string }), { personal: [] }) };

const TIMER_MS = 400;
const job = { id: t.string, runs: t.number };
const notes = table(t.strict(job), { primaryKey: 'id' });
const onNotes = commandOn({ notes }, events);

const recurse = (): number => 1 + recurse();
const forAll = { allow: true } as const;

/** The same in all releases. */
export const noteCommands = {
  note: onNotes(t.string, (tx, id) => tx.notes.put({ id, runs: (tx.notes.get(id)?.runs ?? 0) + 1 }).runs, forAll),
  stamp: onNotes(
    t.string,
    (tx, prefix) => {
      console.error(`${new Date().toISOString()} stamps ${prefix}`);
      return tx.notes.insert({ id: `${prefix} ${process.pid} ${Math.random()}`, runs: 1 }).id;
    },
    forAll,
  ),
  recurse: onNotes(t.string, recurse, forAll),
  forget: onNotes(t.string, (tx, id) => void tx.notes.delete(id), forAll),
  reject: onNotes(
    t.string,
    (tx, id) => {
      tx.notes.put({ id, runs: 1 });
      throw new Rejection('Unwanted', `${id} is not wanted`);
    },
    forAll,
  ),
};

const tables1 = { ...sessionTables(), notes, jobs: table(t.strict(job), { primaryKey: 'id' }) };

export const v1 = {
  release: 1,
  tables: tables1,
  events,
  commands: {
    ...noteCommands,
    add: commandOn(tables1, events)(t.string, (tx, id) => {
      tx.jobs.put({ id, runs: (tx.jobs.get(id)?.runs ?? 0) + 1 });
      schedule(tx, 'Due', { id }, { at: tx.at + TIMER_MS });
    }),
  },
};

const Job2 = t.strict({ ...job, weight: t.number });
const Input2 = t.strict({ id: t.string, weight: t.number });
const tables2 = { ...tables1, jobs: table(Job2, { primaryKey: 'id' }) };

/** Adds a field, and changes the input of `add`. */
export const v2 = {
  release: 2,
  tables: tables2,
  events,
  migrate: { jobs: { 2: (row: object) => ({ ...row, weight: 1 }) } },
  commands: {
    ...noteCommands,
    add: commandOn(tables2, events)(Input2, (tx, { id, weight }) => {
      tx.jobs.put({ id, weight, runs: (tx.jobs.get(id)?.runs ?? 0) + 1 });
      schedule(tx, 'Due', { id }, { at: tx.at + TIMER_MS });
    }),
  },
};

const tables3 = {
  ...tables2,
  jobs: table(Job2, { primaryKey: 'id', indexes: { byWeight: ['weight'] } }),
  audits: table(t.strict({ job: t.string }), { primaryKey: 'job' }),
};

/** Adds an index and a table, and changes the handler of `add`. */
export const v3 = {
  ...v2,
  release: 3,
  tables: tables3,
  commands: {
    ...noteCommands,
    add: commandOn(tables3, events)(Input2, (tx, { id, weight }) => {
      tx.jobs.put({ id, weight: weight + 1, runs: (tx.jobs.get(id)?.runs ?? 0) + 1 });
      tx.audits.put({ job: id });
      schedule(tx, 'Due', { id }, { at: tx.at + TIMER_MS });
    }),
  },
};
