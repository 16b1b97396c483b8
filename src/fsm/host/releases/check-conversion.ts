import { json, MemoirError } from '../../../core/facade.js';
import { buildFsm } from '../../create-fsm.js';
import type { AnyFsmOptions } from '../../fsm-options.js';
import type { Hosting } from '../../plan-machine.js';
import type { Releases } from './releases.js';

/**
 * Checks at startup that the previous release can be converted to the newest one without losing data by accident.
 * Every dropped table and field must be named in `drop`; `drop: 'all'` does not count.
 *
 * @throws (rejects) `SchemaIncompatible`
 */
export async function checkConversion({ newest, previous }: Releases, hosting: Hosting): Promise<void> {
  if (previous === undefined) return;
  const { encoder, tables, options } = previous;
  const named = typeof newest.options.drop === 'object' ? newest.options.drop : [];
  const compare = async (drop: NonNullable<AnyFsmOptions['drop']>) => {
    using next = buildFsm({ ...newest.options, drop }, hosting);
    await next.restoreAs(encoder.snapshot().persist(), { codec: options.codec ?? json });
    encoder.setup.hosted.checkRemovedProjections(next.setup.hosted, named);
    const { dropped, likelyRenames } = encoder.setup.hosted.compareWith(next.setup.hosted);
    const own = dropped.filter(({ table }) => table in tables);
    return {
      dropped: own.map(({ table, path }) => (path === undefined ? table : `${table}.${path}`)),
      likelyRenames,
    };
  };
  const { dropped, likelyRenames } = await compare(named);
  const names = (await compare('all')).dropped.filter((name) => !dropped.includes(name));
  const ofEvents = likelyRenames.filter(({ fields }) => fields.event !== undefined).map(({ path }) => path);
  const lost = [...names, ...ofEvents];
  if (lost.length === 0) return;
  const message =
    `release ${newest.number} would lose the data of ${lost.join(', ')} on all nodes. If that is a rename, give the ` +
    `former name in \`aliases\`. Otherwise, pass drop: ${JSON.stringify([...named, ...lost])}`;
  throw new MemoirError('SchemaIncompatible', message, { reasons: lost.map((name) => `drops ${name}`) });
}
