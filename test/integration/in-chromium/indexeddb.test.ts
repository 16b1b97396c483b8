import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore, table } from '../../../src/entries/index.js';
import { indexedDbLog } from '../../../src/entries/log-indexeddb.js';
import { answerTo, IndexedDb } from '../../../src/platform/browser/indexed-db.js';
import * as t from 'io-ts';

interface Connection extends EventTarget {
  close(): void;
}

interface Transaction {
  addEventListener(type: string, listener: () => void): void;
}

const page = globalThis as unknown as EventTarget & {
  readonly document: EventTarget;
  readonly indexedDB: { open(): { result: Connection }; databases(): Promise<{ name: string }[]> };
  readonly IDBTransaction: { prototype: Transaction };
};

/** @returns also `connection`, which returns the browser's newest connection */
async function open() {
  const opens = vi.spyOn(page.indexedDB, 'open');
  const name = crypto.randomUUID();
  const database = await IndexedDb.open<{ items: string }>(name, ['items']);
  onTestFinished(() => {
    database.close();
    vi.restoreAllMocks();
  });
  return {
    name,
    database,
    opens,
    connection: (): Connection => opens.mock.results.at(-1)!.value.result,
    put: (value: string) => database.transact('readwrite', ({ items }) => void items.put(value, 'key')),
    get: () => database.transact('readonly', ({ items }) => answerTo(items.get('key'))),
  };
}

const lost = () => new DOMException('the connection is lost', 'UnknownError');

/** The next commit takes effect, but is reported as WebKit reports one whose connection is lost. */
function loseAnswerToCommit(mode: string): void {
  const { prototype } = page.IDBTransaction;
  const listen: EventTarget['addEventListener'] = Reflect.get(EventTarget.prototype, 'addEventListener');
  let victim: Transaction | undefined;
  const spy = vi.spyOn(prototype, 'addEventListener').mockImplementation(function (this: Transaction, type, listener) {
    if (Reflect.get(this, 'mode') === mode) victim ??= Object.defineProperty(this, 'error', { value: lost() });
    if (this !== victim) listen.call(this, type, listener);
    else if (type === 'abort') listen.call(this, 'complete', listener);
  });
  onTestFinished(() => spy.mockRestore());
}

describe('a connection that the browser has closed', () => {
  it.each([true, false])('is replaced once, and calls keep their order (with a close event: %s)', async (hasEvent) => {
    const { database, opens, connection, put, get } = await open();
    connection().close();
    if (hasEvent) connection().dispatchEvent(new Event('close'));
    expect(database.isOpen).toBe(true);
    const [, first, , second] = await Promise.all([put('a'), get(), put('b'), get()]);
    expect([first, second, opens.mock.calls.length, database.isOpen]).toEqual(['a', 'b', 2, true]);
  });

  it('is not replaced if the database has been deleted', async () => {
    const { name, database, connection, put } = await open();
    connection().close();
    await IndexedDb.delete(name);
    await expect(put('a')).rejects.toThrow(/closed or deleted/);
    expect(database.isOpen).toBe(false);
    expect((await page.indexedDB.databases()).map((one) => one.name)).not.toContain(name);
  });

  it('is replaced by one that lets another tab delete the database', async () => {
    const { name, database, connection, put } = await open();
    connection().close();
    await put('a');
    await IndexedDb.delete(name);
    expect(database.isOpen).toBe(false);
  });

  it('stays closed if `close` is called while it is being replaced', async () => {
    const { name, database, connection, put } = await open();
    connection().close();
    const writing = put('a');
    database.close();
    await expect(writing).rejects.toThrow(/closed or deleted/);
    await IndexedDb.delete(name); // an open connection would block this
  });

  it('is replaced by a later call if opening fails', async () => {
    const { opens, connection, put, get } = await open();
    connection().close();
    opens.mockImplementationOnce(() => {
      throw lost();
    });
    await expect(put('a')).rejects.toMatchObject({ code: 'LogRefused' });
    await put('b');
    expect(await get()).toBe('b');
  });

  it('runs unfinished work again, but not for ever', async () => {
    const { database, get } = await open();
    const failing = (times: number) => {
      let runs = 0;
      return database.transact('readwrite', async ({ items }) => {
        items.put(`${(await answerTo(items.get('key'))) ?? ''}x`, 'key');
        if (runs++ < times) throw lost();
      });
    };
    await failing(1);
    await expect(failing(Infinity)).rejects.toMatchObject({ code: 'LogRefused' });
    expect(await get()).toBe('x');
  });

  it('leaves the outcome of a write unknown if it was being committed, and repeats a read', async () => {
    const { put, get } = await open();
    loseAnswerToCommit('readwrite');
    await expect(put('a')).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    loseAnswerToCommit('readonly');
    expect(await get()).toBe('a');
  });

  it('does not make a store apply a transaction twice', async () => {
    const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
    await using store = await openStore({ tables, log: indexedDbLog({ name: crypto.randomUUID() }) });
    loseAnswerToCommit('readwrite');
    await store.transact((tx) => tx.notes.insert({ id: 'a' }));
    await store.transact((tx) => tx.notes.insert({ id: 'b' }));
    expect([store.head, store.now().notes.size]).toEqual([2, 2]);
  });
});

describe.each([
  { hide: 'pagehide', show: 'pageshow', target: page },
  { hide: 'freeze', show: 'resume', target: page.document },
])('between $hide and $show', ({ hide, show, target }) => {
  const resume = () => void target.dispatchEvent(new Event(show));
  function suspend(): void {
    target.dispatchEvent(new Event(hide));
    onTestFinished(resume);
  }

  /** Reads as another page does: a database that is opened now has not seen the event. */
  async function stored(name: string): Promise<string | undefined> {
    const other = await IndexedDb.open<{ items: string }>(name, ['items']);
    return other.transact('readonly', ({ items }) => answerTo(items.get('key'))).finally(() => other.close());
  }

  it('unfinished and new work that reads has no effect, and runs afterwards in the order of its calls', async () => {
    const { name, database, get } = await open();
    const append = (letter: string) =>
      database.transact('readwrite', async ({ items }) => {
        items.put(((await answerTo(items.get('key'))) ?? '') + letter, 'key');
      });
    const calls = [append('a'), append('b')];
    suspend();
    calls.push(append('c'));
    expect(await stored(name)).toBeUndefined();
    resume();
    await Promise.all(calls);
    expect(await get()).toBe('abc');
  });

  it('work that returns no promise is committed', async () => {
    const { name, put } = await open();
    const before = put('a');
    suspend();
    await Promise.all([before, put('b')]);
    expect(await stored(name)).toBe('b');
  });

  it('no read begins', async () => {
    const { name, database } = await open();
    const work = vi.fn(() => Promise.resolve('read'));
    suspend();
    const reading = database.transact('readonly', work);
    await stored(name);
    expect(work).not.toHaveBeenCalled();
    resume();
    expect(await reading).toBe('read');
  });

  it('a transaction that has outlasted `close` is aborted, too', async () => {
    const { name, database } = await open();
    const writing = database.transact('readwrite', async ({ items }) => {
      await answerTo(items.get('key'));
      items.put('a', 'key');
    });
    database.close();
    suspend();
    expect(await stored(name)).toBeUndefined();
    resume();
    await expect(writing).rejects.toThrow(/closed or deleted/);
  });
});
