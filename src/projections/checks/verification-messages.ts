// The errors and warnings of a verification.

import { MemoirError } from '../../platform/errors.js';
import { hasOutdatedCopies } from '../building/copied-rows.js';
import { KEEP_ROWS } from '../building/obstacles.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { ProjectionParts } from '../projections-feature.js';
import { SHORT_LOG_MAX } from './code-version.js';

/** A verification that takes longer than this is worth the option `codeVersion`, in ms. */
const SLOW_MS = 3000;

/** The definitions for which this process has suggested `codeVersion`. All its tenants have the same ones. */
const suggested = new WeakSet<object>();

/** @param obstacle why the rows cannot be rebuilt, with the way to allow that */
export function changedFoldError(
  { name: projection }: ProjectionDefinition,
  differences: readonly string[],
  obstacle: string,
) {
  const message =
    `the projection ${projection} has other rows than its code gives: ${describeDifferences(differences)}. ` +
    `The rows cannot be rebuilt, because ${obstacle}. ${KEEP_ROWS}. Otherwise, undo the change`;
  return new MemoirError('ProjectionStale', message, { reason: 'FoldChanged', projection });
}

export function describeDifferences(differences: readonly string[]): string {
  const cause = 'A fold has changed, or something that it uses, such as a constant or the time zone';
  return `${differences.join('. ')}. ${cause}`;
}

/** @param doubted the projection of the table, or one that it reads */
export function unverifiedError(table: string, projection: string, doubted: string, problem?: string): MemoirError {
  const refusal = `table ${table} cannot be read until the projection ${doubted} is verified`;
  const message =
    problem === undefined
      ? `${refusal}. Await waitForRebuilds() first, or waitFor(store.head) in a read-only store`
      : `${refusal}: ${problem}`;
  const isRetryable = problem === undefined;
  return new MemoirError('ProjectionStale', message, { reason: 'FoldChanged', table, projection, isRetryable });
}

/** @param obstacle why this process has left the rows as they are; undefined if it has repaired them */
export function reportRepair(
  { engine, settings: { warn } }: ProjectionParts,
  definition: ProjectionDefinition,
  differences: readonly string[],
  obstacle: string | undefined,
): void {
  const { name: projection } = definition;
  const found = `its code gives other rows: ${describeDifferences(differences)}`;
  if (obstacle === undefined) {
    const outcome = `the projection ${projection} is folded again, with those that read it, because ${found}`;
    const advice = `If that recurs with the same code, a fold is not pure. ${KEEP_ROWS}`;
    return warn('ProjectionRepaired', { projection }, () => `${outcome}. ${advice}`);
  }
  const refusal = (cause: string): string =>
    `the projection ${projection} cannot be read, because ${cause}. The rows stay, since ${obstacle}`;
  if (hasOutdatedCopies(definition, engine))
    warn('VersionDiffers', { projection }, () => refusal("its rows have another release's fields"));
  else warn('FoldChanged', { projection }, () => `${refusal(found)}. ${KEEP_ROWS}`);
}

export function reportSkippedBatches(
  { settings }: ProjectionParts,
  { name: projection }: ProjectionDefinition,
  cause: MemoirError,
): void {
  const problem = `the projection ${projection} was verified only with the later part of the log: ${cause.message}`;
  if (cause.code === 'Damaged') {
    const { file, byte } = cause;
    const place = { ...(file !== undefined && { file }), ...(byte !== undefined && { byte }) };
    return settings.onError(new MemoirError('Damaged', problem, { projection, cause, ...place }));
  }
  const advice = 'A changed fold goes unnoticed if only earlier batches show it. Let the folds accept all batches';
  settings.warn('CheckSkipped', { projection, cause }, () => `${problem}. ${advice}. ${KEEP_ROWS}`);
}

/** @param ms the time that a verification has taken */
export function suggestCodeVersion({ settings, log }: ProjectionParts, ms: number): void {
  if (ms < SLOW_MS || settings.codeVersion !== undefined || log.head <= SHORT_LOG_MAX || settings.isForTool) return;
  const { tables } = settings.projections[0]!;
  if (suggested.has(tables)) return;
  suggested.add(tables);
  const message =
    `verifying the projections has taken ${Math.round(ms / 1000)} seconds, because each start folds the log again. ` +
    'If you pass the option `codeVersion`, such as a commit hash, only the first start of a release does that';
  settings.warn('VerificationSlow', { path: 'codeVersion' }, () => message);
}
