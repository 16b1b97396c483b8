import { checkRuleTable, CommandRecorder, recordSettings } from '../../entries/internal.js';
import { ENCODE_CALL } from '../../fsm/replicated-fsm.js';
import { tableOf } from '../access/policy.js';
import type { ServerParts } from '../route.js';
import type { ServedCommand } from './served-command.js';

/** The recorders by the names of their commands; undefined without the option `record`. @throws `DefinitionInvalid` */
export function createRecorders(
  served: object,
  commands: readonly ServedCommand[],
  option: unknown,
  { store, onError }: ServerParts,
): ReadonlyMap<string, CommandRecorder> | undefined {
  if (option === undefined || option === false) return undefined;
  const settings = recordSettings(option, onError);
  // The entries of a state machine are its commands.
  if (ENCODE_CALL in served) return undefined;
  const recorders = new Map<string, CommandRecorder>();
  for (const { name, version, definition, stack } of commands) {
    const { personal, omit } = definition.options as { readonly personal?: unknown; readonly omit?: unknown };
    const command = { name, version, codec: definition.codec, isBuiltIn: stack !== undefined, personal, omit };
    recorders.set(name, new CommandRecorder(command, settings));
  }
  // Declarations are stored, so a wrong one cannot be corrected afterwards.
  const ofInputs = [...recorders.values()].flatMap(({ rules = [] }) => rules);
  for (const rule of [...(settings.userRules ?? []), ...ofInputs])
    store.read((view) => checkRuleTable(rule, tableOf(view, rule.table)));
  return recorders;
}
