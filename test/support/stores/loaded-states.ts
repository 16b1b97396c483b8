// Loads the same log by opening it, by a reload, and by a reload after an erasure.
import type { LogPlan, MemoirError } from '../../../src/entries/index.js';
import { rowsOf } from '../../../src/engine/tables/copy-rows.js';
import { compareKeys } from '../../../src/codecs/keys/key.js';
import { unknownValuesOf } from '../../../src/codecs/evolution/unknown-values.js';
import { loadHistory } from '../../../src/snapshots/encoding/log-history.js';
import type { FollowedLog } from '../../../src/log/byte-log.js';
import { commitToMemory, type FullParts } from '../../../src/store/full-parts.js';
import { settingsWith } from '../../../src/store/opening/open-log.js';
import { defaultWindow } from '../../../src/store/recovery/history-window.js';
import { recoverStore } from '../../../src/store/recovery/recover-store.js';
import { readHistory, reloadState } from '../../../src/store/recovery/reload-state.js';
import { replaceHistory, replaceState } from '../../../src/store/restore.js';

type Reload = (parts: FullParts, log: FollowedLog) => Promise<void>;

const reload: Reload = async (parts, log) => replaceState(parts, await reloadState(parts, log), log.lineage);

const reloadErased: Reload = async (parts, log) => {
  const { state, history } = (await readHistory(parts, log))!;
  replaceHistory(parts, state, history);
};

function refusalOf({ projectionPast, log }: FullParts, table: string): string | undefined {
  try {
    projectionPast.tableCheck()(table, log.head);
    return undefined;
  } catch (error) {
    return (error as MemoirError).code;
  }
}

function describeState(parts: FullParts) {
  const { engine, metadata, log } = parts;
  const { sequences, streams, ids, unknown } = metadata.capture();
  const tables = Array.from(engine.tables, ([name, table]) => {
    const rows = [...rowsOf(table, Infinity)].sort((a, b) => compareKeys(table.keyOf(a), table.keyOf(b)));
    return { name, rows, unknownValues: rows.map(unknownValuesOf), refusal: refusalOf(parts, name) };
  });
  return {
    head: log.head,
    tables,
    unknownTables: Object.fromEntries(Array.from(unknown.names, (name) => [name, [...unknown.rowsOf(name)!]])),
    sequences: Object.fromEntries(sequences),
    streams: Object.fromEntries(streams),
    ids: [...ids],
    stateHash: metadata.hash!.at(log.head),
  };
}

/** The state that a reader of a shared log has after each way to load it. It changes nothing in the log. */
export async function loadedStates(options: object, plan: LogPlan) {
  const given = { tables: {}, ...options, stateHash: true, retain: 'all', onError() {} } as const;
  const settings = settingsWith(plan, given, true);
  const log = await plan.follow!();
  try {
    await loadHistory(settings.releases, log);
    const history = defaultWindow(settings, log);
    const { parts } = await recoverStore(settings, log, { history, createCommitter: commitToMemory });
    parts.projectionGuard.activate();
    const opened = describeState(parts);
    const after = (work: Reload) => work(parts, log).then(() => describeState(parts));
    try {
      return { opened, erased: await after(reloadErased), reloaded: await after(reload) };
    } finally {
      parts.streams.close();
      parts.log.close();
    }
  } finally {
    await log.close();
  }
}
