import { describe, expect, it } from 'vitest';

import { conditionOf } from '../../../../src/tools/inspector/condition.js';

const row = {
  id: 't1',
  title: 'Print (2) invoices',
  due: new Date('2026-03-01T10:00Z'),
  winter: new Date('2026-01-01T10:00Z'),
  tags: [{ name: 'Urgent' }],
  count: 17,
  bytes: Uint8Array.of(1),
};
const holds = (text: string, zone?: string) => conditionOf(text, zone)(row);

describe('a filter', () => {
  it('searches all fields for a word or a text in quotes', () => {
    for (const text of ['invoices', 'PRINT', "'print (2)'", '"(2) inv"', 'urgent', '17', '2026-03-01T10'])
      expect(holds(text), text).toBe(true);
    for (const text of ['letters', 'bytes', "'Print .2.'", '2026-04']) expect(holds(text), text).toBe(false);
  });

  it('is a condition if it has more than one word', () => {
    expect(holds('count = 17 and id = t1')).toBe(true);
    expect(() => holds('two words')).toThrow('expected =, <, contains or the like after two');
  });

  it("interprets times in the user's time zone", () => {
    expect(holds('due = "2026-03-01 11:00"', 'Europe/Paris')).toBe(true);
    expect(holds('due = 2026-03-01T10:00', 'Europe/Paris')).toBe(false);
    expect(holds('due = 2026-03-01T10:00Z', 'Europe/Paris')).toBe(true);
    expect(holds('due > 2026-03-01', 'America/New_York')).toBe(true);
    expect(holds('winter = 2026-01-01T05:00', 'America/New_York')).toBe(true);
    expect(() => holds('due > 2026-02-30')).toThrow('cannot be compared');
    expect(() => holds('due = soon')).toThrow('cannot be compared');
  });
});
