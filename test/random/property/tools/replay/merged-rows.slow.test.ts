// docs/design/the-past.md#merging-a-replay: a merge after a replay gives the rows of a store that has run the fixed
// handlers all along, or is refused.
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import {
  createStore,
  openStore,
  recordedCommand,
  table,
  type MemoirError,
  type NoEvents,
  type Store,
} from '../../../../../src/entries/index.js';
import { replay } from '../../../../../src/entries/replay.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { sharedLog } from '../../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { poster } from '../../../../support/servers/served-bank.js';
import { runs } from '../../../../support/setup/runs.js';

const rows = table(t.strict({ id: t.string, x: t.number, y: t.number }), { primaryKey: 'id' });
const tables = { a: rows, b: rows, ...sessionTables() };
const command = commandOn(tables).forUser();

const place = fc.record({ table: fc.constantFrom('a', 'b'), field: fc.constantFrom('x', 'y'), key: fc.nat(1) });
const action = fc.constantFrom('write', 'write', 'write', 'write', 'set', 'delete', 'create', 'reject', 'crash');
const statement = fc.record({ action, from: place, to: place, n: fc.nat(3) });
type Statement = typeof statement extends fc.Arbitrary<infer A> ? A : never;

/** Small values, so that runs often agree, and fields return to old values. */
const handlerOf = (statements: readonly Statement[]) =>
  command(
    t.array(t.string),
    (tx, keys, { newId }) => {
      for (const { action: kind, from, to, n } of statements) {
        const read = tx[from.table].get(keys[from.key]!)?.[from.field] ?? 0;
        const [target, id] = [tx[to.table], keys[to.key]!];
        const value = kind === 'set' ? n : (read + n) % 4;
        if (kind === 'write' || kind === 'set') target.put({ id, x: 0, y: 0, ...target.get(id), [to.field]: value });
        else if (kind === 'create') target.insert({ id: newId(), x: read, y: 0 });
        else if (read === n && kind === 'delete') target.delete(id);
        else if (read === n) throw kind === 'reject' ? new Rejection('No', 'no') : new Error('a bug');
      }
    },
    { allow: true },
  );

const releaseOf = (handlers: readonly (readonly Statement[])[]) =>
  Object.fromEntries(handlers.map((one, i) => [`c${i}`, handlerOf(one)]));

const key = fc.constantFrom('p', 'q', 'r', 's', 't');
const call = fc.record({ name: fc.constantFrom('c0', 'c1', 'c2'), input: fc.tuple(key, key), process: fc.nat(1) });
const calls = (maxLength: number) => fc.array(call, { minLength: 1, maxLength, size: 'max' });
const life = fc.record({
  handlers: fc.array(fc.array(statement, { minLength: 1, maxLength: 3 }), { minLength: 3, maxLength: 3 }),
  fix: fc.record({ at: fc.nat(1), statement }),
  before: calls(10),
  between: calls(3),
  during: calls(6),
  isShared: fc.boolean(),
  catchUp: fc.boolean(),
  acceptsAll: fc.boolean(),
});

function senderTo(store: object, commands: object) {
  const options = { commands, record: true, authenticate: () => ({ user: { id: 'ada' } }), onError: () => undefined };
  return poster(serve(store as never, options as never));
}

async function processes(isShared: boolean) {
  if (!isShared) return [createStore({ tables })];
  const medium = new BlockMedium();
  const open = () => Promise.resolve(medium.open({ delayMs: 1, random: () => 0.5 }));
  const log = () => sharedLog(open, { name: 'test', writers: 'many' });
  return [
    await openStore({ tables, log: log(), retain: 'all' }),
    await openStore({ tables, log: log(), retain: 'all' }),
  ];
}

