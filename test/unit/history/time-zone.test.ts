import * as t from 'io-ts';
import { lastValueFrom, map, take, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { createStore, table, timeline, type TimelineOptions } from '../../../src/entries/index.js';

const tables = { notes: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };

/** The first two points of a store with one batch. */
function timesOf(batchTime: string, options: TimelineOptions): Promise<number[]> {
  const store = createStore({ tables });
  store.transact((tx) => tx.notes.put({ id: 1 }), { at: new Date(batchTime) });
  const points = timeline(store, (db) => db.notes.size, { to: new Date(), ...options });
  return lastValueFrom(
    points.pipe(
      take(2),
      map(({ at }) => at),
      toArray(),
    ),
  );
}

describe('a timeline in a time zone', () => {
  it.each([
    ['Europe/Berlin', '1mo', '2025-03-01T00:00+01:00', '2025-04-01T00:00+02:00'],
    ['Europe/Berlin', '1d', '2025-03-30T00:00+01:00', '2025-03-31T00:00+02:00'],
    ['Europe/Berlin', '24h', '2025-03-30T00:00+01:00', '2025-03-31T01:00+02:00'],
    ['Europe/Berlin', '1d', '2025-03-29T02:30+01:00', '2025-03-30T03:30+02:00'],
    ['Europe/Berlin', '1d', '2024-10-26T02:30+02:00', '2024-10-27T02:30+02:00'],
    ['Europe/Berlin', '1d', '2024-10-27T02:30+01:00', '2024-10-28T02:30+01:00'],
    ['Europe/Berlin', '1h', '2024-10-27T02:00+02:00', '2024-10-27T02:00+01:00'],
    ['UTC', '1mo', '2025-01-31T00:00Z', '2025-02-28T00:00Z'],
  ] as const)('goes in %s by %s from %s to %s', async (timeZone, every, from, next) => {
    expect(await timesOf(from, { from: new Date(from), every, timeZone })).toEqual([from, next].map(Date.parse));
  });

  it.each([
    ['America/New_York', '1w', '2025-03-01T00:00Z', '2025-03-03T00:00-05:00', '2025-03-10T00:00-04:00'],
    ['America/New_York', '1y', '2023-01-01T02:00Z', '2023-01-01T00:00-05:00', '2024-01-01T00:00-05:00'],
    ['Asia/Kathmandu', '1h', '2025-03-01T00:00Z', '2025-03-01T06:00+05:45', '2025-03-01T07:00+05:45'],
    ['America/Sao_Paulo', '1d', '2018-11-04T03:00Z', '2018-11-04T01:00-02:00', '2018-11-05T00:00-02:00'],
    ['Pacific/Apia', '1d', '2011-12-29T22:00Z', '2011-12-31T00:00+14:00', '2012-01-01T00:00+14:00'],
  ] as const)('begins in %s with the next %s after %s', async (timeZone, every, start, first, second) => {
    expect(await timesOf(start, { every, timeZone })).toEqual([first, second].map(Date.parse));
  });

  it.each(['Mars/Base', '', 1, null])('refuses the zone %j', (timeZone) => {
    expect(() => timesOf('2025-01-01', { every: '1d', timeZone: timeZone as string })).toThrow('timeZone must be');
  });
});
