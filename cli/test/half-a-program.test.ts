import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { event, projection, upgrade } from 'memoir';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import type { Row } from '../../test/random/model/harness/store-types.js';
import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { emit, put, releaseFolder, rowsOf, rowsWith, text } from '../../test/support/stores/releases.js';
import { memoir, valuesIn } from './support/memoir.js';

function fileWith(name: string, content: string): string {
  const file = join(testFolder(), name);
  writeFileSync(file, content);
  return file;
}

/** The arguments for a module that exports a release. */
function definitions(release: object): string[] {
  const key = randomUUID();
  vi.stubGlobal(key, release);
  onTestFinished(() => void vi.unstubAllGlobals());
  return ['--definitions', fileWith('release.mjs', `export default globalThis['${key}'];`)];
}

describe('a command that writes', () => {
  const shape = { seat: z.string(), note: text };
  const indexes = { byNote: { on: ['note'], unique: true, sparse: true } };
  const tables = { bookings: rowsWith(shape, { indexes }) };
  const taken = (version: number) =>
    projection({
      name: 'taken',
      version,
      sources: tables,
      tables: { taken: rowsWith() },
      on: {
        changes: { bookings: (tx, { after }) => void (after && tx.taken.put({ id: String((after as Row)['seat']) })) },
      },
    });
  const upgradeOf = (name: string) => upgrade({ name, from: tables, to: tables, run() {} });
  const program = { tables, events: { Paid: z.object({}) }, projections: [taken(1)], upgrades: [upgradeOf('first')] };
  const importing = () => ['bookings', fileWith('rows.csv', 'id,seat\nb2,14C\n')];

  async function booked() {
    const folder = releaseFolder();
    await folder.run(program, put('bookings', { id: 'b1', seat: '12A' }));
    return folder;
  }

  it.each([
    ['lacks the projection taken', { projections: [] }],
    ['would rebuild the projection taken', { projections: [taken(2)] }],
    ['lacks the event type Paid', { events: {} }],
    ['lacks the upgrade first', { upgrades: [] }],
    ['adds the upgrade next', { upgrades: [upgradeOf('first'), upgradeOf('next')] }],
    ['lacks the unique index bookings.byNote', { tables: { bookings: rowsWith(shape) } }],
    ['adds the table more', { tables: { ...tables, more: rowsWith() } }],
    ['changes the table bookings', { migrate: { bookings: { 2: (row: Row) => row } } }],
    [
      'adds a default for note',
      { tables: { bookings: rowsWith(shape, { indexes, fields: { note: { default: '' } } }) } },
    ],
  ])('writes nothing with a module that %s', async (difference, changed) => {
    const { dir, bytes } = await booked();
    const before = bytes();
    // An upgrade must write the very tables of its release.
    const module = definitions({ ...program, ...('tables' in changed && { upgrades: [] }), ...changed });
    const refusal = { code: 2, err: expect.stringContaining(difference) };
    expect(await memoir('import', dir, ...importing(), ...module)).toMatchObject(refusal);
    expect(await memoir('undo', dir, '1', ...module)).toMatchObject(refusal);
    expect(await memoir('compact', dir, '--keep', '1', ...module)).toMatchObject(refusal);
    expect(bytes()).toBe(before);
  });

  it('writes with the whole program, also to a new log', async () => {
    const { dir, run } = await booked();
    expect(await memoir('import', dir, ...importing(), ...definitions(program))).toMatchObject({ code: 0 });
    expect(await run(program, rowsOf('taken'))).toEqual([{ id: '12A' }, { id: '14C' }]);
    const created = await memoir('import', testFolder(), ...importing(), '--create', ...definitions({ tables }));
    expect(created).toMatchObject({ code: 0 });
  });
});

describe('a command that prints', () => {
  const toCents = { 2: (row: Row) => ({ ...row, amount: Number(row['amount']) * 100 }) as never };
  const Paid = z.object({ amount: z.number() });
  const first = { tables: { orders: rowsWith({ amount: z.number() }), users: rowsWith() }, events: { Paid } };
  const second = { ...first, migrate: { orders: toCents } };
  const REFUSED = { code: 2, out: '', err: expect.stringMatching(/^memoir: orders has .*--definitions.*--as-stored/) };

  async function mixed(savesSnapshot = false) {
    const folder = releaseFolder();
    const clock = () => Date.UTC(2026, 2, 1, 12);
    await folder.run({ ...first, clock }, put('orders', { id: 'a', amount: 12 }), put('users', { id: 'u' }));
    await folder.run(
      second,
      put('orders', { id: 'b', amount: 1200 }),
      (store) => savesSnapshot && store.saveSnapshot(),
    );
    return folder.dir;
  }

  it.each([
    ['rows', 'orders'],
    ['export', 'orders', '--format', 'ndjson'],
    ['sql', 'select sum(amount) from orders'],
    ['sql', 'select sum(amount) from orders', '--every', '1d', '--from', '2026-03-01', '--to', '2026-03-03'],
    ['history', 'orders', 'a'],
    ['diff', '0'],
    ['log'],
  ])('needs the step, or --as-stored: %s %s', async (command, ...args) => {
    const dir = await mixed();
    expect(await memoir(command, dir, ...args)).toMatchObject(REFUSED);
    expect(await memoir(command, dir, ...args, '--as-stored')).toMatchObject({ code: 0, err: '' });
    expect(await memoir(command, dir, ...args, ...definitions(second))).toMatchObject({ code: 0, err: '' });
  });

  it('does not start the studio without the step', async () => {
    expect(await memoir('studio', await mixed(), '--port', '0')).toMatchObject(REFUSED);
  });

  it('shows other tables, later batches and the converted rows of a snapshot, but not their past', async () => {
    expect(valuesIn(await memoir('rows', await mixed(), 'users', '--json'))).toEqual([{ id: 'u' }]);
    const dir = await mixed(true);
    expect(await memoir('log', dir, '--from', '2')).toMatchObject({ code: 0 });
    expect(valuesIn(await memoir('rows', dir, 'orders', '--json'))).toMatchObject([{ amount: 1200 }, { amount: 1200 }]);
    expect(await memoir('rows', dir, 'orders', '--at', '1')).toMatchObject(REFUSED);
  });

  it('refuses a module without `migrate`, and needs no step that was rolled back', async () => {
    const { dir, run } = releaseFolder();
    await run(first, put('orders', { id: 'a', amount: 12 }));
    await run(second);
    expect(await memoir('rows', dir, 'orders', ...definitions(first))).toMatchObject(REFUSED);
    await run(first);
    for (const args of [[], definitions(first)])
      expect(valuesIn(await memoir('rows', dir, 'orders', '--json', ...args))).toEqual([{ id: 'a', amount: 12 }]);
  });

  it('needs the step of an event type only to print its events', async () => {
    const { dir, run } = releaseFolder();
    await run(first, put('orders', { id: 'a', amount: 12 }), emit('Paid', { amount: 12 }));
    await run({ ...first, events: { Paid: event(Paid, { migrate: toCents }) } });
    expect(await memoir('log', dir, '--from', '2')).toMatchObject({ ...REFUSED, err: expect.stringContaining('Paid') });
    expect(await memoir('rows', dir, 'orders')).toMatchObject({ code: 0 });
  });
});
