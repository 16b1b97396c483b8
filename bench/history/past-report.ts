import type { Figures } from '../harness/figures.js';
import { count, digits, size, table } from '../harness/markdown.js';

const PLACES: Readonly<Record<string, string>> = { folder: 'folder', postgres: 'PostgreSQL', sqlite: 'SQLite' };

type Line = readonly [title: string, part: string, figure: string];

/** The table about single answers from the past; none if they were not measured. */
export function pastReport(figures: Figures): readonly string[] {
  const written = figures.orders('pastWrite');
  if (written.length === 0) return [];
  const { updates, far, near } = written[0] as unknown as Record<'updates' | 'far' | 'near', number>;
  const cells = ([title, part, figure]: Line): readonly string[] => [
    title,
    ...written.map(({ rows, place }) => {
      // SQLite stands beside `readAt` and `timeline`.
      const own = place === 'sqlite' && part !== 'pastWholeStates' ? 'pastSqlite' : part;
      const order = figures.find(own, { rows, place });
      return (figure.endsWith('.memory') ? size : digits)(order && figures.median(order, figure));
    }),
  ];
  const columns = written.map(({ rows, place }) => `${count(rows)}, ${PLACES[place as string]}`);
  return [
    `**One answer from the past**, in ms, after a restart. The log has ${count(updates)} batches of one change each, ` +
      'over a year. A customer has 20 orders. SQLite has a row for each version:',
    table(['orders, log', ...columns], linesOf(count(far), count(near)).map(cells)),
  ];
}

function linesOf(far: string, near: string): readonly Line[] {
  const block = (part: string, figure: string): Line => ['… longest block of the event loop', part, `${figure}.block`];
  return [
    ['opening and a first read', 'pastReads', 'open'],
    [`\`readAt\`: one row, ${far} batches ago`, 'pastReads', 'row'],
    block('pastReads', 'row'),
    ['… warm, other keys and offsets', 'pastReads', 'rows'],
    ['`asOfAsync`: the same row', 'pastWholeStates', 'row'],
    block('pastWholeStates', 'row'),
    [`\`readAt\`: a customer's orders, ${near} batches ago`, 'pastReads', 'range'],
    block('pastReads', 'range'),
    ['… memory', 'pastReads', 'range.memory'],
    ['… warm, other customers', 'pastReads', 'ranges'],
    ['… warm, other customers and offsets', 'pastReads', 'movingRanges'],
    ['`asOfAsync`: the same orders', 'pastWholeStates', 'range'],
    block('pastWholeStates', 'range'),
    ['… memory', 'pastWholeStates', 'range.memory'],
    ["`timeline`: a customer's orders on each day", 'pastTimeline', 'timeline'],
    block('pastTimeline', 'timeline'),
    [`a fork, ${near} batches ago`, 'pastFork', 'fork'],
    block('pastFork', 'fork'),
    ['`memoir rows --at`, a table of 50 rows', 'pastCommands', 'rowsAt'],
    ['`memoir info`', 'pastCommands', 'info'],
  ];
}
