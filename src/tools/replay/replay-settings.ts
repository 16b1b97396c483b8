import type { AnyCommand } from '../../commands/command-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { FORK_LINK, type ForkLink } from '../../corrections/merge/fork-link.js';
import { checkTypes } from '../../corrections/merge/run-merge.js';
import { hasPath } from '../../commands/recorded-commands/omitted-fields.js';
import { hasRecorded } from '../../log/upgrade/active-release.js';
import type { FullParts } from '../../store/full-parts.js';
import { internalsOf } from '../../store/internals.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { TransactionRunner } from '../../txn/transaction-runner.js';
import type { ReplayOptions } from './replay-types.js';
import type { CommandSource } from './sources/command-source.js';
import { EntrySource } from './sources/entry-source.js';
import { RecordSource } from './sources/record-source.js';

type Options = ReplayOptions<Tables>;

export interface ReplaySettings extends Options {
  readonly link: ForkLink<FullParts>;
  readonly source: CommandSource;
  readonly ignore: readonly string[];
  readonly listMax: number;
}

const OPTIONS = [
  'onto',
  'commands',
  'to',
  'entries',
  'ignore',
  'exclude',
  'idGap',
  'resolve',
  'listMax',
  'onDifference',
  'onProgress',
  'signal',
];

/** @throws `OptionInvalid`, `DefinitionInvalid`, `StoreClosed` */
export function replaySettings(store: unknown, options: Options): ReplaySettings {
  checkOptions('replay', options, OPTIONS);
  const {
    onto,
    to = 0,
    ignore = [],
    listMax = 100,
    idGap = 0,
    exclude,
    resolve,
    onDifference,
    onProgress,
    signal,
  } = options;
  const link = linkOf(store, onto);
  checkTypes('function', { exclude, resolve, onDifference, onProgress });
  if (!Number.isSafeInteger(to instanceof Date ? to.getTime() : to))
    throw invalidOption('to', `must be an offset or a valid Date, got ${show(to)}`);
  if (listMax !== Infinity && !(Number.isInteger(listMax) && listMax >= 0))
    throw invalidOption('listMax', `must be a whole number from 0, got ${show(listMax)}`);
  if (!Number.isInteger(idGap) || idGap < 0 || idGap > 1e12)
    throw invalidOption('idGap', `must be a whole number from 0 to 1e12, got ${show(idGap)}`);
  if (signal !== undefined && !('aborted' in Object(signal)))
    throw invalidOption('signal', `must be an AbortSignal, got ${show(signal)}`);
  checkIgnored(link.parts, ignore);
  return { ...options, link, ignore, listMax, source: sourceOf(link.parent, options) };
}

function linkOf(store: unknown, onto: unknown): ForkLink<FullParts> {
  const link = internalsOf(onto)[FORK_LINK];
  link?.check();
  if (link === undefined || link.parent.log.lineage !== (store as { readonly lineage?: string } | undefined)?.lineage)
    throw invalidOption('onto', 'must be a fork of the store: make one with `await store.fork({ at })`');
  if (!(link.parts.transactions instanceof TransactionRunner))
    throw invalidOption('onto', 'is from another copy of memoir: import memoir/replay from the same one');
  link.parts.transactions.checkNotNested();
  return link;
}

function sourceOf({ settings, metadata }: FullParts, { commands, entries }: Options): CommandSource {
  const byName = new Map(Object.entries<AnyCommand>(Object(commands)));
  if (byName.size === 0) throw invalidOption('commands', 'must be an object with the commands of the program');
  for (const [name, command] of byName) {
    if (typeof (command as Partial<AnyCommand> | undefined)?.handler !== 'function')
      throw invalidOption(`commands.${name}`, 'must be defined with commandOn of memoir/commands');
  }
  if (settings.machine === undefined) {
    if (entries !== undefined) throw invalidOption('entries', 'is only for the store of a state machine');
    return new RecordSource(byName);
  }
  if (entries === undefined && hasRecorded(metadata.sequences)) return new RecordSource(byName);
  if (typeof entries !== 'object' || !(Symbol.iterator in Object(entries) || Symbol.asyncIterator in Object(entries)))
    throw invalidOption(
      'entries',
      'must be an iterable of the replicated log: a state machine records no commands, ' +
        'unless the release of its node has the option record',
    );
  return new EntrySource(byName, entries, settings.codec);
}

function checkIgnored({ engine, settings }: FullParts, ignore: unknown): void {
  if (!Array.isArray(ignore) || !ignore.every((path) => typeof path === 'string'))
    throw invalidOption('ignore', `must be a list of names, such as ['orders.total'], got ${show(ignore)}`);
  const tables = Array.from(engine.tables, ([name, { definition }]) => [name, definition] as const);
  const isKnown = (path: string): boolean =>
    [...tables, ...settings.events].some(
      ([name, { shape }]) =>
        path === name ||
        (path.startsWith(`${name}.`) && (shape.kind === 'plain' || hasPath(shape, [path.slice(name.length + 1)]))),
    );
  const unknown = ignore.find((path) => !isKnown(path));
  if (unknown !== undefined)
    throw invalidOption('ignore', `has ${show(unknown)}, which is no table, event type or top-level field of one`);
}

export function invalidOption(path: string, problem: string): MemoirError {
  return new MemoirError('OptionInvalid', `${path} ${problem}`, { path });
}
