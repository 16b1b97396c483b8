/** A program with projections, whose folders the release `9f0e254` has written. They have no record of dependencies. */
import * as t from 'io-ts';
import { table } from 'memoir';
import { average, groupBy, min, sum, window } from 'memoir/folds';

const Stars = t.union([t.number, t.null]);
const votes = table(t.strict({ id: t.number, film: t.string, stars: Stars, cents: t.number }), { primaryKey: 'id' });
const events = { Voted: t.strict({ stars: Stars }) };

export const takings = (field: 'cents' | 'id' = 'cents') =>
  groupBy({ name: 'takings', of: { votes }, by: 'film', measures: { total: sum(field) } });

const measures = { mean: average('stars'), low: min('stars') };
const films = groupBy({ name: 'films', of: { votes }, by: 'film', measures });
const hours = window({ name: 'hours', of: events, every: 3_600_000, measures });

export const program = { tables: { votes }, events, clock: () => 0, stateHash: true };

/** The projections of each folder. */
export const projections = { sums: [takings()], nulls: [films, hours] } as const;
