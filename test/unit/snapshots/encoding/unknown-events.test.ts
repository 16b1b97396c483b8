import * as t from 'io-ts';
import { beforeEach, describe, expect, it } from 'vitest';

import { openStore, table } from '../../../../src/entries/index.js';
import { fileLog, type FileLogOptions } from '../../../../src/entries/log-file.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Done: t.strict({ by: t.string }) };

let dir: string;
beforeEach(() => void (dir = testFolder()));

const openNewer = (options: Partial<FileLogOptions> = {}) =>
  openStore({ tables, events, log: fileLog({ dir, ...options }), retain: options.keep ?? 'all' });

describe('an event that the program does not define', () => {
  it.each([
    { what: 'the whole log', options: {} },
    { what: 'a snapshot', options: { keep: { batches: 1 } } },
  ])('stays in its stream, from $what', async ({ options }) => {
    const newer = await openNewer(options);
    await newer.transact((tx) => tx.emit('Done', { by: 'ada' }, { stream: 'a' }));
    await newer.transact((tx) => tx.emit('Done', { by: 'bob' }, { stream: 'a' }));
    await newer.close();

    const older = await openStore({ tables, log: fileLog({ dir, ...options }), retain: options.keep ?? 'all' });
    await older.transact((tx) => tx.tasks.insert({ id: '1' }));
    await older.saveSnapshot();
    await older.transact((tx) => tx.tasks.insert({ id: '2' }));
    await older.saveSnapshot();
    older.check();
    await older.close();

    const again = await openNewer(options);
    expect(again.stream('a').head).toBe(2);
    await again.transact((tx) => tx.emit('Done', { by: 'eve' }, { stream: 'a' }));
    const names = (await Array.fromAsync(again.stream('a').read({ from: again.retainedFrom > 1 ? 3 : 1 }))).map(
      ({ data }) => data.by,
    );
    expect(names).toEqual(again.retainedFrom > 1 ? ['eve'] : ['ada', 'bob', 'eve']);
    again.check();
    await again.close();
  });
});
