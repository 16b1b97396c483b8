import { inTurn, type Group } from '../harness/group.js';
import { rough, table } from '../harness/markdown.js';

const TITLES = {
  row: 'a row of seven short fields, with its primary key',
  index: 'its entry in a secondary index, on average',
  update: 'an update of it, within the [window](glossary.md)',
};

export const memory: Group = {
  measure: (round, smoke) => inTurn('memory', [{ part: 'bytes', rows: smoke ? 5000 : 100_000, heap: 2048 }], round),
  report(figures) {
    const rows = Object.entries(TITLES).map(([name, title]) => [title, rough(figures.median(name))]);
    return table(['memory of', 'bytes'], rows);
  },
};
