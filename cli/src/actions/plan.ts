import type { ProjectionCheck, ReleaseChange, ReleasePlan } from 'memoir';

import { loadDefinitions, type Program } from '../data/definitions.js';
import { locate, locateStores, type DataOptions } from '../data/locate.js';
import { planProgram, type PlanOptions } from '../data/plan-program.js';
import type { StoredLog } from '../data/stored-log.js';
import { EXIT, Failure, ManyStores, type ExitCode } from '../failure.js';
import { warnOfSkipped } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import { printable, type Terminal } from '../output/terminal.js';
import { findingText } from '../stores/findings.js';
import { planSet, type SetPlan } from '../stores/set-plan.js';
import type { StoreSet } from '../stores/store-set.js';
import { NO_OVERLAP_VARIABLE } from '../supervisor/release-plan.js';

interface Options extends DataOptions, PlanOptions {
  readonly definitions: string;
  readonly requireSafe?: boolean;
  readonly requireEqualProjections?: boolean;
  readonly json?: boolean;
}

export async function runPlan(terminal: Terminal, data: string, options: Options): Promise<void> {
  const { definitions, requireSafe = false, requireEqualProjections = false, json = false } = options;
  const stored = await locate(data, options).catch((error: unknown) => {
    if (error instanceof ManyStores) return locateStores(data, options);
    throw error;
  });
  const program = await loadDefinitions(definitions);
  const planned = await ('logs' in stored
    ? planAll(terminal, stored, program, options)
    : planOne(terminal, stored, program, options));
  const { plan, text, exitCode = EXIT.unreadable } = planned;
  await terminal.write(json ? `${JSON.stringify(plan)}\n` : text);
  warnOfSkipped(terminal, plan.skipped);
  if (plan.problems.length > 0) throw new Failure(exitCode, `this release cannot read all data of ${stored.label}`);
  if (requireSafe) checkVerdicts(plan);
  if (requireSafe || requireEqualProjections) checkProjections(plan, requireSafe);
}

function checkVerdicts({ goingBack, overlapping }: Planned['plan']): void {
  const canOverlap = process.env[NO_OVERLAP_VARIABLE] === undefined;
  if (goingBack !== 'safe' || (canOverlap && overlapping !== 'safe'))
    throw new Failure(EXIT.unsafe, `going back is ${goingBack}, and overlapping is ${overlapping}`);
}

/** @param isStrict true to fail also if no row is proven wrong */
function checkProjections({ projections = [] }: Planned['plan'], isStrict: boolean): void {
  const different = projections.filter((one) => one.result === 'different' && (isStrict || !one.isInconclusive));
  if (different.length === 0) return;
  const names = [...new Set(different.map(({ name }) => name))].join(', ');
  const advice = 'Raise their `version`. To roll back to a release whose folds differ, deploy it with --skip-plan';
  throw new Failure(EXIT.unsafe, `the folds of ${names} do not give the stored rows. ${advice}`);
}

interface Planned {
  readonly plan: ReleasePlan | SetPlan;
  readonly text: string;
  /** The exit code for the plan's problems, if the release is not their cause. */
  readonly exitCode?: ExitCode | undefined;
}

async function planOne(terminal: Terminal, stored: StoredLog, program: Program, options: Options): Promise<Planned> {
  const { bytes } = new ReadProgress(terminal, `reading ${stored.label}`, (await stored.inspect()).bytes);
  const plan = await planProgram(program, await stored.toRead(program.library, bytes), options);
  return { plan, text: planText(plan) };
}

async function planAll(terminal: Terminal, stores: StoreSet, program: Program, options: Options): Promise<Planned> {
  const { plan, exitCode } = await planSet(terminal, stores, program, options);
  const text = planText({
    ...plan,
    problems: plan.problems.map(findingText),
    warnings: plan.warnings.map(findingText),
  });
  return { plan, text: `${text}stores       ${plan.tried.stores}\n`, exitCode };
}

function planText(plan: ReleasePlan): string {
  const { problems, warnings, changes, goingBack, overlapping, tried, projections = [] } = plan;
  const lines = [
    changes.length === 0 ? 'This release changes no stored data.' : 'This release',
    ...changes.flatMap(changeLines),
    '',
    ...warnings.map((warning) => `warning      ${warning}`),
    ...problems.map((problem) => `problem      ${problem}`),
    ...projections.flatMap(checkLines),
    `tried        rows: ${tried.rows}, batches: ${tried.batches}, events: ${tried.events}`,
    'not compared the checks in schemas and the functions of indexes, which new rows can violate',
    ...(problems.length > 0 ? [] : [`going back   ${goingBack}`, `overlapping  ${overlapping}`]),
  ];
  return `${lines.map(printable).join('\n')}\n`;
}

function checkLines({ name, result, details }: ProjectionCheck): readonly string[] {
  if (result === 'skipped') return details.map((detail) => `skipped      ${detail}`);
  if (result === 'equal') return [`equal        the projection ${name}`];
  const advice = 'a fold may have changed';
  return [`different    the projection ${name}: ${advice}`, ...details.map((detail) => `               ${detail}`)];
}

function changeLines({ description, overlapping, note }: ReleaseChange): readonly string[] {
  if (note === undefined) return [`  ${description}`];
  return [`  ${description}`, `      ${overlapping === 'safe' ? '' : `${overlapping}: `}${note}`];
}
