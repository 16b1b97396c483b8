import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { Application, Converter, type TypeDocOptions } from 'typedoc';
import { load, type PluginOptions } from 'typedoc-plugin-markdown';

import { entryPoints } from './entries.js';
import { filesIn, pagesFolder, read } from './paths.js';
import { ReferenceTheme } from './reference-theme.js';
import { formatSignatures, keepConstraints } from './signatures.js';

const folder = join(pagesFolder, 'reference');

const options: TypeDocOptions & PluginOptions = {
  plugin: [load],
  name: 'API reference',
  out: folder,
  theme: 'reference',
  readme: 'none',
  entryFileName: 'index',
  alwaysCreateEntryPointModule: true,
  groupOrder: ['Functions', 'Classes', 'Variables', 'Constructors', 'Methods', 'Properties', 'Interfaces', '*'],
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  excludeProtected: true,
  validation: { notExported: false, invalidLink: true },
  hidePageHeader: true,
  indexFormat: 'table',
  parametersFormat: 'none',
  useCodeBlocks: true,
  expandObjects: true,
  expandParameters: true,
  sanitizeComments: true,
  pageTitleTemplates: { member: ({ rawName }) => rawName.replace(/<.*/s, '') },
  logLevel: 'Warn',
};

/**
 * Writes the API reference as Markdown.
 *
 * @returns a message if TypeDoc has complained, for example of a broken link in a comment
 */
export async function writeReference(): Promise<string[]> {
  const typedoc = await Application.bootstrapWithPlugins(options, []);
  typedoc.renderer.defineTheme('reference', ReferenceTheme);
  typedoc.converter.on(Converter.EVENT_CREATE_SIGNATURE, keepConstraints);
  const project = typedoc.converter.convert(entryPoints());
  typedoc.validate(project);
  await typedoc.generateOutputs(project);
  for (const page of filesIn(folder, '.md'))
    writeFileSync(join(folder, page), await formatSignatures(read(folder, page)));
  return typedoc.logger.hasErrors() || typedoc.logger.hasWarnings() ? ['Mend the comments that TypeDoc names.'] : [];
}
