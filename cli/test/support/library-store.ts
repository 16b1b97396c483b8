import { table } from 'memoir';

import { itemsOf, schemas, userSchemas } from '../../../test/support/codecs/schema-libraries.js';

export const tables = {
  ioTs: itemsOf(schemas.ioTs),
  zod: itemsOf(schemas.zod),
  valibot: itemsOf(schemas.valibot),
  arktype: itemsOf(schemas.arktype),
  users: table(userSchemas.zod, { primaryKey: 'id' }),
};

export const modulePath = import.meta.filename;
