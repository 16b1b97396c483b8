import { messageOf, type Events, type FollowingStore, type Tables } from 'memoir';
import { skippedBefore, skippedField } from 'memoir/internal';
import type { ReplayProgress, ReplayReport } from 'memoir/replay';

import { loadDefinitions, type Program } from '../data/definitions.js';
import type { DataOptions } from '../data/locate.js';
import { parseTime, Source } from '../data/source.js';
import { EXIT, Failure } from '../failure.js';
import { encodePlain } from '../output/json-values.js';
import { PROGRESS_INTERVAL_MS } from '../output/read-progress.js';
import { countsText, replayText } from '../output/replay-text.js';
import { printable, type Terminal } from '../output/terminal.js';

interface Options extends DataOptions {
  readonly definitions: string;
  readonly from?: string;
  readonly to?: string;
  readonly ignore?: readonly string[];
  readonly exclude?: readonly number[];
  readonly limit: number;
  readonly json?: boolean;
}

export async function runReplay(terminal: Terminal, data: string, options: Options): Promise<void> {
  const { definitions, from, to, ignore = [], limit: listMax, json = false } = options;
  const program = await loadDefinitions(definitions);
  const { library, commands } = program;
  if (commands === undefined)
    throw new Failure(EXIT.usage, `${definitions} exports no "commands": export what the program passes to serve`);
  const { replay } = await library.loadReplay();
  const source = await Source.open(terminal, data, options);
  const start = from === undefined ? undefined : await offsetBefore(source, from);
  const end = to === undefined ? undefined : await source.offsetAt(to);
  if ((end ?? Infinity) < (start ?? 0)) throw new Failure(EXIT.usage, `--to ${to} is before --from ${from}`);

  const report = await source.reading(async (store) => {
    const onto = await forkOf(terminal, store, program, start ?? store.retainedFrom - 1);
    const onProgress = progressLine(terminal);
    const excluded = new Set(options.exclude);
    const exclude = ({ offset }: { readonly offset: number }) => excluded.has(offset);
    const settings = { onto, commands, to: end ?? store.head, ignore, listMax, onProgress };
    const found = await replay(store, excluded.size === 0 ? settings : { ...settings, exclude });
    // A time before the oldest batch stands for that batch.
    const cut = found.from <= store.retainedFrom && !isOffset(from) ? skippedBefore(found.from) : [];
    return { ...found, ...skippedField([...cut, ...(found.skipped ?? [])]) };
  });
  await terminal.write(json ? `${JSON.stringify(encodePlain(report))}\n` : replayText(terminal, report));
  checkVerdict(report);
}

function isOffset(point = ''): boolean {
  return /^\d+$/.test(point);
}

/** The offset before the first batch of a range that begins at a point. */
async function offsetBefore(source: Source, point: string): Promise<number> {
  if (isOffset(point)) return Math.max(0, Number(point) - 1);
  return source.offsetAt(new Date(parseTime(point) - 1).toISOString());
}

/** The fork is closed with the store. */
function forkOf(terminal: Terminal, store: FollowingStore<Tables>, { toPlan }: Program, at: number) {
  const { timers: _, ...definitions } = toPlan;
  const onError = (error: unknown) => terminal.warn(printable(`memoir: ${messageOf(error)}`));
  // Nothing reads the past states of this fork, and only commands that read event streams need its older batches.
  const { streamHeadBytes = 0, limitBytes } = store.stats().memory!;
  const keep = streamHeadBytes > 0 ? 'all' : { batches: 100_000, bytes: Math.floor(limitBytes / 32) };
  return store.fork({ keep, ...definitions, at, history: { batches: 1 }, onError });
}

function progressLine(terminal: Terminal): (progress: ReplayProgress) => void {
  let shownAt = -Infinity;
  return ({ from, to, offset, counts }) => {
    if (performance.now() - shownAt < PROGRESS_INTERVAL_MS) return;
    shownAt = performance.now();
    terminal.progress(`replaying: ${offset - from + 1} of ${to - from + 1} batches; ${countsText(counts)}`);
  };
}

function checkVerdict({ verdict, counts }: ReplayReport<Tables, Events>): void {
  if (verdict === 'different') throw new Failure(EXIT.different, 'this release does not do what the log has recorded');
  if (verdict === 'same') return;
  if (counts.replayed > 0) {
    const advice = 'add it to `record.user` of serve, and replay a range from then on';
    throw new Failure(EXIT.untested, `a handler reads a field of the user that was not recorded: ${advice}`);
  }
  const advice = 'check --from, and that the program passes the option record to serve';
  throw new Failure(EXIT.untested, `no command in this range could be replayed, so nothing was tested: ${advice}`);
}
