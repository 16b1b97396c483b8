import { expect, it } from 'vitest';

import { findNodeImport, portableTests, testsIn } from '../../support/setup/portable-tests.js';

// One import in a widely used file can remove hundreds of tests from `csp` and `browser`, and both still pass.

it.each(['index', 'core', 'query', 'client'])('tests of the entry %s count as portable', (entry) => {
  expect(findNodeImport(`src/entries/${entry}.ts`)).toBeUndefined();
});

it('a file that loads a module of Node through another file does not count as portable', () => {
  expect(findNodeImport('src/storage/file/file-log.ts')).toMatch(/^src\/storage\/file\/.* imports node:/);
});

const FOLDERS = ['test/unit', 'test/unit/codecs', 'test/random/property', 'test/random/property/codecs'];

it.each(FOLDERS)('more than a third of the tests in %s are portable', (folder) => {
  expect(portableTests(folder).length / testsIn(folder).length).toBeGreaterThan(1 / 3);
});
