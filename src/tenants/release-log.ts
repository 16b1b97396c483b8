import { json } from '../codecs/json/json-codec.js';
import { addUpgradingRelease } from '../codecs/schema-history/add-release.js';
import { emptyHistory } from '../codecs/schema-history/schema-history.js';
import { currentIn, type ListedRelease } from '../codecs/schema-history/listed-release.js';
import { ReleaseOrder } from '../releases/release-order/release-order.js';
import type { FollowedLog, LogPlan } from '../log/byte-log.js';
import { schemaNotes } from '../log/format/schema-notes.js';
import { MemoirError } from '../platform/errors.js';

/**
 * A log without batches that the listed releases have opened in turn. With it, `planRelease` compares a release with
 * the current one, which may not have reached any store yet.
 *
 * @param all at least one
 */
export function logOfReleases(all: readonly ListedRelease[]): LogPlan {
  const current = currentIn(all)!;
  const listed = all.filter(({ number }) => number <= current.number);
  const before = new ReleaseOrder(listed, current).catchUp({ history: emptyHistory(), recorded: 0, newest: undefined });
  const record = addUpgradingRelease(before.history, current, false);
  const schema = { avro: '', fingerprint: '', notes: schemaNotes({ ...current, record }) };
  const refuse = (): Promise<never> =>
    Promise.reject(
      new MemoirError('LogRefused', 'this log only describes the releases of the stores, and has no data'),
    );
  const log: FollowedLog = {
    lineage: '0'.repeat(32),
    floor: 1,
    head: 0,
    shelf: { list: () => Promise.resolve([]), open: refuse },
    newestSchema: () => Promise.resolve(schema),
    async *read() {},
    async *follow() {},
    async look() {},
    async close() {},
  };
  return { codec: json, open: refuse, follow: () => Promise.resolve(log) };
}
