import type { ConsumerStats } from 'memoir';
import type { ConsumerChange, ConsumerChangeReport } from 'memoir/control';

import { printable, type Terminal } from './terminal.js';
import { printTable } from './text-table.js';

const UNIT_MS = { d: 86_400_000, h: 3_600_000, min: 60_000 };

export async function printConsumers(terminal: Terminal, all: readonly ConsumerStats[], json: boolean): Promise<void> {
  if (json) return terminal.write(all.map((one) => `${JSON.stringify(one)}\n`).join(''));
  if (all.length === 0) return terminal.write('there are no named consumers\n');
  const rows = all.map(({ name, status, offset, lag, ageMs }) => [name, status, `${offset}`, `${lag}`, ageText(ageMs)]);
  await printTable(terminal, ['name', 'status', 'offset', 'lag', 'age'], rows);
}

function ageText(ms: number): string {
  const [unit, length] = Object.entries(UNIT_MS).find(([, one]) => ms >= 2 * one) ?? ['s', 1000];
  return `${Math.floor(ms / length)} ${unit}`;
}

export function changeText(change: ConsumerChange, report: ConsumerChangeReport): string {
  const { before, skipped, repeated, reloaded } = report;
  const was = `offset ${before.offset}${before.status === 'invalid' ? ' of a history that was replaced' : ''}`;
  const what =
    change.action === 'seek'
      ? `moves from ${was} to ${change.after}`
      : { reload: `stays at ${was}`, remove: `is removed at ${was}` }[change.action];
  const lines = [
    `${change.name} ${what}`,
    `skips ${skipped === undefined ? 'nothing' : batchesText(skipped)}`,
    ...(skipped !== undefined && before.status === 'invalid' ? ['it may have had them in the replaced history'] : []),
    ...(change.action === 'remove' ? ['if it subscribes again, it begins at its `from`, or at the present'] : []),
    ...(repeated === undefined ? [] : [`repeats ${batchesText(repeated)}`]),
    ...(reloaded.length === 0 ? [] : [`reloads ${reloaded.join(', ')}`]),
    ...(change.dryRun === true ? ['this was a dry run: nothing has changed'] : []),
  ];
  return lines.map(printable).join('\n');
}

function batchesText({ from, to }: { readonly from: number; readonly to: number }): string {
  return from === to ? `batch ${from}` : `${to - from + 1} batches, ${from} to ${to}`;
}
