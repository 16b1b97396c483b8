import { Mismatch } from '../harness/match.js';
import { patience } from '../harness/outcome.js';
import type { Life } from './life.js';
import type { Failure, RunLife } from './run.js';

const SHRINK_MS = 60_000;

const PLAINEST = { log: 'folder', usesJson: false, streamsAsState: false, keepsLittle: false, mirror: 'none' };

export const subjectOf = ({ error }: Failure): string =>
  error instanceof Mismatch ? error.subject : String(error).replaceAll(/\d+/g, '');

/** Removes steps and options for as long as the life fails in the same way, for up to a minute. */
export async function shrink(failure: Failure, runLife: RunLife): Promise<Failure> {
  const end = performance.now() + SHRINK_MS;
  const usual = patience.ms;
  // A life that hangs would leave time for three attempts.
  patience.ms = Math.min(usual, 1000);
  let best = failure;

  async function failsToo(life: Life): Promise<boolean> {
    const found = performance.now() < end ? await runLife(life) : undefined;
    if (found === undefined || subjectOf(found) !== subjectOf(failure)) return false;
    best = found;
    return true;
  }

  for (const count of [16, 4, 1, 1]) {
    for (let from = best.life.steps.length - count; from >= 0; from -= count)
      await failsToo({ ...best.life, steps: best.life.steps.toSpliced(from, count) });
    for (const [name, value] of Object.entries(PLAINEST)) {
      const { setup } = best.life;
      if (setup[name as keyof typeof setup] !== value)
        await failsToo({ ...best.life, setup: { ...setup, [name]: value } });
    }
  }
  patience.ms = usual;
  return best;
}
