import { performRequest, type ControlAnswer, type ControlRequest } from 'memoir/control';

import { loadDefinitions } from '../data/definitions.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import { locate, type DataOptions } from '../data/locate.js';
import type { StoredLog } from '../data/stored-log.js';
import type { Terminal } from '../output/terminal.js';
import { printPreview } from '../output/undo-preview.js';
import { claimStore } from '../stores/claim-store.js';

interface Options extends DataOptions {
  readonly json?: boolean;
  readonly merge?: boolean;
  readonly actor?: string;
  readonly to?: number;
  readonly resolve?: 'ours' | 'theirs';
  readonly keepEvents?: boolean;
  readonly dryRun?: boolean;
}

const META = { actor: 'memoir undo' };

export async function runUndo(terminal: Terminal, data: string, offset: number, options: Options): Promise<void> {
  const { definitions, json = false, actor, to } = options;
  const request = requestOf(offset, options);
  await using _claim = await claimStore(data, options);
  const stored = await locate(data, options);
  await stored.inspect();
  const { preview, ...undone } = await send(stored, request, definitions).catch(explainRefusal);
  if (preview !== undefined) {
    await printPreview(terminal, preview, json);
    if (preview.conflicts.length + preview.violations.length === 0) return;
    throw new Failure(EXIT.refused, 'the undo would be refused');
  }
  const rows = `${undone.changes} ${undone.changes === 1 ? 'row' : 'rows'}`;
  const what = actor === undefined ? `batch ${offset}` : `the batches of ${actor} from ${offset} to ${to ?? 'the end'}`;
  const text = json
    ? JSON.stringify({ undoes: actor === undefined ? offset : { from: offset, to, actor }, ...undone })
    : `batch ${undone.offset} undoes ${what}: ${rows} restored`;
  await terminal.write(`${text}\n`);
}

function requestOf(offset: number, options: Options): ControlRequest {
  const { merge = false, dryRun = false, keepEvents = false, actor, to, resolve } = options;
  if (to !== undefined && actor === undefined) throw new Failure(EXIT.usage, '--to needs --actor');
  if (!merge && (actor ?? resolve) !== undefined) throw new Failure(EXIT.usage, '--actor and --resolve need --merge');
  if (!merge && !dryRun && !keepEvents) return { kind: 'undo', offset, meta: META };
  const target = actor === undefined ? offset : { from: offset, to, actor };
  return { kind: 'undoWith', target, merge, resolve, keepEvents, dryRun, meta: META };
}

/** Lets the running program perform the request, or else opens the log. */
async function send(stored: StoredLog, request: ControlRequest, module: string | undefined): Promise<ControlAnswer> {
  const answer = await stored.askProgram(request);
  if (answer !== undefined) return answer;
  if (module === undefined)
    throw new Failure(
      EXIT.usage,
      `no program takes commands for ${stored.label}, so this one needs --definitions with what the program ` +
        'passes to openStore',
    );
  const store = await stored.openToWrite(await loadDefinitions(module));
  try {
    return await performRequest(store, request);
  } finally {
    await store.close();
  }
}

function explainRefusal(error: unknown): never {
  if (!isMemoirError(error)) throw error;
  const { summary, reason, path, table } = error;
  if (summary === undefined) throw error;
  if (path === 'compensate') throw new Failure(EXIT.usage, `${summary}: --keep-events undoes only the rows`);
  if (reason !== 'MergeConflict' && reason !== 'RowsChanged') throw error;
  const advice = reason === 'MergeConflict' ? 'pass --resolve to decide, or --dry-run to see all' : 'pass --merge';
  if (reason === 'MergeConflict') throw new Failure(EXIT.refused, `${summary}: ${advice}`);
  // The error names no table if the obstacle is a merged replay.
  if (table === undefined) throw new Failure(EXIT.refused, `${summary}. To take back only its own changes, ${advice}`);
  throw new Failure(EXIT.refused, `${summary}. Undo the later batches first, or keep their changes with --merge`);
}
