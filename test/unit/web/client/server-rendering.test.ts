import { createElement as h, Suspense } from 'react';
import { renderToReadableStream, renderToString } from 'react-dom/server';
import { describe, expect, it, onTestFinished } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { useLive } from '../../../../src/entries/react.js';
import { deskTables, query } from '../../../support/servers/synced-desk.js';

function viewOf(suspend: boolean) {
  const client = connect({ url: '/api', tables: deskTables, user: { id: 'ada' } });
  onTestFinished(() => client.close());
  return h(() => `loading: ${useLive(client, query('tickets'), { suspend }).isLoading}`);
}

describe('a client with a relative url on a server', () => {
  it('renders as loading', () => {
    expect(renderToString(viewOf(false))).toBe('loading: true');
  });

  it('leaves a Suspense boundary to the browser', async () => {
    const errors: unknown[] = [];
    const page = h('main', null, h(Suspense, { fallback: 'the fallback' }, viewOf(true)));
    const stream = await renderToReadableStream(page, { onError: (error) => void errors.push(error) });
    expect(await new Response(stream).text()).toContain('the fallback');
    expect(errors).toMatchObject([{ message: expect.stringContaining('loads only in a browser') as string }]);
  });
});
