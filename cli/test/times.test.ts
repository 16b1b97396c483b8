import { describe, expect, it } from 'vitest';

import { timeOf } from '../src/options/time.js';
import { readInstant } from '../src/output/json-values.js';

describe('a time in an option or in JSON', () => {
  it.each([
    '2024-02-29 10:30:00+00',
    '2024-02-29T11:30+01',
    '2024-02-29 07:00:00.000000-0330',
    '2024-02-29T16:00+05:30',
  ])('can be written as %s', (text) => {
    const time = Date.UTC(2024, 1, 29, 10, 30);
    expect([timeOf(text), readInstant(text).getTime()]).toEqual([time, time]);
  });

  it.each(['2026-04-31T10:00Z', '2026-02-29', '2026-03-01T25:00Z', '2026-03-01T10:30+25', '2026-03-01-05'])(
    'cannot be %s',
    (text) => {
      expect(timeOf(text)).toBeNaN();
      expect(() => readInstant(text)).toThrow('write a time like');
    },
  );
});
