import type { StoreWriter } from '../../core/store-writer.js';
import type { Repairer } from '../../features/scrub/repairer.js';
import { ProjectionRebuilder, type RebuildWriter } from '../../projections/projection-rebuilder.js';
import type { FullParts } from '../full-parts.js';

/** Repairs a projection by a rebuild, while the store's asynchronous writes wait. */
export function rebuildingWith(parts: FullParts, writer: RebuildWriter): Repairer {
  return async (definition) => {
    // A tool may run with another time zone or other settings than the program.
    if (parts.settings.isForTool) return 'only the program itself rebuilds them, when it opens the store';
    const rebuilder = new ProjectionRebuilder(parts, writer);
    await parts.rebuilds.held.during(definition.name, () => rebuilder.repairDifference(definition));
    return undefined;
  };
}

/** Records a changed text that the scrub has accepted, so that the next opening does not wait for it again. */
export async function recordCode({ scrub, transactions }: FullParts, writer: Pick<StoreWriter, 'commit'>) {
  if (scrub.code.isOutdated) await writer.commit(() => transactions.append(() => [], { scrubbed: true }));
}
