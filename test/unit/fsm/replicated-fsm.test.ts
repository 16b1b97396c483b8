import { afterEach, describe, expect, it } from 'vitest';

import { collect, concat } from '../../support/async/async-iterables.js';
import { machine, put, type RowMachine } from '../../support/state-machines/row-machine.js';
import { entryOf, taskMachine } from '../../support/state-machines/task-machine.js';
import { withCode } from '../../support/assertions/thrown-errors.js';

/** Errors thrown in subscribers, which would otherwise only be printed. */
const errors: unknown[] = [];
const onError = (error: unknown) => void errors.push(error);
afterEach(() => expect(errors.splice(0)).toEqual([]));

/** An entry that puts a row with its index as id. */
const entryAt = (fsm: RowMachine, index: number) => ({
  index,
  term: 1,
  data: fsm.encode('put', { id: `r${index}`, n: index }, { at: index }),
});

describe('entries that a subscriber applies', () => {
  it('are applied at once, and delivered after the current batch', () => {
    const fsm = machine({ onError });
    const delivered: unknown[] = [];
    const answers: unknown[] = [];
    fsm.store.changes().subscribe(({ offset }) => {
      if (offset === 1) answers.push(fsm.apply(entryAt(fsm, 2)), fsm.applyBatch([entryAt(fsm, 3), entryAt(fsm, 3)]));
    });
    fsm.store.changes().subscribe(({ offset }) => delivered.push(offset));
    expect(fsm.apply(entryAt(fsm, 1))).toMatchObject({ status: 'accepted', index: 1, offset: 1 });
    expect(answers).toMatchObject([
      { status: 'accepted', index: 2, offset: 2 },
      [
        { status: 'accepted', index: 3, offset: 3 },
        { status: 'repeated', index: 3 },
      ],
    ]);
    expect([delivered, fsm.appliedIndex]).toEqual([[1, 2, 3], 3]);
  });

  it('are applied after the entries of a running applyBatch', () => {
    const fsm = machine({ onError });
    fsm.store.changes().subscribe(({ offset }) => {
      if (offset === 1) fsm.apply(entryAt(fsm, 9));
    });
    const statuses = fsm.applyBatch([1, 2, 3].map((index) => entryAt(fsm, index))).map(({ status }) => status);
    expect(statuses).toEqual(['accepted', 'accepted', 'accepted']);
    expect([fsm.appliedIndex, fsm.store.head]).toEqual([9, 4]);
  });
});

