import { report as schemasReport } from '../codecs/report.js';
import { prepareGo } from '../fsm/prepare.js';
import { count, digits, shownRounds, table } from '../harness/markdown.js';
import { MODE_TITLES, MODES } from '../harness/mode.js';
import { casesOf } from '../live/cases.js';
import { titleOf } from '../live/report.js';
import { FOLDS, report as projectionsReport } from '../projections/report.js';
import { inTurn, type Group } from './group.js';

const heap = 2048;
const MODE_HEADS = MODES.map((mode) => MODE_TITLES[mode]);

export const schemas: Group = {
  measure: ({ few, times }, round) => inTurn('codecs', [{ part: 'schemas', rows: few, times, heap }], round),
  report: schemasReport,
};

export const live: Group = {
  measure({ smoke }, round) {
    const { alone, others, affected } = casesOf(smoke);
    const orders = [alone, others, affected].flatMap((order) => MODES.map((mode) => ({ ...order, mode })));
    return inTurn('live', orders, round);
  },
  report(figures) {
    const orders = figures.orders('write').filter(({ mode }) => mode === 'production');
    const rows = orders.map((order) => [
      titleOf(order) || 'no live query',
      ...MODES.map((mode) => digits(figures.median({ ...order, mode }, 'ns')! / 1000)),
    ]);
    return [
      `**A write of one row**, in µs; ${count(orders[0]!.rows)} rows, ${shownRounds(figures.rounds(orders[0]!))}:`,
      table(['with', ...MODE_HEADS], rows),
    ].join('\n\n');
  },
};

export const projections: Group = {
  measure({ few: rows }, round) {
    const folds = FOLDS.flatMap((fold) => MODES.map((mode) => ({ part: 'folds', rows, heap, fold, mode })));
    return inTurn('projections', [...folds, { part: 'rebuild', rows, heap, fold: 'none' }], round);
  },
  report: projectionsReport,
};

const SNAPSHOTS = [
  { codec: 'avro', mode: 'production' },
  { codec: 'json', mode: 'production' },
] as const;

export const snapshots: Group = {
  measure({ usual: rows }, round) {
    const orders = SNAPSHOTS.map((options) => ({ part: 'snapshot', rows, heap, ...options }));
    return inTurn('snapshots', orders, round);
  },
  report(figures) {
    const orders = SNAPSHOTS.map((options) => figures.find('snapshot', options)!);
    const medians = (name: string) => orders.map((order) => digits(figures.median(order, name)));
    // The group `memdb` publishes the times themselves.
    const relative = (...names: string[]) => {
      const times = orders.map((order) => names.reduce((sum, name) => sum + figures.median(order, name)!, 0));
      return times.map((ms) => digits(ms / times[0]!));
    };
    const rows = [
      ['bytes per row', ...medians('bytes')],
      ['longest time slice, ms', ...medians('longest')],
      ['relative time to write', ...relative('encode')],
      ['relative time to read, verify and load', ...relative('verify', 'load')],
    ];
    return [
      `**A snapshot of ${count(orders[0]!.rows)} rows**; ${shownRounds(figures.rounds(orders[0]!))}:`,
      table(['', 'Avro', 'JSON'], rows),
    ].join('\n\n');
  },
};

const MACHINES = ['memoir', 'memoir, default mode', 'go-memdb'];

export const fsm: Group = {
  prepare: prepareGo,
  measure({ usual }, round) {
    const orders = MACHINES.map((peer) => ({ part: 'apply', rows: usual / 2, heap, peer, group: 1 }));
    const samples = inTurn('fsm', orders, round);
    const sums = samples.map(({ figures }) => figures['check.sum']);
    if (new Set(sums).size > 1) throw new Error(`the machines have different states: ${sums.join(', ')}`);
    return samples;
  },
  report(figures) {
    const orders = MACHINES.map((peer) => figures.find('apply', { peer })!);
    const rates = (name: string) => orders.map((order) => digits(1e9 / figures.median(order, name)!));
    const rows = [
      ['create a row', ...rates('create')],
      ['read, check and change a row', ...rates('move')],
    ];
    return [
      `**Entries per second**, one by one; ${count(orders[0]!.rows)} rows, ${shownRounds(figures.rounds(orders[0]!))}:`,
      table(['command', ...MODE_HEADS, 'go-memdb'], rows),
    ].join('\n\n');
  },
};