it('a replay lists the fields where a command that was originally a no-op overwrites a correction', async () => {
  let seen = 0;
  const property = fc.property(life, calls(30), async ({ handlers, fix }, sent) => {
    // Two commands set the same value, and only the first one is fixed.
    const set = { ...fix.statement, action: 'set' } as const;
    const releaseWith = (n: number) => releaseOf([[{ ...set, n }], [set, ...handlers[1]!], handlers[2]!]);
    using store = createStore({ tables });
    const post = senderTo(store, releaseWith(set.n));
    for (const [id, { name, input }] of sent.entries()) await post({ id: `${id}`, name, input });
    const commands = releaseWith(set.n + 1);
    using onto = await store.fork({ at: 0 });
    for (let to = 1; to <= store.head; to++) {
      const { overwrites = [] } = await replay(store, { onto, commands, to });
      using before = store.asOf(to - 1);
      using after = store.asOf(to);
      const expected = (await onto.batch(to)).changes.flatMap((change) => {
        if ((change.table !== 'a' && change.table !== 'b') || change.kind !== 'update') return [];
        const stored = [before, after].map((view) => view[change.table].get(change.key));
        return (['x', 'y'] as const)
          .filter((field) => change.before[field] !== change.after[field])
          .filter((field) => stored.every((row) => row?.[field] === change.after[field]))
          .map((field) => `${change.table} ${change.key} ${field}`);
      });
      expect(overwrites.map((one) => [one.table, one.key, one.field].join(' ')).toSorted()).toEqual(
        expected.toSorted(),
      );
      seen += expected.length;
    }
  });
  await fc.assert(property, { numRuns: runs(100) });
  expect(seen).toBeGreaterThan(0);
});

it('a merge gives the rows of a store with the fixed handlers, or is refused', async () => {
  const seen = { corrected: 0, caughtUp: 0, refused: 0 };
  const property = fc.property(life, async ({ handlers, fix, before, between, during, ...how }) => {
    const fixed = releaseOf(handlers.with(0, handlers[0]!.toSpliced(fix.at, 1, fix.statement)));
    const stores = (await processes(how.isShared)) as Store<typeof tables, NoEvents, boolean>[];
    const store = stores[0]!;
    const wrong = senderTo(stores.at(-1)!, releaseOf(handlers));
    const senders = [senderTo(store, fixed), wrong];
    let id = 0;
    const send = async (list: typeof before, to?: typeof wrong) => {
      for (const { name, input, process } of list) await (to ?? senders[process]!)({ id: `${id++}`, name, input });
    };
    await send(before, wrong);
    await (store as { sync?: () => Promise<void> }).sync?.();
    const fork = await store.fork({ at: 0 });
    const { to } = await replay(store, { onto: fork, commands: fixed });
    await send(between);
    // What a command is told does not change what it writes, so these warnings only protect its user.
    const ignoreWarnings = how.acceptsAll ? (['outcome', 'key'] as const) : [];
    const merging = store.merge(fork, { catchUp: how.catchUp, ignoreWarnings }).catch((error: MemoirError) => error);
    const [merged] = await Promise.all([merging, send(during)]);

    if (merged instanceof Error) {
      expect(merged.reason).toBe('ReplayWarning');
      expect(how.catchUp && how.acceptsAll).toBe(false);
      seen.refused++;
    } else {
      using right = createStore({ tables });
      const post = senderTo(right, fixed);
      for (let offset = 1; offset < merged.offset; offset++) {
        const { id: given, name, input } = recordedCommand(await store.batch(offset))!;
        await post({ id: given, name, input });
      }
      using view = await store.asOf(merged.offset);
      for (const name of ['a', 'b'] as const) expect([...view[name].scan()]).toEqual([...right.now()[name].scan()]);
      if (merged.changes.length > 0)
        seen[how.catchUp && merged.offset > to + between.length + 1 ? 'caughtUp' : 'corrected']++;
    }
    for (const one of stores) await Promise.resolve(one.close());
  });
  await fc.assert(property, { numRuns: runs(600) });
  expect(Math.min(...Object.values(seen))).toBeGreaterThan(0);
});
