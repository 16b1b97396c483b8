import { EXIT, Failure } from '../failure.js';
import type { Terminal } from '../output/terminal.js';
import { optionsAdvice } from './advice.js';
import type { Counts, Refusal } from './import-plan.js';

/** The other refused lines are only counted, unless the output is for a program. */
const REFUSALS_SHOWN = 20;

/** What an import did, or would do. */
export interface ImportReport {
  readonly table: string;
  /** The number of rows in the file. */
  readonly rows: number;
  /** Undefined if nothing was written, because rows were refused. */
  readonly counts: Counts | undefined;
  readonly refusals: readonly Refusal[];
  /** The options that the refused rows need. */
  readonly needs: ReadonlySet<string>;
  /** The lines above the header that were skipped. */
  readonly titleLines: readonly number[];
  readonly dryRun: boolean;
}

/** Prints a report. Fails if rows were refused. */
export async function printReport(terminal: Terminal, report: ImportReport, isJson: boolean): Promise<void> {
  const { table, rows, counts, titleLines, dryRun } = report;
  const refusals = report.refusals.toSorted((a, b) => a.line - b.line);
  const refused = refusals.length;
  const hasTitle = titleLines.length > 0;
  const title = hasTitle ? [`skipped as a title: line ${titleLines.join(', line ')}`] : [];
  const lines = isJson
    ? [...refusals, { table, rows, ...counts, refused, ...(hasTitle && { titleLines }), dryRun }].map((one) =>
        JSON.stringify(one),
      )
    : [...title, ...refusalLines(refusals), ...(counts === undefined ? [] : [summaryOf(table, counts, dryRun)])];
  await terminal.write(`${lines.join('\n')}\n`);
  if (refused === 0) return;
  const end = counts === undefined ? ', so nothing was imported: correct them, or add --skip-refused' : '';
  const message = `${refused} of ${rows} rows ${dryRun ? 'would be' : 'were'} refused${end}`;
  throw new Failure(EXIT.refused, message + optionsAdvice(report.needs));
}

function summaryOf(table: string, { inserted, replaced, skipped, unchanged }: Counts, dryRun: boolean): string {
  const parts = [
    `${inserted} new`,
    ...(replaced > 0 ? [`${replaced} replaced`] : []),
    ...(skipped > 0 ? [`${skipped} skipped`] : []),
    ...(unchanged > 0 ? [`${unchanged} already there`] : []),
  ];
  return `${table}: ${parts.join(', ')}${dryRun ? ' (dry run: nothing was written)' : ''}`;
}

function refusalLines(refusals: readonly Refusal[]): readonly string[] {
  const lines = refusals.slice(0, REFUSALS_SHOWN).map(({ line, reason }) => `line ${line}: ${reason}`);
  const more = refusals.length - lines.length;
  return more > 0 ? [...lines, `and ${more} more; --json prints all`] : lines;
}
