import {
  isSameRelease,
  releaseFromJson,
  releaseToJson,
  type DescribedRelease,
  type ListedRelease,
} from '../features/release-order/listed-release.js';
import { ReleaseOrder } from '../features/release-order/release-order.js';
import type { ReleaseRecords } from './catalog.js';
import type { CheckedOptions } from './stores-settings.js';

/** The releases in a catalog, oldest first. @throws (rejects) `Damaged` */
export async function loadReleases(records: Pick<ReleaseRecords, 'load'>): Promise<readonly ListedRelease[]> {
  const texts = [...(await records.load())].sort(([a], [b]) => a - b);
  return texts.map(([number, text]) => releaseFromJson(number, text));
}

/** Adds the release of this process to the catalog, unless it is there, or the process is a script or only reads. */
export async function joinReleases(records: ReleaseRecords, settings: CheckedOptions): Promise<ReleaseOrder> {
  const { release, wake, readOnly } = settings;
  for (;;) {
    const listed = await loadReleases(records);
    // Where no process wakes stores, those that do not are the program, and no scripts.
    const isScript = !wake && listed.some(({ wakes }) => wakes);
    const isListed = listed.some((one) => one.wakes === wake && isSameRelease(one, release));
    if (readOnly || isScript || isListed) return new ReleaseOrder(listed, release);
    await records.add((listed.at(-1)?.number ?? 0) + 1, releaseToJson(release, wake));
  }
}

/** True if the newest release has a handler of an effect that the running one lacks. */
export function lacksNewestEffects({ listed, own }: ReleaseOrder): boolean {
  const handlersOf = (release: DescribedRelease | undefined) => release?.handlers?.map(String) ?? [];
  const present = new Set(handlersOf(own));
  return handlersOf(listed.at(-1)).some((handler) => !present.has(handler));
}
