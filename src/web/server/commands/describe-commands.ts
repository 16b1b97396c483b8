import type { Limits } from '../limits.js';
import { addSchema, inputSchemaOf, refTo, type Schemas } from '../openapi/json-schema.js';
import { DEFINITIONS } from '../reads/schemas.js';
import type { JsonObject } from '../route.js';
import { ID_LENGTH_MAX } from './read-request.js';
import type { ServedCommand } from './served-command.js';

const TEXT = { type: 'string' };
const ID = { type: 'string', minLength: 1, maxLength: ID_LENGTH_MAX };

const OUTCOME: JsonObject = {
  type: 'object',
  properties: {
    status: { enum: ['accepted', 'rejected'] },
    position: refTo('Position'),
    repeated: { const: true, description: 'The outcome is that of an earlier request.' },
    value: { description: 'What an accepted command has returned.' },
    code: TEXT,
    data: { description: 'The data of a Rejection.' },
    userMessage: { ...TEXT, description: 'The text of a Rejection for the user.' },
    reason: TEXT,
    message: TEXT,
    path: TEXT,
  },
  required: ['status', 'position'],
};

const UNDO_DESCRIPTIONS = {
  undo: "Undoes the user's newest command that can be undone. Returns { command } with its name, or null for none.",
  redo: 'Redoes the command that the user has undone last. Returns { command } with its name, or null for none.',
};

/** The OpenAPI operation of `POST commands`, with the current version of each command. */
export function describeCommands(commands: Iterable<ServedCommand>, limits: Limits, schemas: Schemas): JsonObject {
  const oneOf = Array.from(commands, (one) => addSchema(`${one.name}Command`, commandSchema(one, schemas), schemas));
  const command = addSchema('Command', oneOf.length === 0 ? { not: {} } : { oneOf }, schemas);
  const outcome = addSchema('Outcome', OUTCOME, schemas);
  const maxItems = limits.commandsPerRequest === Infinity ? {} : { maxItems: limits.commandsPerRequest };
  const many = {
    type: 'object',
    properties: {
      client: { ...ID, description: 'The id of a queue. Its commands have a sequence instead of an id.' },
      confirmed: { type: 'integer', minimum: 0, description: 'The highest sequence that the client is done with.' },
      user: { type: ['string', 'number'], description: 'The id of the user who must be logged in.' },
      definitions: DEFINITIONS,
      commands: { type: 'array', items: command, ...maxItems },
    },
    required: ['commands'],
    additionalProperties: false,
  };
  const outcomes = {
    type: 'object',
    properties: { outcomes: { type: 'array', items: outcome } },
    required: ['outcomes'],
  };
  const content = (...forms: JsonObject[]): JsonObject => ({ 'application/json': { schema: { oneOf: forms } } });
  return {
    operationId: 'runCommands',
    summary: 'Runs one command or many, in order and exactly once.',
    requestBody: { required: true, content: content(command, many) },
    responses: { 200: { description: 'The outcome of each command.', content: content(outcome, outcomes) } },
  };
}

function commandSchema({ name, version, definition, stack }: ServedCommand, schemas: Schemas): JsonObject {
  return {
    type: 'object',
    ...(stack !== undefined && { description: UNDO_DESCRIPTIONS[stack] }),
    properties: {
      id: { ...ID, description: 'Unique for the user. A command whose id comes back does not run again.' },
      sequence: { type: 'integer', minimum: 1 },
      name: { const: name },
      version: { const: version },
      input: inputSchemaOf(definition, schemas, `${name}Input`),
      age: { type: 'number', description: 'The milliseconds since the command was first sent.' },
    },
    required: version === 1 ? ['name', 'input'] : ['name', 'version', 'input'],
    oneOf: [{ required: ['id'] }, { required: ['sequence'] }],
    additionalProperties: false,
  };
}
