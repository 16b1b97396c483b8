import { expect, it } from 'vitest';

import { readDate } from '../src/csv/dates.js';
import { memoir } from './support/memoir.js';

it.each([
  ['2026-07-01 12:00', 'Europe/Berlin', '2026-07-01T10:00:00.000Z'],
  ['2026-07-01 12:00', 'UTC+05:45', '2026-07-01T06:15:00.000Z'],
  ['1970-01-01 12:00', 'Africa/Monrovia', '1970-01-01T12:44:30.000Z'],
  ['0001-01-02 12:00', 'Europe/Berlin', '0001-01-02T11:06:32.000Z'],
])('%s in %s is %s', (text, zone, instant) => {
  expect(readDate(text, { zone }).toISOString()).toBe(instant);
});

it.each(['Mars/Base', 'Nope+05'])('import refuses the zone %s before it reads a file', async (zone) => {
  const { code, err } = await memoir('import', 'data', 'tasks', 'tasks.csv', '--definitions', 'no.ts', '--zone', zone);
  expect([code, err]).toEqual([2, expect.stringContaining('--zone must be UTC, an offset such as +01:00, or a name')]);
});
