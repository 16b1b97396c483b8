import { describe, expect, it } from 'vitest';

import { put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';

const users = rowsWith();
const withField = { notes: rowsWith({ body: text }), users };

describe.each([
  ['table', 'notes', { users }, []],
  ['field', 'notes.body', { notes: rowsWith(), users }, [{ id: 'n' }]],
])('a %s that was dropped, and is defined again', (_, name, tables, rowsAfterDrop) => {
  const first = { tables: withField };
  const later = { tables: { ...tables, tags: rowsWith() }, drop: [name] };

  async function afterRollback(...rows: { id: string; body: string }[]) {
    const { run } = releaseFolder();
    await run(first, put('notes', { id: 'n', body: 'old' }));
    await run({ tables, drop: [name] });
    await run(first, put('notes', ...rows));
    return run;
  }

  it('keeps its new data if the name was left in `drop`', async () => {
    const run = await afterRollback({ id: 'n', body: 'new' });
    const message = expect.stringContaining(`${name} was dropped before`) as unknown;
    await expect(run(later)).rejects.toMatchObject({ reason: 'NameUnaccounted', message });
    expect(await run(first, rowsOf('notes'))).toEqual([{ id: 'n', body: 'new' }]);
  });

  it('may stay in `drop` while it has no new data', async () => {
    const run = await afterRollback();
    await run(later);
    await run(first, put('notes', { id: 'n', body: 'new' }));
    const next = { ...later, tables: { ...later.tables, more: rowsWith() } };
    await expect(run(next)).rejects.toMatchObject({ reason: 'NameUnaccounted' });
  });

  it('is dropped again after it was retired', async () => {
    const run = await afterRollback({ id: 'n', body: 'new' });
    await run({ tables, retired: [name] });
    await run(later);
    expect(await run(first, rowsOf('notes'))).toEqual(rowsAfterDrop);
  });
});
