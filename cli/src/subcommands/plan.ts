import { Command, Option } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function planCommand(terminal: Terminal): Command {
  return new Command('plan')
    .description('Tell what a new release would change, and try it on the data. Changes nothing.')
    .argument('<data>', 'the data folder, the root folder of many stores, or a PostgreSQL URL')
    .requiredOption('--definitions <module>', 'the definitions of the new release')
    .option('--check-projections', 'fold the projections again, to find a changed fold without a new version')
    .option('--require-safe', 'exit with 7 unless going back and overlapping are safe, and no projection differs')
    .addOption(
      new Option('--require-equal-projections', 'check the projections, and exit with 7 if one differs').implies({
        checkProjections: true,
      }),
    )
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
If an older release cannot read a row, such as one with a new enum value, patch that release to
allow the value. Alternatively, correct the row with the newer release, commit one more write, let
subscribers catch up, and call saveSnapshot(). The older release then starts, but plan still exits
with 3, so deploy with --skip-plan. The history still has the value, so erasures and reads that
reach it fail.`,
    )
    .addHelpText(
      'after',
      examples({
        'Will the next release open the data?': 'memoir plan ./data --definitions dist/schema.js',
        'And all stores of openStores?': 'memoir plan ./teams --definitions dist/schema.js',
        'Stop a pipeline if it could not be taken back':
          'memoir plan ./copy --definitions dist/schema.js --require-safe',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/plan.js')).runPlan));
}
