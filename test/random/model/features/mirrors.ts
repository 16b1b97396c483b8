// A mirror in SQLite, which outlives the stores. While it is stopped, it misses erasures, restores and compactions.
import { mirror, type Mirror } from '../../../../src/entries/mirror.js';
import { openSqliteFile } from '../../../support/mirror/sqlite-file.js';
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { rowsOf } from '../harness/model.js';
import { step } from '../harness/part.js';
import type { Row, Store } from '../harness/store-types.js';

const TABLES = ['people', 'sessions', 'orders'];

/** Other objects stay: they are the model's patterns for erased texts. */
function cellOf(value: unknown): unknown {
  if (value instanceof Date) return value.toISOString();
  if (Array.isArray(value)) return JSON.stringify(value);
  return typeof value === 'bigint' || typeof value === 'boolean' ? Number(value) : value;
}

/** Null and a missing field are the same. */
function cellsOf(row: Row): Row {
  const fields = Object.entries(row).filter(([name, value]) => !name.startsWith('_') && (value ?? null) !== null);
  return Object.fromEntries(fields.map(([name, value]) => [name, cellOf(value)]));
}

export const mirrors = feature({
  name: 'mirrors',
  start(world, tookEffect) {
    const { model } = world;
    const sqlite = openSqliteFile();
    const select = (text: string) => sqlite.prepare(text).all() as Row[];
    const events = world.features.has('events') ? ['Noted'] : [];
    const errors: string[] = [];
    let running: Mirror | undefined;
    /** The store of the running mirror. It is not always the reader, since two writers can swap their roles. */
    let mirrored: Store;
    let isWanted = true;

    function start(): Mirror {
      const onError = (error: Error): unknown => errors.push(error.message);
      // After a restore, a new mirror waits for the lease of the one before it.
      const timeoutMs = 1;
      mirrored = world.reader;
      return mirror(mirrored as never, { sqlite, tables: TABLES, events, expireEvents: true, timeoutMs, onError });
    }

    async function stop(): Promise<void> {
      await running?.close();
      running = undefined;
    }

    /** @param retainedFrom as it was before `sync`: retention goes on in the background */
    function checkEvents(retainedFrom: number): void {
      const found = select('select * from Noted order by _offset, _index');
      const offsets = new Set(found.map((row) => Number(row['_offset'])));
      const floor = world.oldestCertain(mirrored);
      const expected = model
        .events()
        .filter(({ offset }) => offset >= floor || (offset >= retainedFrom && offsets.has(offset)));
      const data = expected.map((event) => cellsOf(event.data));
      expectMatch('the mirrored events', found.map(cellsOf), data);
    }

    async function compare(): Promise<void> {
      running ??= start();
      const { retainedFrom } = mirrored;
      await running.sync();
      for (const table of TABLES) {
        const found = select(`select * from ${table} order by id`).map(cellsOf);
        expectMatch(`the mirror of ${table}`, found, rowsOf(model.last.state, table).map(cellsOf));
      }
      if (events.length > 0) checkEvents(retainedFrom);
      expectMatch('the errors of the mirror', errors, []);
      tookEffect();
    }

    return {
      needsEnvironment: true,
      steps: {
        'start or stop the mirror': step({
          run() {
            isWanted = !isWanted;
            return stop();
          },
        }),
      },
      check: () => (isWanted ? compare() : undefined),
      onRestored() {
        // Its lineage stays, so a mirror that is stopped cannot tell the restore from lag.
        if (world.kind === 'state machine' && running === undefined) sqlite.exec('drop table if exists memoir_mirrors');
      },
      onClosed: stop,
      finish: compare,
    };
  },
});
