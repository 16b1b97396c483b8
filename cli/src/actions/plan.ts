import type { ReleaseChange, ReleasePlan } from 'memoir';

import { isBefore04, loadDefinitions } from '../data/definitions.js';
import { locate, type DataOptions } from '../data/locate.js';
import type { StoredLog } from '../data/stored-log.js';
import { EXIT, Failure } from '../failure.js';
import { ReadProgress } from '../output/read-progress.js';
import { printable, type Terminal } from '../output/terminal.js';

interface Options extends DataOptions {
  readonly definitions: string;
  readonly requireSafe?: boolean;
  readonly json?: boolean;
}

export async function runPlan(
  terminal: Terminal,
  data: string,
  { definitions, requireSafe = false, json = false, ...options }: Options,
): Promise<void> {
  const stored: StoredLog = await locate(data, options);
  const summary = await stored.inspect();
  const { library, toPlan } = await loadDefinitions(definitions);
  if (isBefore04(library))
    throw new Failure(EXIT.usage, `${definitions} uses an older version of memoir, which cannot plan: update it`);
  const { bytes } = new ReadProgress(terminal, `reading ${stored.label}`, summary.bytes);
  const log = await stored.toRead(library, bytes);
  const plan = await library.memoir.planRelease({ ...toPlan, log, mode: 'production' });
  await terminal.write(json ? `${JSON.stringify(plan)}\n` : planText(plan));
  if (plan.problems.length > 0)
    throw new Failure(EXIT.unreadable, `this release cannot read all data of ${stored.label}`);
  if (requireSafe && (plan.goingBack !== 'safe' || plan.overlapping !== 'safe'))
    throw new Failure(EXIT.unsafe, `going back is ${plan.goingBack}, and overlapping is ${plan.overlapping}`);
}

function planText({ problems, warnings, changes, goingBack, overlapping, tried }: ReleasePlan): string {
  const lines = [
    changes.length === 0 ? 'This release changes no stored data.' : 'This release',
    ...changes.flatMap(changeLines),
    '',
    ...warnings.map((warning) => `warning      ${warning}`),
    ...problems.map((problem) => `problem      ${problem}`),
    `tried        rows: ${tried.rows}, batches: ${tried.batches}, events: ${tried.events}`,
    'not compared the checks in schemas and the functions of indexes, which new rows can violate',
    ...(problems.length > 0 ? [] : [`going back   ${goingBack}`, `overlapping  ${overlapping}`]),
  ];
  return `${lines.map(printable).join('\n')}\n`;
}

function changeLines({ description, overlapping, note }: ReleaseChange): readonly string[] {
  if (note === undefined) return [`  ${description}`];
  return [`  ${description}`, `      ${overlapping === 'safe' ? '' : `${overlapping}: `}${note}`];
}
