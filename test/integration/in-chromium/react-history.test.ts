import { expect, it } from 'vitest';

import { useHistory } from '../../../src/entries/react.js';
import { mount } from '../../support/network/react-app.js';
import { servedDesk } from '../../support/servers/synced-desk.js';

it('follows the history of a row, keeps it while a higher limit loads, and can be skipped', async () => {
  const client = servedDesk().clientOf();
  const rendered: string[] = [];
  function Feed({ id, limit = 2 }: { id?: string; limit?: number }) {
    const { value, isLoading, hasMore } = useHistory(client, 'tickets', id, { limit });
    rendered.push(
      isLoading ? 'loading' : `${hasMore ? 'more ' : ''}[${value.map(({ after }) => after!.votes).join()}]`,
    );
    return rendered.at(-1);
  }
  const { render, shows } = mount<Parameters<typeof Feed>[0]>(Feed, { id: 't1' });
  await shows('[0]');
  for (const expected of ['[0,1]', 'more [1,2]']) {
    await client.run('vote', 't1');
    await shows(expected);
  }
  render({ id: 't1', limit: 5 });
  await shows('[0,1,2]');
  render({ id: 't2' });
  await shows('[0]');
  render({});
  await shows('[]');
  const changes = rendered.filter((text, i) => text !== rendered[i - 1]);
  expect(changes).toEqual(['loading', '[0]', '[0,1]', 'more [1,2]', '[0,1,2]', 'loading', '[0]', '[]']);
});
