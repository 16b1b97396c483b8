import type { Events, RecordedOutcome, Tables } from 'memoir';
import type {
  MergedCommand,
  MergedReason,
  OriginalAndReplayed,
  ReplayDifference,
  ReplayOverwrite,
  ReplayReport,
} from 'memoir/replay';

import { changeText, type AnyChange } from './changes.js';
import { printable, type Terminal } from './terminal.js';
import { shownText } from './text-table.js';

const REASONS: Readonly<Record<MergedReason, string>> = {
  builtIn: 'it is an undo or a redo',
  erased: 'an erasure has changed its record',
  excluded: 'it was excluded',
  history: 'it reads events that are no longer retained',
  input: 'the new schema refuses its recorded input: give the command a new version, and an upcast',
  omitted: 'a part of its input was left out',
  removed: 'the release does not have this command',
  timer: 'a timer has run it',
  unread: 'the server refused its input, or the removal of a hidden field',
  unrecorded: 'it was not recorded',
  unstorable: 'its input could not be stored',
  user: 'it reads a field of the user that was not recorded',
  version: 'the release cannot read the version of its input',
};

/** The most changes, and the most conflicts, that are printed of one batch. */
const PER_BATCH_MAX = 10;

/** The report of a replay, for people. */
export function replayText(terminal: Terminal, report: ReplayReport<Tables, Events>): string {
  const { from, to, counts, commands, differences, merged, rows, warnings, skipped = [], overwrites = [] } = report;
  const lines = [
    ...section(
      'Differences',
      differences.map((one) => differenceLines(terminal, one)),
      counts.different + counts.differentBatches,
    ),
    ...section('Merged instead of replayed', merged.map(mergedLines), counts.merged),
    ...section(
      'From the original state to the replayed one',
      rows.map((change) => [changeText(terminal, change as AnyChange)]),
      counts.rows,
    ),
    ...section(
      'Corrections that a later command overwrote (exclude its batch, and replay until none is listed)',
      overwrites.map((one) => overwriteLines(terminal, one)),
      counts.overwrites ?? 0,
    ),
    ...section(
      'Warnings for a merge',
      warnings.map(({ message }) => [message]),
      warnings.length,
    ),
    ...section(
      'Not tested',
      skipped.map(({ message }) => [message]),
      skipped.length,
    ),
    `batches   ${from > to ? 'none' : `${from} to ${to}`}`,
    `commands  ${countsText(counts)}`,
    ...Object.entries(commands).map(([name, own]) => `  ${name}: ${countsText(own)}`),
    `verdict   ${report.verdict}`,
  ];
  return `${lines.map(printable).join('\n')}\n`;
}

export function countsText({ replayed, different, merged }: ReplayReport<Tables>['commands'][string]): string {
  return `${replayed} replayed, ${different} different, ${merged} merged`;
}

function section(title: string, items: readonly (readonly string[])[], total: number): readonly string[] {
  return total === 0 ? [] : [title, ...indented(items, total), ''];
}

function indented(items: readonly (readonly string[])[], total = items.length): readonly string[] {
  const rest = total > items.length ? [`and ${total - items.length} more`] : [];
  return [...items.flat(), ...rest].map((line) => `  ${line}`);
}

function differenceLines(terminal: Terminal, difference: ReplayDifference<Tables, Events>): readonly string[] {
  const { offset, at, meta, command, outcome, changes, events, conflicts } = difference;
  const show = (value: unknown): string => shownText(terminal, value);
  const outcomeText = (one: RecordedOutcome): string => {
    if (one.status === 'accepted') return one.value === undefined ? 'accepted' : `accepted with ${show(one.value)}`;
    const data = one.data === undefined ? '' : ` ${show(one.data)}`;
    return `rejected with ${one.code}${data}${one.message === undefined ? '' : `: ${one.message}`}`;
  };
  const eventsText = (list: NonNullable<typeof events>['original']): string =>
    list.map(({ type, data, stream }) => `${type} ${show(data)}${stream ? ` in ${stream}` : ''}`).join(', ');
  const changeLines = changes
    .slice(0, PER_BATCH_MAX)
    .map((pair) => bothSides(pair, (change) => (change ? changeText(terminal, change as AnyChange) : 'no change')));
  const conflictLines = conflicts
    .slice(0, PER_BATCH_MAX)
    .map(({ table, key, kind, fields }) => [`conflict  ${kind} ${table} ${show(key)} ${fields.join(', ')}`]);
  const user = command?.user === undefined ? '' : ` by ${command.user.id}`;
  const what = command === undefined ? `merged batch ${show(meta)}` : `${command.name} ${show(command.input)}${user}`;
  return [
    `${offset}  ${new Date(at).toISOString()}  ${what}`,
    ...indented([bothSides(outcome, outcomeText)]),
    ...indented(changeLines, changes.length),
    ...indented([bothSides(events, (list) => eventsText(list) || 'no events')]),
    ...indented(conflictLines, conflicts.length),
  ];
}

function bothSides<A>(pair: OriginalAndReplayed<A> | undefined, text: (side: A) => string): readonly string[] {
  return pair === undefined ? [] : [`was  ${text(pair.original)}`, `now  ${text(pair.replayed)}`];
}

function overwriteLines(terminal: Terminal, overwrite: ReplayOverwrite): readonly string[] {
  const { offset, command, table, key, field, corrected, written } = overwrite;
  const rows = { before: { [field]: corrected }, after: { [field]: written } };
  return [`${offset}  ${command}: ${changeText(terminal, { table, key, kind: 'update', ...rows })}`];
}

function mergedLines({ offset, name, reason, field }: MergedCommand): readonly string[] {
  return [`${offset}  ${name}: ${REASONS[reason]}${field === undefined ? '' : ` (${field})`}`];
}
