import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, table } from '../harness/markdown.js';

const SECONDS = 1000;

/** Returns the table of this benchmark as Markdown. */
export function report(figures: Figures): string {
  const orders = figures.orders('snapshot');
  const inserts = figures.orders('inserts');
  const insert = ({ rows }: Order): number | undefined => {
    const order = inserts.find((one) => one.rows === rows);
    return order === undefined ? undefined : figures.median(order, 'insert');
  };
  const of = (name: string, scale = 1) => orders.map((order) => digits(figures.median(order, name)! / scale));
  const times = orders.map((order) => {
    const [one, verify, load] = [insert(order), figures.median(order, 'verify'), figures.median(order, 'load')];
    return one === undefined ? '' : `${digits(one / (verify! + load!))}×`;
  });
  const rows = [
    ['capture, ms', ...of('capture')],
    ['encode during writes, s', ...of('encode', SECONDS)],
    ['writes during the encoding', ...of('writes')],
    ['bytes per row', ...of('bytes')],
    ['slice, median, ms', ...of('median')],
    ['slice, p99, ms', ...of('p99')],
    ['longest slice, ms', ...of('longest')],
    ['longest garbage collection, ms', ...of('collector')],
    ['longest wait for a processor, ms', ...of('processor')],
    ['read and verify, s', ...of('verify', SECONDS)],
    ['load, s', ...of('load', SECONDS)],
    ['speedup of both over inserting one by one', ...times],
  ];
  const head = ['', ...orders.map(({ rows: size, codec }) => `${count(size)} rows, ${String(codec)}`)];
  return `${table(head, rows)}\n\nSlices exclude garbage collection and waits for a processor.`;
}
