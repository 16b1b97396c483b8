import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';

import { count, groupBy } from '../../../../../src/entries/folds.js';
import { openStore, table } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { serve } from '../../../../../src/entries/server.js';
import { sharedLog } from '../../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import { callerOf } from '../../../../support/servers/served-desk.js';

const tables = { notes: table(t.strict({ id: t.number, topic: t.string }), { primaryKey: 'id' }) };
const events = { Noted: t.strict({ topic: t.string }) };
const topics = groupBy({ name: 'topics', of: tables, by: ['topic'], measures: { n: count() } });

it('a rule that reads a projection which is not built yet gives 503 on every route', async () => {
  const medium = new BlockMedium();
  const log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'test' });
  await using writer = await openStore({ tables, events, log: log(), retain: 'all' });
  await writer.transact((tx) => [tx.notes.insert({ id: 1, topic: 'a' }), tx.emit('Noted', { topic: 'a' })]);
  // A reader cannot build its new projection, and with the recorded past it does not recompute it.
  await using store = await openStore({
    tables,
    events,
    projections: [topics],
    log: log(),
    retain: 'all',
    readOnly: true,
    projectionPast: 'recorded',
  });
  const errors: unknown[] = [];
  const handler = serve(store, {
    authenticate,
    relations: { notes: { ofTopic: { table: 'topics', on: { topic: 'topic' } } } },
    access: { notes: { read: { $has: { ofTopic: true } }, past: true } },
    events: { Noted: (_user, { data }, view) => view.topics.has([data.topic]) },
    onError: (error) => errors.push(error),
  });
  onTestFinished(() => handler.close());
  const { ask, read, post, follow, sync } = callerOf(handler, 'ada');
  const lines = await follow('events?from=1');
  await lines.next();
  const problems = [
    await ask({ from: 'notes' }),
    await ask({ from: 'notes' }, 1),
    await read('tables/notes/history?key=1'),
    await (await post('history', { table: 'notes', key: 2 })).json(),
    await read('changes'),
    (await lines.next()).problem,
    (await (await sync([{ from: 'notes' }])).next()).problem,
  ];
  expect(problems).toMatchObject(problems.map(() => ({ status: 503, code: 'ProjectionStale' })));
  const reading = handler.readAs({ id: 'ada' }, queryOn(tables)('notes'), { at: 1 });
  await expect(reading).rejects.toMatchObject({ code: 'ProjectionStale' });
  expect(errors).toEqual([]);
});
