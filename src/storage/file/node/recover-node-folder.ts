import type { FileLogSettings } from '../file-log-settings.js';
import type { FoundFolder } from '../lock/lock-record.js';
import type { RecoveredLog } from '../recovery/crash-recovery.js';
import { recoverFolder, repairFolder, type RecoveredFolder } from '../recovery/recover-folder.js';
import { writeShutdownMarker } from '../recovery/shutdown-marker.js';
import { finishCut } from './cut-segment.js';
import { markForNode } from './node-mark.js';
import { isDamage, newestIntactSnapshot } from './node-snapshots.js';
import { finishStagedHistory } from './staged-history.js';

/**
 * Recovers a node's folder, and repairs damage automatically, since the cluster can resend lost entries. A node's log
 * is always a prefix of the cluster's history, so neither a repair nor a copy changes its lineage.
 */
export async function recoverNodeFolder(settings: FileLogSettings, found: FoundFolder): Promise<RecoveredFolder> {
  const { host, dir, codecs, node } = settings;
  await markForNode(host.disk, dir);
  await finishCut(host.disk, dir);
  await finishStagedHistory(host.disk, dir);
  const recovered = await recoverFolder(host, dir, codecs, found).catch((error: unknown) => {
    if (!isDamage(error)) throw error;
    return repairFolder(host, dir, codecs, found, `is damaged (${error.message})`);
  });
  const { log } = recovered;
  const lineage = (await storedLineage(settings, log)) ?? node?.lineage ?? log.lineage;
  if (lineage === log.lineage) return recovered;
  const isReset = log.segments.length === 0 && log.last.digest.some((byte) => byte !== 0);
  await writeShutdownMarker(host.disk, dir, { ...log.last, lineage, isReset });
  return { ...recovered, log: { ...log, lineage, hasShutdownMarker: true } };
}

/** The lineage of the newest state; undefined for an empty folder. */
async function storedLineage(settings: FileLogSettings, { segments, last }: RecoveredLog): Promise<string | undefined> {
  return (await newestIntactSnapshot(settings, last.offset))?.lineage ?? segments.at(-1)?.header.lineage;
}
