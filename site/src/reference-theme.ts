import {
  type Comment,
  type DeclarationReflection,
  makeRecursiveVisitor,
  type ReferenceReflection,
  type Reflection,
  ReflectionKind,
  type SomeType,
} from 'typedoc';
import { type MarkdownPageEvent, MarkdownTheme, type MarkdownThemeContext } from 'typedoc-plugin-markdown';

import { asSignature } from './signatures.js';

/**
 * Shows a member as one section: its signatures, its comment, and links to the types in it. The default theme has a
 * heading for each overload, parameter and tag, which buries the text and fills the outline and the search.
 */
export class ReferenceTheme extends MarkdownTheme {
  override getRenderContext(page: MarkdownPageEvent<Reflection>): MarkdownThemeContext {
    const context = super.getRenderContext(page);
    const { comment, declarationTitle, groupIndex, hierarchy, members } = context.partials;
    context.partials = {
      ...context.partials,
      signatures: (model) => callable(context, model),
      signature: (model) =>
        paragraphs(
          asSignature(context.partials.signatureTitle(model)),
          described(context, model.comment, model.parameters),
        ),
      declarationTitle: (model) => asSignature(declarationTitle(model)),
      declaration: (model) => value(context, model),
      comment: (model, options) => comment(model, { ...options, headingLevel: 0 }),
      hierarchy: (model, options) => hierarchy(model, options).replaceAll(/^#+ (.*)/gm, '**$1**'),
      inheritance: () => '',
      groupIndex: (group) => (context.page.model.isProject() ? entryTable(context) : groupIndex(group)),
      members: (models, options) =>
        models.every((one) => one.isReference()) ? reExports(context, models) : members(models, options),
    };
    return context;
  }
}

const paragraphs = (...texts: string[]): string => texts.filter((text) => text.trim() !== '').join('\n\n');

const linkTo = (context: MarkdownThemeContext, target: Reflection): string =>
  `[\`${target.name}\`](${context.urlTo(target)})`;

function entryTable(context: MarkdownThemeContext): string {
  const rows = (context.page.project.children ?? []).map((entry) => {
    const values = entry.getChildrenByKind(ReflectionKind.Function | ReflectionKind.Class | ReflectionKind.Variable);
    const links = values.map((one) => linkTo(context, one)).join(', ');
    return `| [${entry.name}](${context.urlTo(entry)}) | ${links || 'types only'} |`;
  });
  return ['| entry | functions, classes and constants |', '| --- | --- |', ...rows].join('\n');
}

function reExports(context: MarkdownThemeContext, models: readonly ReferenceReflection[]): string {
  const links = models.map((one) => `[\`${one.name}\`](${context.urlTo(one.getTargetReflectionDeep())})`);
  return `This entry also exports ${links.join(', ')}.`;
}

function callable(context: MarkdownThemeContext, { signatures = [], comment: shared }: DeclarationReflection): string {
  // TypeDoc repeats the comment of the first overload on those that have none, so these are shown together.
  const titlesByText = new Map<string, string[]>();
  for (const signature of signatures) {
    const text = described(context, signature.comment ?? shared, signature.parameters);
    const title = asSignature(context.partials.signatureTitle(signature));
    titlesByText.set(text, [...(titlesByText.get(text) ?? []), title]);
  }
  const overloads = [...titlesByText].map(([text, titles]) => paragraphs(...titles, text));
  const types = signatures.flatMap(({ parameters = [], type }) => [...parameters.map((one) => one.type), type]);
  return paragraphs(...overloads, typeLinks(context, types));
}

function value(context: MarkdownThemeContext, model: DeclarationReflection): string {
  const fields: DeclarationReflection[] = [];
  model.type?.visit(
    makeRecursiveVisitor({ reflection: (type) => void fields.push(...(type.declaration.children ?? [])) }),
  );
  const signature = model.type?.type === 'reflection' ? model.type.declaration.signatures?.[0] : undefined;
  return paragraphs(
    context.partials.declarationTitle(model),
    described(context, model.comment ?? signature?.comment, [...fields, ...(signature?.parameters ?? [])]),
    typeLinks(context, [model.type]),
  );
}

/** A comment, with a list of the parameters or fields that have one of their own. */
function described(context: MarkdownThemeContext, comment?: Comment, parts: readonly Reflection[] = []): string {
  const items = parts.flatMap((part) => {
    const own = part.comment ?? (part.isDeclaration() ? part.signatures?.[0]?.comment : undefined);
    return own ? `- \`${part.name}\`: ${context.partials.comment(own).trim().replaceAll('\n', '\n  ')}` : [];
  });
  return paragraphs(
    comment ? context.partials.comment(comment, { showTags: false }) : '',
    items.join('\n'),
    comment ? context.partials.comment(comment, { showSummary: false, showReturns: true }) : '',
  );
}

/** A code block cannot have links, so they follow it. */
function typeLinks(context: MarkdownThemeContext, types: readonly (SomeType | undefined)[]): string {
  const links = new Set<string>();
  const visitor = makeRecursiveVisitor({
    reference: ({ reflection }) => {
      if (reflection && reflection !== context.page.model && context.router.hasOwnDocument(reflection)) {
        links.add(linkTo(context, reflection));
      }
    },
    reflection: ({ declaration }) => {
      const signatures = declaration.signatures ?? [];
      const parts = [
        ...declaration.getProperties(),
        ...signatures,
        ...signatures.flatMap((one) => one.parameters ?? []),
      ];
      for (const { type } of parts) type?.visit(visitor);
    },
  });
  for (const type of types) type?.visit(visitor);
  return links.size === 0 ? '' : `Types: ${[...links].join(', ')}`;
}
