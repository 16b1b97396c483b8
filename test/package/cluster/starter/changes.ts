import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

import { edit } from './project.js';

const UPGRADE = `
export const events = { Added: z.object({ id: z.string(), owner: z.string() }) };
export const upgrades = [
  upgrade({
    name: 'capitals',
    from: { tasks: tables.tasks },
    to: { tasks: tables.tasks },
    run(old, tx) {
      for (const task of old.tasks.scan()) tx.tasks.put({ ...task, title: task.title.toUpperCase() });
    },
  }),
];
`;

const EFFECT = `(run: Run) => [
  effects({
    name: 'finish',
    events,
    on: { Added: ({ data: { id, owner } }) => run('complete', { id }, { user: { id: owner } }) },
  }),
]`;

/**
 * Edits the definitions of the cluster starter. A data upgrade capitalizes the stored titles, and an effect completes
 * each later task.
 */
export function addUpgradeAndEffect(server: string): void {
  const file = (name: string) => join(server, 'definitions', `${name}.ts`);
  edit(file('schema'), 'import { table }', 'import { table, upgrade }');
  appendFileSync(file('schema'), UPGRADE);
  edit(file('commands'), 'import { tables }', 'import { events, tables }');
  edit(file('commands'), 'commandOn(tables)', 'commandOn(tables, events)');
  edit(
    file('commands'),
    '=> tx.tasks.insert(',
    "=> (tx.emit('Added', { id: idFor('task'), owner: user.id }), tx.tasks).insert(",
  );
  edit(file('effects'), '(_run: Run) => []', EFFECT);
  appendFileSync(file('effects'), "import { effects } from 'memoir';\nimport { events } from './schema.ts';\n");
}
