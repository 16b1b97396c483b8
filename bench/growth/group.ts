import type { Figures } from '../harness/figures.js';
import { inTurn, type Group } from '../harness/group.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { median } from '../peers/statistics.js';
import { BASELINES, GOALS, GROWTH, REPEATS_MAX, type Goal } from './goals.js';

function rowsOf(goals: Readonly<Record<string, Goal>>, figures: Figures): readonly (readonly string[])[] {
  return Object.entries(goals).map(([name, [title, n, goal]]) => {
    const subject = figures.values(`${name}.subject`);
    const baseline = figures.values(`${name}.baseline`);
    const verdict = median(subject) / median(baseline) > goal ? `**${goal}, missed**` : String(goal);
    return [title, count(n), digits(median(baseline)), digits(median(subject)), shownRatio(subject, baseline), verdict];
  });
}

export const growth: Group = {
  measure(round, smoke) {
    // A process for each case would take most of the time of a smoke run.
    const orders = smoke
      ? [{ part: 'all', rows: 10, repeats: 1, heap: 2048 }]
      : Object.entries(GOALS).map(([part, [, rows]]) => ({ part, rows, repeats: REPEATS_MAX, heap: 2048 }));
    return inTurn('growth', orders, round);
  },
  report: (figures) =>
    [
      table(['work', 'n', 'µs at n', 'µs at 10 n', 'growth', 'goal'], rowsOf(GROWTH, figures)),
      table(['work', 'n', 'µs of the baseline', 'µs', 'ratio', 'goal'], rowsOf(BASELINES, figures)),
    ].join('\n\n'),
};
