import { CronExpressionParser } from 'cron-parser';
import { formatDistanceToNow, isPast } from 'date-fns';
import dayjs from 'dayjs';
import timezone from 'dayjs/plugin/timezone.js';
import utc from 'dayjs/plugin/utc.js';
import * as t from 'io-ts';
import { DateTime, IANAZone, Settings } from 'luxon';
import { beforeEach, describe, expect, it } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, projection, table } from '../../../../src/entries/index.js';

dayjs.extend(utc);
dayjs.extend(timezone);

/** In Berlin, it is already the next day. */
const AT = Date.UTC(2020, 5, 30, 23, 30);
const zone = 'Europe/Berlin';

const events = { Ran: t.strict({}) };
const tables = { results: table(t.strict({ text: t.string }), { primaryKey: 'text' }) };

const nextRun = (pattern: string) => CronExpressionParser.parse(pattern, { tz: zone }).next().toISOString();

// Luxon checks a zone only at its first use in a process.
beforeEach(() => Settings.resetCaches());

describe.each<readonly [string, () => unknown, string]>([
  ['Luxon with a given time', () => DateTime.fromMillis(AT, { zone }).toISODate(), '2020-07-01'],
  ['Luxon with a text', () => DateTime.fromISO('2020-01-01T12:00', { zone }).toISO(), '2020-01-01T12:00:00.000+01:00'],
  ['Luxon with the clock', () => DateTime.now().setZone(zone).toISO(), '2020-07-01T01:30:00.000+02:00'],
  ['date-fns', () => `${formatDistanceToNow(AT - 3 * 864e5)} ${isPast(AT + 1)}`, '3 days false'],
  ['Day.js', () => dayjs().tz(zone).format(), '2020-07-01T01:30:00+02:00'],
  ['cron-parser', () => nextRun('0 9 * * *'), '2020-07-01T07:00:00.000Z'],
])('%s', (_, compute, text) => {
  it('works in a fold and in its build, and leaves the time zone valid', async () => {
    const computing = (name: string) =>
      projection({ name, events, tables, on: { Ran: (tx) => void tx.results.put({ text: String(compute()) }) } });
    let now = AT;
    using store = createStore({ events, projections: [computing('live')], clock: () => now });
    store.transact((tx) => tx.emit('Ran', {}));
    expect([...store.now().results.scan()]).toEqual([{ text }]);
    now += 864e5;
    Settings.resetCaches();
    const built = await store.project(computing('built'));
    expect([...built.now().results.scan()]).toEqual([{ text }]);
    expect(IANAZone.create(zone).isValid).toBe(true);
  });

  it('works in a command of createFsm without a warning, and leaves the time zone valid', () => {
    const errors: unknown[] = [];
    const commands = { compute: commandOn(tables)(t.null, () => String(compute())) };
    using fsm = createFsm({ tables, commands, onError: (error) => void errors.push(error) });
    const answer = fsm.apply({ index: 1, term: 1, data: fsm.encode('compute', null, { at: AT }) });
    expect(answer).toMatchObject({ status: 'accepted', value: text });
    expect([errors, IANAZone.create(zone).isValid]).toEqual([[], true]);
  });
});

it('gives every machine the same jitter of cron-parser, which `H` draws from Math.random', () => {
  const commands = { plan: commandOn(tables)(t.null, () => nextRun('H H * * *')) };
  const plan = () => {
    using fsm = createFsm({ tables, commands });
    return fsm.apply({ index: 1, term: 1, data: fsm.encode('plan', null, { at: AT }) });
  };
  expect(plan()).toMatchObject({ ...plan(), status: 'accepted' });
});
