import { feature } from '../harness/feature.js';
import { rowsOf, type Link } from '../harness/model.js';

export const references = feature({
  name: 'references',
  settings(random): { links: Link[] } {
    const link = (table: string, field: string, to: string, ...actions: string[]): Link => ({
      table,
      field,
      to,
      onDelete: random.pick(['cascade', 'setNull', ...actions]),
      deferrable: random.bool(0.15),
    });
    return {
      links: [
        link('orders', 'person', 'people', 'restrict'),
        link('orders', 'session', 'sessions'),
        link('sessions', 'person', 'people'),
      ].filter(() => random.bool(0.85)),
    };
  },
  start(world, tookEffect, { links }) {
    world.model.links = links;
    return {
      tables(plans, defined) {
        for (const { table, field, to, onDelete, deferrable } of links) {
          const { options } = plans[table]!;
          const reference = { fields: [field], to: () => defined[to], onDelete, deferrable };
          options['references'] = { ...(options['references'] as object), [field]: reference };
        }
      },
      onDelete(draft, deletedFrom, key) {
        for (const { table, field, onDelete } of links.filter(({ to }) => to === deletedFrom))
          for (const row of rowsOf(draft.state, table).filter((one) => one[field] === key)) {
            tookEffect();
            if (onDelete === 'cascade') draft.remove(table, row['id'] as string);
            if (onDelete === 'setNull') draft.set(table, row['id'] as string, { ...row, [field]: null });
          }
      },
      violations({ state }, moment) {
        const isBroken = ({ table, field, to }: Link): boolean =>
          rowsOf(state, table).some((row) => row[field] !== null && state[to]?.[row[field] as string] === undefined);
        if (!links.some((link) => (moment === 'commit' || !link.deferrable) && isBroken(link))) return [];
        tookEffect();
        return ['RowInvalid'];
      },
    };
  },
});
