import * as t from 'io-ts';
import { createStore, event, table, valueProjection, type MemoirError } from 'memoir';
import { pipeline } from 'memoir/folds';
import { ignoreElements } from 'rxjs';
import { expect, it } from 'vitest';
import * as z from 'zod';

const Added = t.strict({ copy: t.string, format: t.keyof({ hard: null, paper: null }) });
const OldAdded = t.strict({ copy: t.string, isHardback: t.boolean });

const counting = (declared: t.Mixed | z.ZodType) =>
  valueProjection({
    name: 'copies',
    events: { Added: declared as t.Mixed },
    value: t.number,
    initial: 0,
    on: { Added: (n) => n + 1 },
  });

function storeWith(projections: readonly ReturnType<typeof counting>[]) {
  const warnings: MemoirError[] = [];
  const onError = (error: unknown) => void warnings.push(error as MemoirError);
  const store = createStore({
    events: { Added: event(Added, { personal: [] }) },
    projections,
    onError,
  });
  const warned = () => {
    store.transact((tx) => tx.emit('Added', { copy: 'c1', format: 'hard' }));
    return warnings.map(({ reason, projection, event: type }) => [reason, projection, type]);
  };
  return { store, warned };
}

const WARNED = [['EventDiffers', 'copies', 'Added']];

it.each([
  ['a field that the store lacks', OldAdded],
  ['an optional field that the store lacks', z.object({ note: z.string().optional() })],
  ['another type of a field', t.strict({ copy: t.number })],
  ['fewer values of a field', t.strict({ format: t.literal('hard') })],
])('warns of a projection that declares an event with %s', (_, declared) => {
  expect(storeWith([counting(declared)]).warned()).toEqual(WARNED);
});

it.each([
  ['the same codec', Added],
  ['fewer fields', t.strict({ copy: t.string })],
  ['wider types in another library', z.object({ copy: z.unknown(), format: z.string() })],
  ['a codec that no store takes', t.string],
])('accepts a projection that declares an event with %s', (_, declared) => {
  expect(storeWith([counting(declared)]).warned()).toEqual([]);
});

it('warns of the replacement in a rebuild', async () => {
  const { store, warned } = storeWith([counting(Added)]);
  await store.rebuild(counting(OldAdded));
  expect(warned()).toEqual(WARNED);
});

it('warns of a pipeline in the background', async () => {
  const { store, warned } = storeWith([]);
  const tables = { copies: table(Added, { primaryKey: 'copy' }) };
  await store.project(
    pipeline({
      name: 'copies',
      events: { Added: OldAdded },
      tables,
      pipe: ({ events }) => events.pipe(ignoreElements()),
    }),
  );
  expect(warned()).toEqual(WARNED);
});
