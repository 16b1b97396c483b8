import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { MemoirError, openStore, table } from '../../../../src/entries/index.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

const Note = t.intersection([t.strict({ id: t.string, n: t.number }), t.exact(t.partial({ text: t.string }))]);
const tables = { notes: table(Note, { primaryKey: 'id', indexes: { byN: ['n'] } }) };

interface WrittenLog {
  readonly disk: SimulatedDisk;
  readonly host: SimulatedHost;
  /** The rows at each offset, as JSON. */
  readonly states: readonly string[];
}

/** A compacted log with several segments and snapshots. */
async function writeLog(isClosed: boolean): Promise<WrittenLog> {
  const disk = new SimulatedDisk();
  const host = new SimulatedHost();
  const log = host.plan(disk, { segmentBytes: 2000, keep: { batches: 1 } });
  const store = await openStore({ tables, log, retain: { batches: 1 } });
  const states = ['[]'];
  for (let n = 1; n <= 24; n++) {
    await store.transact((tx) => {
      tx.notes.put({ id: `note ${n % 5}`, n, ...(n % 2 === 0 && { text: `text ${n}` }) });
      if (n % 3 === 0) tx.notes.delete(`note ${(n + 1) % 5}`);
    });
    states.push(JSON.stringify([...store.now().notes.scan()]));
    if (n % 7 === 0) await store.saveSnapshot();
  }
  if (isClosed) await store.close();
  else host.kill();
  return { disk, host, states };
}

/** Opens a store on a disk, and returns its head and rows, or the error. */
async function stateOf(host: SimulatedHost, disk: SimulatedDisk): Promise<readonly [number, string] | MemoirError> {
  host.kill();
  try {
    const store = await host.fireTimersUntil(openStore({ tables, log: host.plan(disk), onError: () => undefined }));
    store.check();
    const found = [store.head, JSON.stringify([...store.now().notes.scan()])] as const;
    await store.close();
    return found;
  } catch (error) {
    if (error instanceof MemoirError) return error;
    throw error;
  }
}

/** Replaces a file: a store has a valid state of at least offset `least`, or reports the damage. A repair mends it. */
async function checkDamaged(
  original: WrittenLog,
  path: string,
  bytes: Uint8Array,
  [what, least]: readonly [string, number],
) {
  const { disk, host, states } = original;
  const copy = disk.copy();
  copy.replaceFile(path, bytes);
  const found = await stateOf(host, copy.copy());
  if (found instanceof MemoirError)
    expect(found, what).toMatchObject({ code: expect.stringMatching(CODES), file: path });
  else expect(found, what).toEqual([found[0], states[found[0]]]);
  if (!(found instanceof MemoirError)) expect(found[0], what).toBeGreaterThanOrEqual(least);
  if (path.includes('lock')) return;
  host.kill();
  await host.fireTimersUntil(host.plan(copy).repair());
  const repaired = await stateOf(host, copy);
  if (repaired instanceof MemoirError) expect.unreachable(`${what}: ${repaired.message}`);
  expect(repaired, what).toEqual([repaired[0], states[repaired[0]]]);
}

/** Steps between the tested bits and lengths, to limit the duration. */
const BITS = 509;
const LENGTHS = 173;

const CODES = /^(?:Damaged|FormatUnknown|LogLocked)$/;

describe.each([true, false])('a store on a damaged log (closed: %s)', (isClosed) => {
  it('has a valid state or reports the damage, for changed bits and truncated files', async () => {
    const original = await writeLog(isClosed);
    const names = await original.disk.list('log');
    // If the log was not closed, a truncated newest segment can be a torn write.
    const newest = Math.max(...names.map((name) => Number(/^log-(\d+)/.exec(name)?.[1] ?? 0)));
    for (const name of names) {
      const path = `log/${name}`;
      const bytes = original.disk.bytesOf(path);
      for (let bit = 0; bit < 8 * bytes.length; bit += BITS) {
        const changed = bytes.slice();
        changed[bit >> 3]! ^= 1 << (bit & 7);
        await checkDamaged(original, path, changed, [`bit ${bit} of ${path}`, isClosed ? 24 : 23]);
      }
      for (let length = 0; length < bytes.length; length += LENGTHS)
        await checkDamaged(original, path, bytes.slice(0, length), [
          `${length} bytes of ${path}`,
          isClosed ? 24 : newest - 1,
        ]);
    }
  });
});
