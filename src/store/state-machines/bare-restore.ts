// What a machine of `createFsm` does with a snapshot before it replaces the state. Unless both are from before the
// switch of the rules, the snapshot must descend from the program's `lineage`, and the machine must lose none of its
// data. A backup first gets its new lineage, and a record of the old one.

import { NO_EVENTS } from '../../log/format/batch-coder.js';
import { withoutDefinitions } from '../../log/system-catalog/definitions.js';
import { recoveredLineages, recoverySequences } from '../../log/system-catalog/recoveries.js';
import { rulesVersionIn } from '../../log/system-catalog/rules.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import { erasedEnds } from '../../log/upgrade/erased-lineages.js';
import { MemoirError, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../platform/scheduling/time-slices.js';
import type { EncodingParts } from '../../snapshots/encoding/encoding-feature.js';
import { checkStoredTimes } from '../../constraints/expiry/check-stored-times.js';
import type { LoadedState } from '../../snapshots/snapshot-loader.js';
import type { VerifiedSnapshotFile } from '../../snapshots/verified-snapshot.js';
import { refuseLostData, warnOfDroppedData } from './dropped-data.js';
import { DROP_UNDEFINED, type MachineSettings } from './machine-settings.js';

/** The key of a hidden option of `restore`: the new lineage of a backup. */
export const AS_BACKUP = Symbol('memoir.asBackup');

type Parts = EncodingParts & { readonly settings: { readonly machine: MachineSettings | undefined } };

/** @throws (rejects) `LineageChanged`, `SchemaIncompatible`; for a backup, also `OptionInvalid` and `FormatUnknown` */
export async function prepareBareRestore(
  parts: Parts,
  loaded: LoadedState,
  snapshot: VerifiedSnapshotFile,
  options: object,
): Promise<void> {
  const { settings, metadata } = parts;
  const next = (options as { readonly [AS_BACKUP]?: string })[AS_BACKUP];
  if (next !== undefined) beginLog(parts, loaded, snapshot.lineage, next);
  // `settings.rules` are already those of the snapshot, and `metadata` is still that of the machine.
  const isChecked =
    next !== undefined || loaded.head === 0 || settings.rules.version + rulesVersionIn(metadata.settings) > 0;
  if (isChecked) {
    checkDescent(next ?? snapshot.lineage, loaded.sequences, settings.machine!.bare!.lineage);
    const search = snapshot.readWith((file) => refuseLostData(settings, file));
    for await (const _ of inSlices(search, SLICE_MS, platform));
    checkStoredTimes(loaded.engine, settings.rules, loaded.at);
  } else if (settings.drop === DROP_UNDEFINED) warnOfDroppedData(settings, snapshot.schema, loaded.sequences);
}

function checkDescent(lineage: string, sequences: Sequences, own: string | undefined): void {
  if (own === undefined || historyOf(lineage, sequences).includes(own)) return;
  const message =
    `the snapshot has the lineage ${show(lineage)}, which does not descend from this machine's ${show(own)}. If it ` +
    `is the right one, pass lineage: ${show(lineage)} to createFsm. To start a cluster from it, use restoreBackup`;
  throw new MemoirError('LineageChanged', message, { lineage: own, requested: lineage });
}

/** Turns a backup into the state before the first entry of a new log. Its offset and its time stay. */
function beginLog({ log, metadata }: Parts, loaded: LoadedState, earlier: string, next: string): void {
  const { head: offset, at, sequences } = loaded;
  if (!Number.isSafeInteger(loaded.newestWithId?.meta['index']))
    throw new MemoirError('FormatUnknown', 'the backup has no entry of a state machine: take it with fsm.snapshot()');
  const used = [...historyOf(earlier, sequences), ...(log.head > 0 ? historyOf(log.lineage, metadata.settings) : [])];
  if (used.includes(next))
    throw new MemoirError('OptionInvalid', `the lineage ${show(next)} was used before: give restoreBackup a new one`);
  // The new cluster records its own definitions.
  loaded.sequences = new Map([...withoutDefinitions(sequences), ...Object.entries(recoverySequences(earlier, offset))]);
  // The id of a batch is its index, so a remembered one would make the store ignore an entry of the new log.
  const id = { id: '0', offset, at };
  loaded.ids.splice(0, Infinity, id);
  loaded.newestBatch({ ...id, meta: { index: 0, term: 0 }, changes: [], events: NO_EVENTS });
}

/** A lineage, and all those that its state records as its predecessors. */
function historyOf(lineage: string, sequences: Sequences): readonly string[] {
  return [lineage, ...recoveredLineages(sequences), ...erasedEnds(sequences).map((end) => end.lineage)];
}
