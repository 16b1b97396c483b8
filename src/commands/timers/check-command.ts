import { toMemoirError } from '../../codecs/bytes/value-error.js';
import { checkRuleTable, personalRules, type PersonalRule } from '../../codecs/definitions/personal-fields.js';
import { valueCoder, type ValueCoder } from '../../codecs/schema/value-coder.js';
import type { Codec } from '../../codecs/values/codec.js';
import { checkInputSize } from '../../codecs/values/input-limits.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { normalizerOf } from '../../codecs/values/validate-and-copy.js';
import { messageOf } from '../../platform/error-message.js';
import { invalidDefinition, MemoirError } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { encodeInput } from '../command-input.js';
import type { AnyCommand, CommandRecordingOptions } from '../command-types.js';
import { NODE_USER } from '../own-calls.js';
import { deletePath } from '../recorded-commands/omitted-fields.js';
import { storedRules } from '../recorded-commands/stored-rules.js';
import { typeOfCommand, type TimerRow } from './timer-row.js';

const coders = new WeakMap<AnyCommand, ValueCoder<unknown>>();

/** Checks and copies what a timer stores of a command. @throws `OptionInvalid`, `RowInvalid`, `DefinitionInvalid` */
export function checkTimerCommand(
  tx: OpenTransaction,
  commands: ReadonlyMap<string, AnyCommand>,
  command: AnyCommand,
  given: unknown,
): Pick<TimerRow, 'type' | 'version' | 'data'> {
  const name = nameOf(commands, command);
  const { version = 1 } = command.options;
  const { omit = [], personal } = command.options as CommandRecordingOptions<unknown>;
  checkInputSize(`the input of ${name}`, given);
  if (!coders.has(command)) coders.set(command, valueCoder((command.schema ?? command.codec) as Codec));
  const coder = coders.get(command)!;
  const input = coder.decode(encodeInput(name, coder, given));
  if (omit === true || omit.some((path) => deletePath(input, path.split('.')) > 0)) {
    const message = `a timer would store what the command ${name} has in \`omit\`: schedule an input without it`;
    throw new MemoirError('OptionInvalid', message, { path: `commands.${name}.omit` });
  }
  const rules = personalRules(`commands.${name}.personal`, personal);
  for (const rule of rules ?? []) checkRule(tx, rule, command.codec, input);
  const inputRules = rules && storedRules(rules, input, NODE_USER);
  // A timer has no caller. If a declaration names the caller, an erasure has to search the input instead.
  const isDeclared = inputRules?.every(({ key }) => key !== NODE_USER.id) === true;
  return { type: typeOfCommand(name), version, data: isDeclared ? { input, inputRules } : { input } };
}

/** The first name of a command. @throws `OptionInvalid` */
export function nameOf(commands: ReadonlyMap<string, AnyCommand>, command: AnyCommand): string {
  for (const [name, registered] of commands) if (registered === command) return name;
  const message = 'the command of a timer is not among the `commands` of the store: pass it where you open the store';
  throw new MemoirError('OptionInvalid', message, { path: 'commands' });
}

/** The command must still be able to run after an erasure has replaced its personal fields. */
function checkRule({ engine }: OpenTransaction, rule: PersonalRule, codec: Codec, input: unknown): void {
  checkRuleTable(rule, engine.tables.get(rule.table)?.definition);
  const replacements = [...rule.fields].filter(([field]) => Object.hasOwn(Object(input), field));
  if (replacements.length === 0) return;
  const erased = { ...(input as object), ...Object.fromEntries(replacements) };
  try {
    normalizerOf(codec)(erased, new TraversalLimits('RowInvalid'));
  } catch (error) {
    const message = messageOf(toMemoirError(error, 'the erased input'));
    throw invalidDefinition(`${rule.path}.fields`, `must leave an input that a timer can run: ${message}`);
  }
}
