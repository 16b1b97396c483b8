import type { Pacer } from '../../../platform/scheduling/pacer.js';
import type { Steps } from '../../../platform/async/steps.js';
import { PageWriter } from './pages.js';
import { RUN_SIZES } from './run-sizes.js';
import { finishRun, postingsOf, type Run } from './run.js';

/** The oldest consecutive runs of one level that are due to be merged, as in the tiered compaction of an LSM tree. */
export function runsToMerge(runs: readonly Run[], postingsMax: number): readonly Run[] | undefined {
  for (let end = RUN_SIZES.merged; end <= runs.length; end++) {
    const some = runs.slice(end - RUN_SIZES.merged, end);
    const fits = some.reduce((sum, { postings }) => sum + postings, 0) <= postingsMax;
    if (fits && some.every(({ level }) => level === some[0]!.level)) return some;
  }
  return undefined;
}

/** @param pages all pages of each run @throws `UnreadableRuns` */
export function* mergeRuns(runs: readonly Run[], pages: readonly Uint8Array[], pacer: Pacer): Steps<Run> {
  const schemas = [...new Set(runs.flatMap((run) => run.schemas))];
  const writer = new PageWriter(schemas);
  const inputs = runs.map((run, i) => {
    const postings = postingsOf(run, pages[i]!);
    // Runs overlap if their builders began at different blocks.
    return { postings, next: postings.next().value, after: runs[i - 1]?.to ?? 0 };
  });
  for (;;) {
    let key = Infinity;
    for (const { next } of inputs) key = Math.min(key, next?.key ?? Infinity);
    if (key === Infinity) break;
    for (const input of inputs) {
      for (; input.next?.key === key; input.next = input.postings.next().value) {
        if (input.next.offset > input.after) writer.add(key, input.next);
        if (pacer.isDue()) yield pacer.pause();
      }
    }
  }
  const { first, from, level } = runs[0]!;
  const { last, lastId, to } = runs.at(-1)!;
  return finishRun({ first, last, lastId, from, to, schemas }, level + 1, writer);
}
