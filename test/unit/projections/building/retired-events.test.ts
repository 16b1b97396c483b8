import { expect, it } from 'vitest';
import * as z from 'zod';

import { decideOn, decider, projection } from '../../../../src/entries/index.js';
import type { Event, Store, Tx } from '../../../random/model/harness/store-types.js';
import { emit, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';

const Member = z.object({ id: z.string() });
const folds = {
  Joined: (tx: Tx, { data }: Event) => void tx['members']!.put(data),
  Banned: (tx: Tx, { data }: Event) => void tx['members']!.delete(data['id'] as string),
};

function release(retired: readonly string[], options: object = {}) {
  const kept = <A>(all: Record<string, A>) =>
    Object.fromEntries(Object.entries(all).filter(([type]) => !retired.includes(type)));
  const events = kept({ Joined: Member, Banned: Member, Waved: Member });
  const definition = { name: 'members', events, tables: { members: rowsWith() }, on: kept(folds), ...options };
  return { events, retired, projections: [projection(definition as never)], onError() {} };
}

async function withBannedMember() {
  const folder = releaseFolder();
  const works = ['Joined', 'Waved', 'Banned'].map((type) => emit(type, { id: 'eve' }, 'eve'));
  await folder.run(release([]), ...works, emit('Joined', { id: 'ada' }, 'ada'));
  return folder;
}

const members = rowsOf('members');
const refusal = { code: 'SchemaIncompatible', reason: 'EventsRetired', event: 'Banned' };

it('refuses a rebuild without a retired type that was folded, until the version is raised', async () => {
  const { run, bytes } = await withBannedMember();
  const before = bytes();
  await expect(run(release(['Banned']))).rejects.toMatchObject({ ...refusal, projection: 'members' });
  expect(bytes()).toBe(before);
  expect(await run(release(['Banned'], { version: 2 }), members)).toHaveLength(2);
  expect(await run(release(['Banned'], { version: 2 }), members)).toHaveLength(2);
  expect(await run(release([]), members)).toEqual([{ id: 'ada' }]);
});

it('keeps the rows with `keepRows`, and remembers why in later releases', async () => {
  const { run } = await withBannedMember();
  const keeping = release(['Banned'], { keepRows: true });
  expect(await run(keeping, emit('Waved', { id: 'ada' }), members)).toEqual([{ id: 'ada' }]);
  await run({ ...keeping, tables: { other: rowsWith(), more: rowsWith() } }, emit('Waved', { id: 'ada' }));
  await expect(run(keeping, (store) => store.rebuild(keeping.projections[0] as never))).rejects.toMatchObject(refusal);
  await expect(run(release(['Banned']))).rejects.toMatchObject(refusal);
  expect(await run(keeping, members)).toEqual([{ id: 'ada' }]);
});

it('accepts a retired type that the projection has not folded', async () => {
  const { run } = await withBannedMember();
  expect(await run(release(['Waved']), members)).toEqual([{ id: 'ada' }]);
});

it('refuses a rebuild without a dropped type that was folded, until the version is raised', async () => {
  const { run, bytes } = await withBannedMember();
  const dropping = (options?: object) => ({ ...release(['Banned'], options), retired: [], drop: ['Banned'] });
  const before = bytes();
  await expect(run(dropping())).rejects.toMatchObject(refusal);
  expect(bytes()).toBe(before);
  expect(await run(dropping({ keepRows: true }), members)).toEqual([{ id: 'ada' }]);
  await expect(run({ ...dropping(), drop: [] })).rejects.toMatchObject(refusal);
  expect(await run(dropping({ version: 2 }), members)).toHaveLength(2);
  expect(await run({ ...dropping({ version: 2 }), drop: [] }, members)).toHaveLength(2);
});

it('opens a store whose projection was rebuilt without a dropped type, and has its old version again', async () => {
  const { run } = await withBannedMember();
  const dropping = { ...release(['Banned']), retired: [], drop: ['Banned'] };
  await run({ ...dropping, projections: release(['Banned'], { version: 2 }).projections });
  expect(await run(dropping, members)).toHaveLength(2);
  expect(await run({ ...dropping, tables: { more: rowsWith() } }, members)).toHaveLength(2);
});

it('refuses to decide on a stream with a retired event, until its type is dropped', async () => {
  const { run } = await withBannedMember();
  const rules = decider({ initialState: () => 0, evolve: (count: number) => count + 1, decide: () => [] });
  const decide = (stream: string) => (store: Store) =>
    store.transactAsync((tx) => Promise.resolve(void decideOn(tx as never, stream, rules as never, null as never)));
  await run(release(['Waved']), decide('ada'));
  await expect(run(release(['Waved']), decide('eve'))).rejects.toMatchObject({ ...refusal, event: 'Waved' });
  await run({ ...release(['Waved']), retired: [], drop: ['Waved'] }, decide('eve'));
});

type Fold = (data: Event['data']) => Event['data'];

/** A release whose projection stores what `fold` makes of each event. */
function withMail(isRetired: boolean, options: object = {}, fold: Fold = (data) => data) {
  const events = { Joined: isRetired ? Member : Member.extend({ mail: text }) };
  const on = { Joined: (tx: Tx, { data }: Event) => void tx['members']!.put(fold(data)) };
  const definition = { name: 'members', events, tables: { members: rowsWith({ mail: text }) }, on, ...options };
  const retired = isRetired ? ['Joined.mail'] : [];
  return { events, retired, projections: [projection(definition as never)], onError() {} };
}

const ada = { id: 'ada', mail: 'ada@example.org' };
const fieldRefusal = { reason: 'EventsRetired', projection: 'members', message: expect.stringMatching('Joined.mail') };

it('refuses a repair without a retired field that was folded, until the version is raised', async () => {
  const { run } = releaseFolder();
  await run(withMail(false), emit('Joined', ada));
  await expect(run(withMail(true))).rejects.toMatchObject(fieldRefusal);
  await expect(run(withMail(true))).rejects.toMatchObject(fieldRefusal);
  expect(await run(withMail(false), members)).toEqual([ada]);
  expect(await run(withMail(true, { version: 2 }), members)).toEqual([{ id: 'ada' }]);
  await run(withMail(true, { version: 2 }), emit('Joined', { id: 'ada' }));
  const changed = withMail(true, { version: 2 }, (data) => ({ ...data, mail: 'none' }));
  expect(await run(changed, members)).toEqual([{ id: 'ada', mail: 'none' }]);
});

it('keeps the values of a retired field with `keepRows`, and refuses to rebuild without them', async () => {
  const { run } = releaseFolder();
  await run(withMail(false), emit('Joined', ada));
  const keeping = withMail(true, { keepRows: true });
  await run(keeping, emit('Joined', { id: 'bob' }));
  const rebuild = (store: Store) => store.rebuild(keeping.projections[0] as never);
  await expect(run(keeping, rebuild)).rejects.toMatchObject(fieldRefusal);
  await expect(run(withMail(true))).rejects.toMatchObject(fieldRefusal);
  expect(await run(keeping, members)).toEqual([ada, { id: 'bob' }]);
});

it('opens, folds and rebuilds a projection that has never used a retired field', async () => {
  const { run } = releaseFolder();
  const onlyId: Fold = ({ id }) => ({ id });
  await run(withMail(false, {}, onlyId), emit('Joined', ada));
  const next = withMail(true, {}, onlyId);
  const rebuild = (store: Store) => store.rebuild(next.projections[0] as never);
  expect(await run(next, emit('Joined', { id: 'bob' }), rebuild, members)).toEqual([{ id: 'ada' }, { id: 'bob' }]);
});
