import type { AnyBatch, AnyChange } from '../../log/batch.js';
import { MemoirError, show, type ErrorFields } from '../../platform/errors.js';
import { foldError } from '../building/fold-retry.js';
import { howItDiffers, isClose } from '../row-differences.js';
import type { PipelineBuild } from '../definition/pipeline-contract.js';

/** Compares the builds after every batch, because a later write can hide a difference. @throws `Defect` */
export function compareRuns(
  projection: string,
  continuous: PipelineBuild,
  resuming: PipelineBuild,
  batches: Iterable<AnyBatch>,
): void {
  for (const batch of batches) {
    const { offset } = batch;
    const written: (readonly AnyChange[])[] = [];
    const fold = (build: PipelineBuild): void => {
      build.fold(batch, (changes) => void written.push(changes));
      build.engine.trim(build.engine.version, Infinity);
    };
    const failure = foldError(() => fold(continuous));
    resuming.unsubscribe();
    const cause = foldError(() => fold(resuming));
    if (failure !== undefined && cause !== undefined) throw failure;
    if (failure !== undefined)
      throw hiddenState(`it avoids an error (${failure.message})`, { projection, offset, cause: failure });
    if (cause !== undefined) throw hiddenState(`it fails (${cause.message})`, { projection, offset, cause });
    for (const { table, key: given } of written.flat()) {
      const key = continuous.engine.tables.get(table)!.toPrimaryKey(given);
      const expected = continuous.engine.tables.get(table)!.rowByKey(key);
      const found = resuming.engine.tables.get(table)!.rowByKey(key);
      if (isClose(found, expected)) continue;
      throw hiddenState(`${table} ${show(given)} ${howItDiffers(found, expected)}`, { projection, offset, table, key });
    }
  }
}

function hiddenState(difference: string, fields: ErrorFields & { projection: string; offset: number }): MemoirError {
  return new MemoirError(
    'Defect',
    `the pipeline ${fields.projection} keeps state outside its tables: if it resumes before batch ${fields.offset}, ` +
      `${difference}. Operators such as scan and pairwise start again with each subscription, and \`projections\` ` +
      'subscribes for each batch. Use scanBy, or seed its operators from `saved`',
    { reason: 'HiddenState', ...fields },
  );
}
