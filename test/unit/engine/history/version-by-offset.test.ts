import { expect, it } from 'vitest';

import { VersionByOffset } from '../../../../src/engine/history/version-by-offset.js';

it('estimates the memory from any offset to within 4 kB, also after trimming', () => {
  const versions = new VersionByOffset(0);
  const totals = [0];
  for (let offset = 1; offset <= 9000; offset++) {
    versions.push(offset, 50, offset % 97 === 0 ? 100_000 : offset % 200);
    totals.push(versions.totalMemory);
  }
  versions.trim(8000);
  for (let offset = 8001; offset <= 9000; offset++)
    expect(Math.abs(versions.memoryFrom(offset) - (totals[9000]! - totals[offset - 1]!))).toBeLessThan(4096);
  expect(versions.memoryFrom(9001)).toBe(0);
});
