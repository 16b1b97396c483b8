import type { TableDefinition } from '../../codecs/definitions/table.js';
import { checkRuleTable } from '../../codecs/definitions/personal-fields.js';
import { CommandRecorder, type RecorderCommand } from './command-recorder.js';
import { recordSettings } from './record-options.js';

interface RecordingServer {
  readonly definitionOf: (table: string) => Pick<TableDefinition, 'primaryKey' | 'shape'> | undefined;
  readonly onError: (error: unknown) => void;
}

/**
 * Checks the option `record` of a server or a release, and returns the recorders by the names of their commands.
 *
 * @throws `DefinitionInvalid`
 */
export function createRecorders(
  commands: readonly RecorderCommand[],
  option: unknown,
  { definitionOf, onError }: RecordingServer,
): ReadonlyMap<string, CommandRecorder> {
  const settings = recordSettings(option, onError);
  const recorders = new Map(commands.map((command) => [command.name, new CommandRecorder(command, settings)]));
  // Validate the personal-field declarations now: they are stored in the log, and cannot be corrected later.
  const ofInputs = [...recorders.values()].flatMap(({ rules = [] }) => rules);
  for (const rule of [...(settings.userRules ?? []), ...ofInputs]) checkRuleTable(rule, definitionOf(rule.table));
  return recorders;
}