describe('a snapshot', () => {
  it('contains the state at the time of the call, even if it is persisted after later entries', async () => {
    const fsm = taskMachine();
    fsm.apply(entryOf(fsm, 2, 'create', 'a'));
    fsm.apply(entryOf(fsm, 5, 'complete', 'a'));
    const [snapshot, hash] = [fsm.snapshot(), fsm.stateHash()];
    expect([snapshot.index, snapshot.term]).toEqual([5, 1]);
    fsm.apply(entryOf(fsm, 6, 'create', 'b'));
    const chunks = await collect(snapshot.persist());
    snapshot.release();

    const restored = taskMachine({ onError });
    restored.apply(entryOf(restored, 1, 'create', 'gone'));
    const received: unknown[] = [];
    restored.store
      .changes({ markers: true })
      .subscribe((item) => received.push('marker' in item ? item.marker : item.offset));
    const sizes: unknown[] = [];
    restored.store.live((db) => db.tasks.size).subscribe((size) => sizes.push(size));
    const waited = restored.waitFor(5);
    await restored.restore(
      (async function* () {
        for (const chunk of chunks) yield await Promise.resolve(chunk);
      })(),
    );
    await waited;
    expect([restored.appliedIndex, restored.store.head, restored.stateHash()]).toEqual([5, 2, hash]);
    expect(restored.store.now().tasks.get('gone')).toBeUndefined();
    expect(restored.apply(entryOf(restored, 5, 'create', 'z'))).toEqual({ status: 'repeated', index: 5 });
    restored.apply(entryOf(restored, 6, 'create', 'b'));
    expect(restored.stateHash()).toBe(fsm.stateHash());
    expect(restored.apply(entryOf(restored, 7, 'complete', 'b'))).toMatchObject({ value: 2 });
    expect(received).toEqual(['caughtUp', 'reset', 3, 4]);
    expect(sizes).toEqual([1, 1, 2].slice(sizes.length === 2 ? 1 : 0));
    expect([restored.offsetOf(5), restored.offsetOf(6), restored.indexOf(2), restored.indexOf(3)]).toEqual([
      2, 3, 5, 6,
    ]);
    expect(() => restored.offsetOf(4)).toThrow(withCode('OffsetCompacted'));
  });

  it('that is damaged cannot be restored, and changes nothing', async () => {
    const fsm = taskMachine();
    fsm.apply(entryOf(fsm, 1, 'create', 'a'));
    const hash = fsm.stateHash();
    await expect(fsm.restore(Uint8Array.of(1, 2, 3))).rejects.toMatchObject({
      code: expect.stringMatching(/Damaged|FormatUnknown/),
    });
    expect([fsm.appliedIndex, fsm.stateHash()]).toEqual([1, hash]);
  });

  it('can be restored by a machine that has halted, which then accepts entries', async () => {
    const [good, bad] = [taskMachine(), taskMachine()];
    good.apply(entryOf(good, 4, 'create', 'a'));
    expect(() => bad.apply({ index: 1, term: 1, data: new Uint8Array() })).toThrow(withCode('EntryInvalid'));
    await bad.restore(await concat(good.snapshot().persist()));
    expect(bad.apply(entryOf(bad, 5, 'complete', 'a'))).toMatchObject({ status: 'accepted', index: 5 });
  });

  it('is complete even if the machine is restored while it is persisted', async () => {
    const [fsm, other] = [machine(), machine()];
    for (let index = 1; index <= 2000; index++) put(fsm, index, `row ${index}`);
    put(other, 7, 'other');
    const expected = await concat(fsm.snapshot().persist());
    const taken = fsm.snapshot();
    const chunks = taken.persist()[Symbol.asyncIterator]();
    const first = (await chunks.next()).value as Uint8Array;
    await fsm.restore(await concat(other.snapshot().persist()));
    expect([fsm.appliedIndex, fsm.store.now().rows.size]).toEqual([7, 1]);
    put(fsm, 8, 'later');
    const rest = await concat({ [Symbol.asyncIterator]: () => chunks });
    expect([...first, ...rest]).toEqual([...expected]);
    taken.release();
    fsm.store.check();
  });

  it('can be released at any time, and cannot be persisted afterwards', async () => {
    const fsm = machine();
    for (let index = 1; index <= 2000; index++) put(fsm, index, `row ${index}`);
    const unused = fsm.snapshot();
    unused.release();
    unused.release();
    await expect(concat(unused.persist())).rejects.toThrow(withCode('ViewClosed'));
    const taken = fsm.snapshot();
    const chunks = taken.persist()[Symbol.asyncIterator]();
    await chunks.next();
    taken.release();
    await expect(concat({ [Symbol.asyncIterator]: () => chunks })).rejects.toThrow(withCode('ViewClosed'));
    const once = fsm.snapshot();
    await concat(once.persist());
    await expect(concat(once.persist())).rejects.toThrow(withCode('ViewClosed'));
    expect(fsm.store.holders()).toEqual([]);
  });
});

describe('indexes and offsets', () => {
  it('are converted to each other; an index in a gap to the offset before it', () => {
    const fsm = taskMachine({ keep: 3 });
    expect([fsm.offsetOf(0), fsm.indexOf(0)]).toEqual([0, 0]);
    for (const index of [2, 3, 7, 8, 20]) fsm.apply(entryOf(fsm, index, 'look', 'a'));
    expect([6, 7, 8, 9, 19, 20].map((index) => fsm.offsetOf(index))).toEqual([2, 3, 4, 4, 4, 5]);
    expect([3, 4, 5].map((offset) => fsm.indexOf(offset))).toEqual([7, 8, 20]);
    expect(() => fsm.offsetOf(21)).toThrow(withCode('OffsetInFuture'));
    expect([fsm.indexOf(2), fsm.offsetOf(3), fsm.offsetOf(5)]).toEqual([3, 2, 2]);
    expect(() => fsm.offsetOf(2)).toThrow(withCode('OffsetCompacted'));
    expect(() => fsm.offsetOf(-1)).toThrow(withCode('OffsetInvalid'));
    expect(() => fsm.indexOf(1)).toThrow(withCode('OffsetCompacted'));
  });

  it('are converted in the gap after a restored snapshot, where `watch` waits for a change', async () => {
    const [source, fsm] = [taskMachine(), taskMachine()];
    source.apply(entryOf(source, 3, 'create', 'a'));
    await fsm.restore(await concat(source.snapshot().persist()));
    fsm.apply(entryOf(fsm, 9, 'look', 'a'));
    expect([fsm.indexOf(1), fsm.offsetOf(3), fsm.stateHash(4)]).toEqual([3, 1, source.stateHash()]);
    const watching = fsm.watch((db) => db.tasks.getOrThrow('a').done, { since: 3, timeoutMs: 1000 });
    fsm.apply(entryOf(fsm, 10, 'complete', 'a'));
    expect(await watching).toMatchObject({ index: 10, value: true });
  });

  it('let `watch` answer with a row that did not exist at `since`', async () => {
    const fsm = taskMachine();
    fsm.apply(entryOf(fsm, 1, 'create', 'a'));
    const watched = await fsm.watch((db) => db.tasks.getOrThrow('a').id, { since: 0, timeoutMs: 1000 });
    expect(watched).toMatchObject({ index: 1, value: 'a' });
  });
});
