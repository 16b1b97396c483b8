// A page with a store in IndexedDB, and a second connection to the database of its log.

import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { indexedDbLog } from 'memoir/log/indexeddb';

import type { LogContent } from '../../../src/storage/indexeddb/stored-blocks.js';
import { answerTo, IndexedDb } from '../../../src/platform/browser/indexed-db.js';

const window = globalThis as unknown as {
  addEventListener(type: string, listener: (event: { persisted?: boolean }) => void, capture?: boolean): void;
};

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const errors: string[] = [];
const report = (error: unknown): void => void errors.push(String(error));
const store = openStore({ tables, log: indexedDbLog({ name: 'notes' }), onError: report });
const database = store.then(() => IndexedDb.open<LogContent>('memoir.log.notes', ['blocks', 'values']));

let hasResumed = false;
window.addEventListener('pageshow', ({ persisted }) => (hasResumed ||= persisted === true));
window.addEventListener('resume', () => (hasResumed = true), true);

/** Resolves with `added`, or with the message of the error. */
export async function add(id: string): Promise<string> {
  const adding = (await store).transact((tx) => tx.notes.insert({ id }));
  return adding.then(() => 'added', String);
}

export async function look() {
  const notes = [...(await store).now().notes.scan()].map(({ id }) => id);
  return { notes, errors, hasResumed };
}

/** Begins a transaction that lasts until the page has resumed, and adds a note, whose transaction waits behind it. */
export async function addSlowly(id: string, mode: 'readonly' | 'readwrite'): Promise<void> {
  const holding = (await database).transact(mode, async ({ values }) => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- a listener sets it
    while (!hasResumed) await answerTo(values.get('none'));
  });
  holding.catch(report);
  void add(id).then((outcome) => outcome === 'added' || report(outcome));
}

/** Writes a value without reading, as the last thing that the page does. */
export async function signOnLeaving(): Promise<void> {
  const opened = await database;
  window.addEventListener('pagehide', () => {
    const signing = opened.transact('readwrite', ({ values }) => {
      values.put(Uint8Array.of(1), 'signature');
      values.delete('none');
    });
    signing.catch(report);
  });
}

export async function isSigned(): Promise<boolean> {
  const found = await (await database).transact('readonly', ({ values }) => answerTo(values.get('signature')));
  return found !== undefined;
}

export const deleteLog = (): Promise<void> => IndexedDb.delete('memoir.log.notes');
