import { expect, it } from 'vitest';

import { isSameLog, lineageAfterCrash } from '../../../src/log/lineage.js';
import { platform } from '../../../src/platform/platform.js';

it('the lineage of a log changes with each crash, but isSameLog still recognises the log', () => {
  for (const first of [platform.lineage(), 'orders']) {
    const second = lineageAfterCrash(first, platform.lineage());
    const third = lineageAfterCrash(second, platform.lineage());
    expect(new Set([first, second, third]).size).toBe(3);
    expect(second).toMatch(/^[0-9a-f]{32}$/);
    for (const later of [first, second, third]) expect(isSameLog(first, later)).toBe(true);
    for (const other of [platform.lineage(), 'order']) expect(isSameLog(third, other)).toBe(false);
  }
});
