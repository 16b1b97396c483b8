import type { LogEntry, MemoirError } from '../../../core/facade.js';
import { expectEqual, expectRejection } from './expectations.js';
import { bodiesAfter, bodiesOf, SCHEMA, schemaOf, type LogCheck, type SecondWriter } from './log-check.js';

/** Entry text that is long enough to make a log with small files span several of them. */
const LONG = 'a text that is long enough for several files';

export function entryChecks(secondWriter: SecondWriter): Readonly<Record<string, LogCheck>> {
  return {
    'is empty at first': isEmptyAtFirst,
    'returns entries unchanged, each with its schema': returnsEntries,
    'reads any range of offsets': readsRanges,
    'reads up to the head at the time of the call': readsUpToHead,
    'has its entries and lineage when it is opened again': reopens,
    'compacts old entries, and keeps the others': compacts,
    'refuses appends after it was closed': refusesAfterClose,
    ...(secondWriter === 'lock' ? { 'locks out a second writer': locks } : { 'fences off the first writer': fences }),
    'reports a late sync that fails, and refuses appends': reportsLateSync,
  };
}

const isEmptyAtFirst: LogCheck = async (log, place) => {
  expectEqual([log.floor, log.head], [1, 0], 'floor and head');
  expectEqual(await bodiesOf(log), [], 'entries');
  await log.append([], SCHEMA);
  expectEqual(log.head, 0, 'head after an append without entries');
  const { lineage } = log;
  expectEqual(lineage === '', false, 'whether the lineage is empty');
  await log.close();
  const again = await place.open();
  expectEqual(again.lineage, lineage, 'lineage when opened again');
  await again.close();
};

const returnsEntries: LogCheck = async (log) => {
  const bodies = bodiesAfter(0, 5);
  await log.append(bodies.slice(0, 1), SCHEMA);
  await log.append(bodies.slice(1, 4), SCHEMA);
  await log.append(bodies.slice(4), schemaOf('b'));
  const entries: LogEntry[] = [];
  for await (const entry of log.read(1)) entries.push(entry);
  const expected = bodies.map((body, i) => ({ offset: i + 1, body, schema: i < 4 ? SCHEMA : schemaOf('b') }));
  expectEqual(entries, expected, 'entries');
  expectEqual([log.floor, log.head], [1, 5], 'floor and head');
};

const readsRanges: LogCheck = async (log) => {
  const bodies = bodiesAfter(0, 9);
  for (let i = 0; i < 9; i += 3) await log.append(bodies.slice(i, i + 3), SCHEMA);
  for (let from = 1; from <= 10; from++)
    for (let to = from - 1; to <= 10; to++)
      expectEqual(await bodiesOf(log, from, to), bodies.slice(from - 1, to), `entries from ${from} to ${to}`);
  await expectRejection(
    bodiesOf(log, 11),
    { code: 'OffsetInFuture', requested: 11, head: 9 },
    'reading after the head',
  );
};

const readsUpToHead: LogCheck = async (log) => {
  const bodies = bodiesAfter(0, 4);
  await log.append(bodies.slice(0, 2), SCHEMA);
  const reading = log.read(1)[Symbol.asyncIterator]();
  const offsets = [(await reading.next()).value as LogEntry];
  await log.append(bodies.slice(2), SCHEMA);
  for (let next = await reading.next(); next.done !== true; next = await reading.next()) offsets.push(next.value);
  expectEqual(
    offsets.map(({ offset }) => offset),
    [1, 2],
    'offsets read while entries were appended',
  );
};

const reopens: LogCheck = async (log, place) => {
  const bodies = bodiesAfter(0, 6);
  await log.append(bodies.slice(0, 4), SCHEMA);
  await log.close();
  const again = await place.open();
  expectEqual([again.floor, again.head, again.lineage], [1, 4, log.lineage], 'floor, head and lineage');
  await again.append(bodies.slice(4), SCHEMA);
  expectEqual(await bodiesOf(again), bodies, 'entries');
  await again.close();
};

const compacts: LogCheck = async (log, place) => {
  const bodies = bodiesAfter(0, 40, LONG);
  for (let i = 0; i < 40; i += 4) await log.append(bodies.slice(i, i + 4), SCHEMA);
  await log.compact(25);
  expectEqual(log.floor <= 25, true, 'whether entry 25 is still there');
  expectEqual(await bodiesOf(log), bodies.slice(log.floor - 1), 'entries that are left');
  if (log.floor > 1) {
    const compacted = { code: 'OffsetCompacted', floor: log.floor };
    await expectRejection(bodiesOf(log, log.floor - 1), compacted, 'reading a removed entry');
  }
  await log.compact(1000);
  expectEqual(await bodiesOf(log), bodies.slice(log.floor - 1), 'entries after compaction up to a future offset');
  const { floor } = log;
  await log.close();
  const again = await place.open();
  expectEqual([again.floor, again.head], [floor, 40], 'floor and head when opened again');
  await again.append(bodiesAfter(40, 2), SCHEMA);
  expectEqual(again.head, 42, 'head after an append');
  await again.close();
};

const refusesAfterClose: LogCheck = async (log) => {
  await log.close();
  await log.close();
  await expectRejection(log.append(bodiesAfter(0, 1), SCHEMA), { code: 'LogRefused' }, 'an append after close');
};

const locks: LogCheck = async (log, place) => {
  await expectRejection(place.open(), { code: 'LogLocked' }, 'opening a log that is open');
  await log.close();
  await (await place.open()).close();
};

const fences: LogCheck = async (log, place) => {
  const [first, second, third] = bodiesAfter(0, 3);
  await log.append([first!], SCHEMA);
  const other = await place.open();
  await expectRejection(log.append([second!], SCHEMA), { code: 'Conflict' }, 'an append of the first writer');
  await other.append([second!, third!], SCHEMA);
  await expectRejection(log.append([second!], SCHEMA), { code: 'Conflict' }, 'a later append of the first writer');
  expectEqual(await bodiesOf(other), [first, second, third], 'entries of the second writer');
  await other.close();
};

const reportsLateSync: LogCheck = async (log, place) => {
  if (place.failSync === undefined) return;
  const failures: MemoirError[] = [];
  log.onFailure((error) => failures.push(error));
  await log.append(bodiesAfter(0, 2), SCHEMA);
  await place.failSync();
  expectEqual(
    failures.map(({ code }) => code),
    ['OutcomeUnknown'],
    'reported failures',
  );
  await expectRejection(log.append(bodiesAfter(2, 1), SCHEMA), { code: 'LogRefused' }, 'an append after the failure');
  expectEqual(await bodiesOf(log), bodiesAfter(0, 2), 'entries');
  await expectRejection(log.close(), { code: 'LogRefused' }, 'closing');
  await expectRejection(log.close(), { code: 'LogRefused' }, 'closing again');
  expectEqual(failures.length, 1, 'number of reports');
  await (await place.open()).close();
};
