import type { Row } from '../../peers/rows.js';
import type { Peer } from '../cases.js';
import { addTo, checksumOfTasks, checksumOfTotals, readLines, type Payment } from '../data.js';

function compare(a: string, b: string): number {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}

const INDEXES: readonly ((a: Row, b: Row) => number)[] = [
  (a, b) => compare(a.namespace, b.namespace) || compare(a.name, b.name),
  (a, b) => compare(a.status, b.status),
  (a, b) => a.priority - b.priority,
];

/** The baseline: JSON lines in a `Map`, with a sorted array for each index. It checks nothing. */
export const plain: Peer = {
  open({ part }) {
    const begin = performance.now();
    const rows = new Map<string, Row>();
    const put = (row: Row) => rows.set(row.id, row);
    readLines('rows', put);
    if (part === 'killed') readLines('updates', put);
    const byId = [...rows.values()].toSorted((a, b) => compare(a.id, b.id));
    const firsts = [byId, ...INDEXES.map((order) => byId.toSorted(order))].map(([first]) => first!.id);
    const ms = performance.now() - begin;
    return { ms, answer: [...firsts, checksumOfTasks(byId)] };
  },
  replay() {
    const begin = performance.now();
    const totals = new Map<string, Payment>();
    readLines('events', ({ data }) => addTo(totals, data));
    const ms = performance.now() - begin;
    return { ms, answer: [checksumOfTotals(totals.values())] };
  },
};
