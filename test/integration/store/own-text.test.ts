import { execFileSync } from 'node:child_process';

import { expect, it } from 'vitest';

const SOURCE = new URL('../../../src/codecs/values/own-text.ts', import.meta.url);

it('keeps no copy of a text alive, since an erasure may have removed it from the store', () => {
  const program = `
    import { setImmediate } from 'node:timers/promises';
    import { getHeapSnapshot } from 'node:v8';
    import { text } from 'node:stream/consumers';
    const { ownText } = await import(process.argv[1]);
    const textOf = (name) => Buffer.from(name.toUpperCase().repeat(30)).toString();
    globalThis.stored = ownText(textOf('stored'));
    (() => void ownText(textOf('erased')))();
    await setImmediate();
    const heap = await text(getHeapSnapshot());
    console.log(heap.includes(textOf('stored')), heap.includes(textOf('erased')));
  `;
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', program, SOURCE.href]);
  expect(String(output).trim()).toBe('true false');
});
