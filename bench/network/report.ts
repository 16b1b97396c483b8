import { Figures, shownOrigin } from '../harness/figures.js';
import type { Order, RunResults } from '../harness/launch.js';
import { count, digits, table } from '../harness/markdown.js';
import { median } from '../peers/statistics.js';

type Lines = readonly (readonly string[])[];

/** Returns the tables of this benchmark as Markdown. */
export function report(results: RunResults): string {
  const figures = new Figures(results.samples);
  const sqlite = results.versions['better-sqlite3'];
  const origin = shownOrigin(results) + (sqlite === undefined ? '' : `, better-sqlite3 ${sqlite}`);
  const tables = [
    [['transfers a second', 'memoir', 'better-sqlite3', 'ratio', "memoir's CPU for each, µs"], transferLines(figures)],
    [['synced queries', 'time', "the server's CPU", "the client's CPU"], syncLines(figures)],
  ] as const;
  return [
    ...tables.filter(([, lines]) => lines.length > 0).map(([head, lines]) => table(head, lines)),
    `Medians, in ${String(results.samples[0]!.order['mode'])} mode. Measured on ${origin}.`,
  ].join('\n\n');
}

function transferLines(figures: Figures): Lines {
  const [memoir, sqlite] = ['memoir', 'sqlite'].map((peer) => figures.find('transfers', { peer }));
  const of = (order: Order | undefined, name: string) => (order && figures.median(order, name)) ?? NaN;
  const line = (title: string, name: string, peerName = name) => {
    const [own, other] = [of(memoir, name), of(sqlite, peerName)];
    return [title, ...[own, other, own / other, of(memoir, `${name}.cpu`)].map(digits)];
  };
  if ((memoir ?? sqlite) === undefined) return [];
  return [
    line('one a request', 'one'),
    line('40 a request', 'many'),
    ...(sqlite ? [line('40 a request, which SQLite commits together', 'many', 'together')] : []),
  ];
}

function syncLines(figures: Figures): Lines {
  const line = (title: string, order: Order, name: string, unit = 'ms') => {
    const series = ['', '.cpu', '.client'].map((suffix) => figures.series(order, name + suffix));
    return [title, ...series.map((values) => (values.length === 0 ? '' : `${digits(median(values))} ${unit}`))];
  };
  const number = (order: Order, name: string) => count(Number(order[name]));
  const twice = (title: string, order: Order, name: string) => [
    line(`${title}, in new processes`, order, `${name}.cold`),
    line('the same, repeated', order, `${name}.warm`),
  ];
  return [
    ...figures
      .orders('broadcast')
      .map((order) => line(`a change reaches ${number(order, 'clients')} clients with the same query`, order, 'reach')),
    ...figures
      .orders('users')
      .map((order) => line(`a write that concerns one of ${number(order, 'clients')} users`, order, 'write', 'µs')),
    ...figures
      .orders('client')
      .flatMap((order) => [
        ...twice(`a client shows ${number(order, 'rows')} rows`, order, 'load'),
        ...twice(`it catches up with ${number(order, 'batches')} batches`, order, 'resume'),
      ]),
  ];
}
