import { describe, expect, it } from 'vitest';

import { SIZES } from '../../../../bench/summary/groups.js';
import { linesOf, type Line } from '../../../../bench/summary/lines.js';
import { report, type Samples } from '../../../../bench/summary/report.js';

const line = (changes: Partial<Line> = {}): Line => ({
  name: 'load',
  work: 'load',
  group: 'few',
  time: 'W1',
  than: 'go-memdb',
  goal: 6,
  ...changes,
});
const { than: _, ...timed } = line({ name: 'live', work: 'write', group: 'live', time: 'ms', goal: 10 });

/** Rounds in which memoir takes 1 and go-memdb the given time. */
const rounds = (times: readonly number[]): Samples => ({
  memoir: times.map(() => ({ W1: 1 })),
  'go-memdb': times.map((W1) => ({ W1 })),
});
/** The cells of the only line of the table. */
const cellsOf = (one: Line, samples: Samples | undefined, missing: readonly string[] = []) =>
  report([one], samples === undefined ? {} : { [one.group]: samples }, new Set(missing))
    .split('\n')
    .at(-1)!
    .split('|')
    .slice(1, -1)
    .map((cell) => cell.trim());

describe('the table of npm run bench', () => {
  it.each([
    ['met', '5.4 [5.4, 5.4]', [5.4, 5.4, 5.4]],
    ['missed', '8 [5.3, 9]', [8, 9, 5.3, 8, 8, 8]],
    ['too few rounds', '8 [8, 8]', [8, 8]],
  ])('says that a goal of 6 is %s for %s', (verdict, result, times) => {
    expect(cellsOf(line(), rounds(times))).toEqual(['load', 'go-memdb', result, '6', verdict, String(times.length)]);
  });

  it.each([
    ['met', [9, 10, 11, 9, 9, 9]],
    ['missed', [9, 10, 11.1, 9, 9, 9]],
  ])('compares a time with its goal: %s', (verdict, times) => {
    const [work, than, , goal, shown] = cellsOf(timed, { memoir: times.map((ms) => ({ ms })) });
    expect([work, than, goal, shown]).toEqual(['write *', '', '10 ms', verdict]);
  });

  it('says which stores are not installed, and what failed', () => {
    expect(cellsOf(line(), undefined, ['go-memdb'])[2]).toBe('not installed');
    expect(cellsOf(line(), undefined)[2]).toBe('failed');
  });

  it('has a goal in every line', () => {
    for (const one of linesOf(SIZES)) expect(one.goal, one.work).toBeGreaterThan(0);
  });
});
