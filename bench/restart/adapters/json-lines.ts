import type { Row } from '../../peers/rows.js';
import type { RestartOrder, Result } from '../cases.js';
import { checksumOfTasks, readLines } from '../data.js';

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** The orders of the secondary indexes. The sort is stable, so ids break ties. */
const ORDERS: readonly ((a: Row, b: Row) => number)[] = [
  (a, b) => compare(a.namespace, b.namespace) || compare(a.name, b.name),
  (a, b) => compare(a.status, b.status),
  (a, b) => a.priority - b.priority,
];

/** The baseline: parses JSON lines into a `Map`, and sorts an array for each index. It checks nothing. */
export function openLines({ part }: RestartOrder): Result {
  const begin = performance.now();
  const rows = new Map<string, Row>();
  readLines('rows', (row) => rows.set(row.id, row));
  if (part === 'killed') readLines('updates', (row) => rows.set(row.id, row));
  const byId = [...rows.values()].sort((a, b) => compare(a.id, b.id));
  const indexes = [byId, ...ORDERS.map((order) => byId.toSorted(order))];
  const ms = performance.now() - begin;
  return { ms, answer: [...indexes.map(([first]) => first?.id), checksumOfTasks(byId)] };
}
