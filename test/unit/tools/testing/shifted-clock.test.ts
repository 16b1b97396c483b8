import { expect, it } from 'vitest';

import { withShiftedClock } from '../../../../src/tools/testing/shifted-clock.js';

const zoneOffset = () => new Date(0).getTimezoneOffset();

it('changes the time zone, and restores it', () => {
  const before = { offset: zoneOffset(), variable: process.env['TZ'] };
  expect(withShiftedClock(zoneOffset)).not.toBe(before.offset);
  expect({ offset: zoneOffset(), variable: process.env['TZ'] }).toEqual(before);
});
