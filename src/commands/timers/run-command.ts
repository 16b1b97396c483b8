// What a release needs to run the command of a timer, shared by stores and state machines.

import { COMMANDS_NOTE } from '../../codecs/schema-history/carried-note.js';
import { definitionDigest, digestOf } from '../../codecs/schema-history/digests.js';
import { shapeOf } from '../../codecs/shapes/shape-from-codec.js';
import type { OutcomeRules } from '../../core/outcome-rules.js';
import { MemoirError, releaseTooOld, show } from '../../platform/errors.js';
import type { Warn } from '../../platform/warnings.js';
import type { EntryInfo } from '../command-types.js';
import type { CommandSettings } from '../commands-feature.js';
import { withoutAllow } from '../define-command.js';
import { warnIfImpure } from '../impure-commands.js';
import { runInTransaction } from '../own-calls.js';
import { commandOfTimer, type TimerRow } from './timer-row.js';

export type TimerCommands = CommandSettings & { readonly rules: OutcomeRules };

/** A copy of the input, in its current version. Throws if this release lacks the command, or cannot read the input. */
export function inputOfTimer(row: TimerRow, { commandInputs, rules }: TimerCommands): unknown {
  const { version, data } = row;
  const name = commandOfTimer(row)!;
  const path = `commands.${name}`;
  // Under rules version 0, other nodes may be unable to run it.
  const coder = rules.version >= 1 ? commandInputs.get(name) : undefined;
  if (coder === undefined)
    throw new MemoirError('DefinitionInvalid', `this release has no command ${show(name)}`, { path });
  if (version <= coder.version) return coder.decode(version, coder.encodeOutput(data['input'], version));
  const reason = `command ${name}: was scheduled in version ${version}, which this release does not have`;
  throw releaseTooOld(reason, reason, { path });
}

/**
 * Runs the command of a timer, if it has one. Call it after `fireTimer`, since it may set the same key again.
 *
 * @param origin the entry in a state machine, or the lineage of a store, so that two stores derive different ids
 * @param position that of the batch, on a node
 */
export function runCommandOf(
  tx: { readonly at: number },
  row: TimerRow,
  settings: TimerCommands & { readonly warn: Warn },
  origin: EntryInfo | string,
  position?: Pick<EntryInfo, 'index' | 'term'>,
): void {
  const name = commandOfTimer(row);
  if (name === undefined) return;
  const input = inputOfTimer(row, settings);
  const definition = settings.commands.get(name)!;
  // `allow` is about users, and it is the program that has scheduled the command.
  const handler = withoutAllow(definition.handler);
  const [lineage, entry] = typeof origin === 'string' ? [origin] : ['', origin];
  const run = () =>
    runInTransaction(tx, { handler }, input, `memoir.timer:${lineage}:${row.serial}:${row.at}`, entry ?? position);
  // A state machine guards its handlers itself.
  if (entry === undefined) warnIfImpure(settings.warn, { name, definition }, run);
  else run();
}

/** What a store records of its commands, among the names of `repeats`. If that is new, waiting timers are checked. */
export function commandsNote({ commands }: CommandSettings): readonly string[] {
  if (commands.size === 0) return [];
  const inputs = Array.from(commands, ([name, { codec, options }]) => {
    return `${name} ${definitionDigest({ name, version: options.version ?? 1, row: shapeOf(codec) })}`;
  });
  return [COMMANDS_NOTE + digestOf(inputs.sort().join('\n'))];
}
