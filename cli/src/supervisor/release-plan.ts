import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';

import { EXIT, Failure, type ExitCode } from '../failure.js';
import { nodeFlags, type Report } from './release-process.js';

/** Tells `memoir plan` that the two releases will never write at the same time. */
export const NO_OVERLAP_VARIABLE = 'MEMOIR_PLAN_NO_OVERLAP';

export interface PlanRequest {
  /** The absolute path of the release's schema.ts. */
  readonly definitions: string;
  readonly requireSafe: boolean;
  readonly requireEqualProjections: boolean;
}

/**
 * Runs `memoir plan` with the release's own version of memoir. Rejects unless the plan passes.
 *
 * The supervisor starts the plan, rather than `memoir deploy`, because the supervisor has the server's environment
 * variables and memory flags.
 */
export async function checkPlan(
  release: string,
  { definitions, requireSafe, requireEqualProjections }: PlanRequest,
  { dataDir, report, signal }: { readonly dataDir: string; readonly report: Report; readonly signal: AbortSignal },
): Promise<void> {
  const manifest = createRequire(definitions).resolve('memoir/package.json');
  const { bin } = JSON.parse(readFileSync(manifest, 'utf8')) as { bin: { memoir: string } };
  const command = [join(dirname(manifest), bin.memoir), 'plan', dataDir, '--definitions', definitions];
  const flags = ['--check-projections'];
  if (requireSafe) flags.push('--require-safe');
  if (requireEqualProjections) flags.push('--require-equal-projections');
  report(`Checking the schema against ${dataDir}`);
  const plan = spawn(process.execPath, [...nodeFlags(release), ...command, ...flags], {
    cwd: release,
    env: { ...process.env, DATA_DIR: dataDir, [NO_OVERLAP_VARIABLE]: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
    signal,
    killSignal: 'SIGKILL',
  });
  for (const stream of [plan.stdout, plan.stderr]) createInterface(stream).on('line', report);
  await once(plan, 'close').catch((error: unknown) => {
    throw signal.aborted ? new Failure(EXIT.failed, 'The plan was cancelled, so nothing was deployed.') : error;
  });
  if (plan.exitCode === 0) return;
  const result =
    plan.signalCode === null ? 'has failed' : `was ended by ${plan.signalCode}, perhaps for lack of memory`;
  throw new Failure((plan.exitCode ?? EXIT.failed) as ExitCode, `The plan ${result}, so nothing was deployed.`);
}
