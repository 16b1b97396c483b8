import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { table } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { deploy, openTab } from '../../../../support/servers/deployments.js';
import { watch } from '../../../../support/servers/synced-desk.js';

const Post = t.strict({ id: t.number, team: t.string, at: t.string, tags: t.array(t.string) });
const tables = { posts: table(Post, { primaryKey: 'id', indexes: { byTeam: ['team', 'at'] } }) };
const query = queryOn(tables);
const post = (id: number, team: string, tags = ['x', 'y']) => ({ id, team, at: `2026-03-0${id}`, tags });
const posts = [post(1, 'a'), post(2, 'a', ['x']), post(3, 'a', []), post(4, 'b')];
const byTag = query('posts', { groupBy: { tag: { each: 'tags' }, week: { week: 'at' } }, measures: { n: 'count' } });
const tagGroups = [
  { tag: 'x', week: new Date('2026-02-23'), n: 1 },
  { tag: 'x', week: new Date('2026-03-02'), n: 1 },
  { tag: 'y', week: new Date('2026-02-23'), n: 1 },
];

function served(workPerQuery: number, hide: readonly string[] = []) {
  const access = { posts: { read: { team: 'a' }, hide } };
  const { handler, put } = deploy(tables, { posts }, { access, limits: { workPerQuery } });
  return { put, client: openTab(tables, handler).client };
}

describe('groups through the server', () => {
  it('count visible rows from an index, which is not charged to the work limit', async () => {
    const { client, put } = served(2);
    const totals = query('posts', { measures: { n: 'count', last: { max: 'at' } } });
    expect(await client.query(totals)).toEqual({ n: 3, last: '2026-03-03' });
    expect(await client.query(query('posts', { where: { team: 'b' }, measures: { n: 'count' } }))).toEqual({ n: 0 });
    const seen = watch(client.live(totals));
    await expect.poll(() => seen.last().value).toEqual({ n: 3, last: '2026-03-03' });
    put({ posts: [post(3, 'b')] });
    await expect.poll(() => seen.last().value).toEqual({ n: 2, last: '2026-03-02' });
  });

  it('charge the array elements of visible rows to workPerQuery', async () => {
    expect(await served(6).client.query(byTag)).toEqual(tagGroups);
    await expect(served(5).client.query(byTag)).rejects.toMatchObject({ problem: { limit: { name: 'workPerQuery' } } });
  });

  it.each(['tags', 'at'])('refuse a key of the hidden field %s', async (field) => {
    await expect(served(100, [field]).client.query(byTag)).rejects.toMatchObject({ problem: { status: 403 } });
  });

  it('are translated for a client of an older release, unless it lacks the type of the elements', async () => {
    const clientOf = (Label: t.Mixed) => {
      const Renamed = t.strict({ id: t.number, day: t.string, labels: t.array(Label) });
      const fields = { day: { aliases: ['at'] }, labels: { aliases: ['tags'] } };
      const rows = posts.slice(0, 3).map(({ id, at, tags }) => ({ id, day: at, labels: tags }));
      const { handler } = deploy({ posts: table(Renamed, { primaryKey: 'id', fields }) }, { posts: rows });
      return openTab(tables, handler).client;
    };
    expect(await clientOf(t.string).query(byTag)).toEqual(tagGroups);
    const widened = clientOf(t.union([t.string, t.number]));
    await expect(widened.query(byTag)).rejects.toMatchObject({ problem: { status: 409 } });
  });
});
