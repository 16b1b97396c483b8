import type { OnlineBuild } from '../building/online-build.js';
import { batchOfChanges } from '../building/standalone-projection.js';
import type { ProjectionParts } from '../projections-feature.js';
import { splitAdjustment, type Adjustment, type Upstream } from './upstream.js';

/**
 * Folds a build up to the head of the log, and compares its upstream rows with the stored ones. If they differ, the
 * build folds the difference, and reads the logged rows from then on.
 *
 * @param keepsCopies true if the build's copies of its sources stay in use, and must equal the stored rows
 * @throws (rejects) `LoggedRowsNeeded`, and the errors of the build
 */
export async function alignWithStore(
  parts: ProjectionParts,
  build: OnlineBuild,
  upstream: Upstream,
  keepsCopies: boolean,
): Promise<void> {
  const { state } = build;
  const { folded, copied } = splitAdjustment(await compareAtHead(parts, build, upstream), state.group);
  if (folded.length === 0 && !keepsCopies) return;
  const last = { offset: build.head, at: build.at };
  state.upstream = undefined;
  state.buildSkip(batchOfChanges(copied, last));
  if (folded.length > 0) parts.transactions.forbidDuring(() => state.buildFold(batchOfChanges(folded, last)));
}

async function compareAtHead({ views }: ProjectionParts, build: OnlineBuild, upstream: Upstream): Promise<Adjustment> {
  await build.catchUp();
  build.finish();
  const view = views.open(`the projection ${build.state.definition.name}`);
  try {
    return await upstream.compare(view.state);
  } finally {
    view.close();
    build.check();
  }
}
