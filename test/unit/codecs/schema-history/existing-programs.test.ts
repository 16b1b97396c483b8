// Programs that were written for versions of memoir without a history.
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { definitionOf } from '../../../../src/codecs/definitions/table.js';
import { currentSchema } from '../../../../src/codecs/evolution/current-schema.js';
import { addRelease, inferHistory } from '../../../../src/codecs/schema-history/add-release.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { event } from '../../../../src/entries/index.js';
import { dataIn, emit, put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';
import type { Row } from '../../../random/model/harness/store-types.js';

const users = (fields: z.ZodRawShape, options?: object) => ({ tables: { users: rowsWith(fields, options) } });
const renamed = users({ title: text }, { fields: { title: { aliases: ['name'] } } });
const retitle = { users: { 2: ({ id, title, name }: Row) => ({ id, title: title ?? `Re: ${String(name)}` }) } };

describe('a migration step', () => {
  it('does not get a field under the new name if the same release renames it', async () => {
    const { run } = releaseFolder();
    await run(users({ name: text }), put('users', { id: 'a', name: 'x' }));
    expect(await run({ ...renamed, migrate: retitle }, rowsOf('users'))).toEqual([{ id: 'a', title: 'Re: x' }]);
  });

  it('of an event keeps the default of its second parameter', async () => {
    const { run } = releaseFolder();
    await run({ events: { Paid: z.object({ euros: z.int() }) } }, emit('Paid', { euros: 2 }));
    const toCents = ({ euros }: Row, factor = 100) => ({ cents: Number(euros) * factor });
    const Paid = event(z.object({ cents: z.int() }), { migrate: { 2: toCents as never } });
    expect(await run({ events: { Paid } }, dataIn('s'))).toEqual([{ cents: 200 }]);
  });
});

it('needs no format upgrade for a rename that is already in the stored schemas', () => {
  const [before, after] = [users({ name: text }), renamed].map(({ tables }) =>
    currentSchema({ definitions: new Map([['users', definitionOf('users', tables.users)]]) }),
  );
  expect(addRelease(inferHistory([before!, after!]), after!).history.needsIds).toBe(false);
  expect(addRelease(inferHistory([before!]), after!).history.needsIds).toBe(true);
});

it('replaces a list whose items have a field that an earlier release had', async () => {
  const { run } = releaseFolder();
  const lines = (more = {}) => users({ lines: z.array(z.object({ text, ...more })) });
  await run(lines({ color: text }), put('users', { id: 'a', lines: [{ text: 'a', color: 'red' }] }));
  const row = { id: 'a', lines: [{ text: 'b' }, { text: 'c' }] };
  await run({ ...lines(), retired: ['users.lines.color'] }, put('users', row));
  expect(await run(lines({ color: text }), rowsOf('users'))).toEqual([row]);
});

describe('a state machine computes what nodes with an older version of memoir do', () => {
  const node = (release: { tables: ReturnType<typeof users>['tables']; migrate?: typeof retitle; drop?: string[] }) => {
    const add = commandOn(release.tables)(z.object({}), (tx) => void tx.users.put({ id: 'a', name: 'x' } as never));
    return createFsm({ ...release, commands: { add } } as never);
  };
  const restored = async (first: Parameters<typeof node>[0], second: Parameters<typeof node>[0]) => {
    const [from, to] = [node(first), node(second)];
    from.apply({ index: 1, term: 1, data: from.encode('add' as never, {} as never, { at: 1 }) });
    await to.restore(from.snapshot().persist());
    return rowsOf('users')(to.store as never);
  };

  it('ignores the alias of a field whose own name is stored', async () => {
    const both = users({ name: text, title: text });
    await expect(restored(both, renamed)).rejects.toThrow('users.name is stored');
    expect(await restored(both, { ...renamed, drop: ['users.name'] })).toEqual([{ id: 'a' }]);
  });

  it('gives a step the row as it is stored', async () => {
    const rows = await restored(users({ name: text }), { ...renamed, migrate: retitle });
    expect(rows).toEqual([{ id: 'a', title: 'Re: x' }]);
  });
});
